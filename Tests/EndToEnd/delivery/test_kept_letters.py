"""What people do with the events that no dead-letter queue has taken."""

import json
import os
import subprocess
from pathlib import Path

import harness
import pytest
from browser import Browser
from cluster import BUSBAR, route
from console_scene import Tenant, fetch, start_node
from harness import A, B, bus_arn, drain, queue_arn, until

KEPT = "kept:bus/default"


def dlq(who, *arguments, status=0):
    """Runs `busbar dlq` as a tenant, or as the operator of a node; returns all that it printed."""
    environment = dict(os.environ, AWS_REGION=harness.REGION)
    if isinstance(who, Tenant):
        environment.update(AWS_ACCESS_KEY_ID=who.key[0], AWS_SECRET_ACCESS_KEY=who.key[1])
    place = ["--endpoint", who.origin] if isinstance(who, Tenant) else ["--admin", who.admin_url]
    result = subprocess.run([BUSBAR, "dlq", *arguments, *place], env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout + result.stderr


def await_letters(tenant, count):
    until("the kept letters", lambda: [one["messages"] for one in tenant("ListDeadLetterQueues")["keptQueues"]] == [count])


def mistype(tenant, *rules, count=3):
    """Puts events for rules whose queue does not exist; returns their IDs."""
    tenant.queue("orders")
    for rule in rules:
        tenant.rule(rule, {"source": ["shop"]}, queue_arn(A, "odrers"))
    events = sorted(tenant.put("shop", number=number) for number in range(count))
    await_letters(tenant, count * len(rules))
    return events


def arrived(tenant, count=3):
    return sorted(json.loads(body)["id"] for body in drain(tenant.client("sqs"), "orders", wait=1, at_least=count))


def test_filters_take_whole_names_and_a_tenant_sets_a_retention(node):
    tenant = Tenant(node, A)
    mistype(tenant, "one", "two", "three", "four", "five", count=1)
    dlq(node, "purge", KEPT, "--rule", "rule", "--yes")
    dlq(node, "purge", KEPT, "--rule", "one", "--rule", "two", "--yes")
    await_letters(tenant, 3)
    dlq(tenant, "purge", KEPT, "--rule", "three", "--rule", "default/four", "--target", "other", "--target", "odrers", "--yes")
    await_letters(tenant, 1)

    assert "retention  none" in dlq(tenant, "keep")
    assert "retention  36 hours" in dlq(tenant, "keep", "--retention", "36h")
    assert "must be from" in dlq(tenant, "keep", "--retention", "5s", status=1)
    assert "retention  none" in dlq(tenant, "keep", "--retention", "none")


def test_a_command_reads_all_pages_on_one_connection(node):
    def connections():
        return sum(count for series, count in node.metrics().items() if series.startswith("busbar_connections_total"))

    tenant = Tenant(node, A)
    mistype(tenant, "one", count=10)
    before = connections()
    # At this rate, each page has one letter.
    assert "10 letters sent" in dlq(tenant, "redrive", KEPT, "--to", queue_arn(A, "orders"), "--rate", "19")
    # Reading the metrics takes a connection too.
    assert connections() - before <= 4


def test_a_typo_loses_nothing(node):
    tenant = Tenant(node, A)
    events = mistype(tenant, "mended", "removed")
    node.kill()
    node.start()
    await_letters(tenant, 6)
    assert f"{KEPT} ({A}, {harness.REGION}): 6 letters" in dlq(node, "list")
    assert dlq(node, "list", "--json") == ""
    assert json.loads(dlq(tenant, "list", "--kept", "--json"))["messages"] == 6
    assert KEPT not in dlq(Tenant(node, B), "list")
    for command in (["dlq", "list"], ["doctor"]):
        astray = subprocess.run([BUSBAR, *command, "--admin", tenant.origin], capture_output=True, text=True, check=False)
        printed = astray.stdout + astray.stderr
        assert astray.returncode == 1 and "is the API listener of a node" in printed and "upgrade" not in printed, printed

    tenant.rule("mended", {"source": ["shop"]}, queue_arn(A, "orders"))
    tenant("events:RemoveTargets", Rule="removed", Ids=["1"])
    assert "does not have the target any more" in dlq(tenant, "redrive", KEPT, status=1)
    assert arrived(tenant) == events

    file = Path(harness.WORK, "letters.jsonl")
    assert "your account" in dlq(Tenant(node, B), "export", queue_arn(A, KEPT), file, status=1)
    assert list(file.parent.glob("letters*")) == []
    assert "3 letters written" in dlq(tenant, "export", KEPT, file)
    assert "exists already" in dlq(node, "export", KEPT, file, status=1)
    assert sorted(json.loads(json.loads(line)["event"])["id"] for line in file.read_text().splitlines()) == events

    assert "is not authorized" in dlq(node, "redrive", KEPT, "--to", bus_arn(B, "typo"), status=1)
    assert "3 letters sent" in dlq(node, "redrive", KEPT, "--to", queue_arn(A, "orders"))
    assert arrived(tenant) == events
    assert dlq(node, "redrive", KEPT) == "There are no such letters.\nView: operator, all accounts.\n"
    assert dlq(tenant, "peek", KEPT) == f"There are no such letters.\nView: account {A} in {harness.REGION}.\n"
    assert "opted out" in dlq(tenant, "keep", "off")


def test_letters_are_selected_by_id_and_period(node):
    tenant = Tenant(node, A)
    events = mistype(tenant, "orders", count=4)
    tenant.rule("orders", {"source": ["shop"]}, queue_arn(A, "orders"))
    unknown = "00000000-0000-4000-8000-000000000000"
    file = Path(harness.WORK, "letters.jsonl")
    for who, sent, purged in ((node, *events[:2]), (tenant, *events[2:])):
        assert f"has the event {unknown}" in dlq(who, "redrive", KEPT, "--event", sent, "--event", unknown, status=1)
        assert arrived(tenant, 1) == [sent]
        assert f"has the event {sent}" in dlq(who, "export", KEPT, file, "--event", sent, status=1)
        assert not file.exists()
        assert "no such letters" in dlq(who, "purge", KEPT, "--yes", "--from", "2999-01-01")
        letter = json.loads(dlq(who, "peek", KEPT, "--event", purged, "--newer-than", "1h", "--json"))
        assert f"of event {purged}: order, from shop" in dlq(who, "peek", KEPT, "--id", letter["id"])
        assert "1 letter removed" in dlq(who, "purge", KEPT, "--yes", "--id", letter["id"])
        assert f"has the ID {letter['id']}" in dlq(who, "purge", KEPT, "--yes", "--id", letter["id"], status=1)
        if who is node:
            for fields in ({"ids": []}, {"eventId": unknown}, {"action": "purge-selected"}, {"action": "purge-selected", "ids": []}):
                body = json.dumps({"queue": queue_arn(A, KEPT), "action": "purge", **fields}).encode()
                assert fetch(f"{node.admin_url}/dead-letters", body, {"Content-Type": "application/json"})[0] == 400
            body = json.dumps({"queue": queue_arn(A, KEPT), "action": "purge", "eventIds": [unknown]}).encode()
            assert fetch(f"{node.admin_url}/dead-letters", body, {"Content-Type": "application/json"})[0] == 200
            await_letters(tenant, 2)


def test_a_disabled_key_hides_no_other_queue(node):
    tenant = Tenant(node, A)
    kms, events = tenant.client("kms"), tenant.client("events")
    key = kms.create_key()["KeyMetadata"]["Arn"]
    for bus, options in (("locked", {"KmsKeyIdentifier": key}), ("open", {})):
        events.create_event_bus(Name=bus, **options)
        events.put_rule(Name="r", EventBusName=bus, EventPattern='{"source": ["shop"]}')
        events.put_targets(Rule="r", EventBusName=bus, Targets=[{"Id": "1", "Arn": queue_arn(A, "missing")}])
        events.put_events(Entries=[{"EventBusName": bus, "Source": "shop", "DetailType": "t", "Detail": "{}"}])
    until("both letters", lambda: len(tenant("ListDeadLetterQueues")["keptQueues"]) == 2)
    kms.disable_key(KeyId=key)
    for who in (node, tenant):
        listing = dlq(who, "list")
        assert "locked/r" in listing
        assert "open/r" in listing
        assert f"{key} is disabled" in dlq(who, "peek", "kept:bus/locked", status=1)
    assert "NO_RESOURCE" in dlq(node, "peek", "kept:bus/open", "--rule", "open/r", "--target", "sqs:missing")
    assert "kept:bus/open" in dlq(node, "peek", "kept:bus/opne")
    dlq(tenant, "purge", "kept:bus/locked", "--yes")
    assert "locked/r" not in dlq(node, "list")


@pytest.mark.long
def test_letters_outlive_a_failover_and_a_restore(cell):
    leader = cell.await_whole()
    events = mistype(Tenant(leader, A), "orders", count=250)
    leader.kill()
    heir = cell.await_active()
    tenant = Tenant(heir, A)
    await_letters(tenant, 250)
    tenant.rule("orders", {"source": ["shop"]}, queue_arn(A, "orders"))
    backup = Path(harness.WORK, "backup")
    heir.run("backup", backup)
    [standby] = cell.others(leader, heir)
    assert "250 letters written" in dlq(standby, "export", KEPT, Path(harness.WORK, "letters.jsonl"))
    dlq(standby, "redrive", KEPT, "--to", queue_arn(A, "orders"))
    assert arrived(tenant, 250) == events

    cell.kill()
    for member in cell.members:
        member.wipe()
    subprocess.run([BUSBAR, "restore", backup, "--data", heir.data], check=True, capture_output=True)
    cell.start()
    tenant = Tenant(cell.await_active(), A)
    assert "250 letters sent" in dlq(tenant, "redrive", KEPT)
    assert arrived(tenant, 250) == events


@pytest.mark.long
def test_letters_leave_only_when_another_cell_has_them(cluster):
    west, east = cluster
    sender, receiver = Tenant(west, A), Tenant(east, B)
    events = mistype(sender, "bus", "queue")
    queue = receiver.queue("orders")
    route(receiver.client("events"), B, "default", "orders", queue)
    for arn, reason in ((bus_arn(B, "typo"), "not authorized"), (bus_arn(B, "default"), "not authorized"), (queue, "not authorized")):
        assert reason in dlq(sender, "redrive", KEPT, "--to", arn, status=1)
    receiver("events:PutPermission", StatementId="a", Action="events:PutEvents", Principal=A)
    dlq(sender, "redrive", KEPT, "--rule", "bus", "--to", bus_arn(B, "default"))
    assert len(arrived(receiver)) == 3
    receiver("sqs:AddPermission", QueueUrl="orders", Label="a", AWSAccountIds=[A], Actions=["SendMessage"])
    east.kill()
    assert "0 letters sent" in dlq(west, "redrive", KEPT, "--to", queue, status=1)
    east.start()
    until("the link", lambda: sender("SendDeadLetters", queue=KEPT, to=queue, limit=1)["done"] == 1)
    dlq(west, "redrive", KEPT, "--to", queue)
    assert arrived(receiver) == events


@pytest.mark.long
def test_chromium_sends_kept_letters_elsewhere_and_opts_out():
    tenant = Tenant(start_node(), A)
    events = mistype(tenant, "orders")
    browser = Browser()
    tenant.sign_in(browser)
    browser.go("dead-letters")
    for label, is_enabled in (("Stop keeping", False), ("Keep letters", True)):
        browser.click(label)
        browser.click(label)
        browser.see(f"{label}: done")
        assert tenant("GetLetterKeeping")["enabled"] == is_enabled
    browser.click("Set retention…")
    browser.type(days="30")
    browser.click("Set retention")
    browser.see("Set retention: done")
    assert tenant("GetLetterKeeping")["retentionSeconds"] == 30 * 86_400
    browser.click(KEPT)
    browser.click("Send…")
    browser.type(to=queue_arn(A, "orders"))
    browser.click("Continue")
    browser.click("Redrive 3 letters")
    browser.see("3 letters sent")
    assert arrived(tenant) == events
    browser.click("Close")
    browser.see("No dead letters")
    browser.close()
