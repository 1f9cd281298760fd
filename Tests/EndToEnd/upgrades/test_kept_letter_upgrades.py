"""Kept letters beside members and cells that cannot keep them."""

import json
import random
import subprocess

import cluster
import pytest
import webhook
from console_scene import Tenant
from harness import A, drain, entry, make_queue, put, queue_arn, until
from operator_commands import run
from prerequisites import release
from upgrade_scene import mixed_cell, store_format, two_cells, upgrade


def kept(node):
    return node.metrics().get(f'busbar_kept_letters{{account="{A}"}}', 0)


def received(sqs, url, count):
    return sorted(json.loads(body)["id"] for body in drain(sqs, url, wait=1, at_least=count))


@pytest.mark.former_release
def test_undeliverable_events_wait_until_the_last_member_is_upgraded():
    cell, first, second, last = mixed_cell()
    events, sqs = first.service("events"), first.service("sqs")
    cluster.route(events, A, "default", "r", queue_arn(A, "late"))
    failed = put(events, *map(entry, range(5)))
    until("the log says why they wait", lambda: first.said("until they can be kept"))
    until("all are in the retry queue", lambda: first.metrics()["busbar_store_parked_deliveries"] == 5)
    url = make_queue(sqs, A, "late")
    later = put(events, *map(entry, range(5, 10)))
    assert received(sqs, url, 5) == sorted(later)
    upgrade(second)
    assert kept(first) == first.metrics()["busbar_deliveries_lost_total"] == 0
    assert max(map(store_format, cell.members)) < 5

    upgrade(last)
    until("the events are kept", lambda: kept(cell.await_active()) == 5, 120)
    until("the standbys have format 6, and the leader 5 or 6", lambda: sorted(map(store_format, cell.members)) in ([5, 6, 6], [6, 6, 6]))
    first.kill()
    leader = cell.await_active()
    leader.run("dlq", "redrive", queue_arn(A, "kept:bus/default"))
    assert received(leader.service("sqs"), url, 5) == sorted(failed)


def cell_with_letters(program, **settings):
    """The account A has kept letters of over 1 MB in the first cell. The second has this program and these settings."""
    west, _, session = two_cells(program, {}, settings)
    events = session.client("events", endpoint_url=f"http://127.0.0.1:{west.ports['api']}")
    cluster.route(events, A, "default", "r", queue_arn(A, "typo"))
    for number in range(3):
        put(events, entry(number, text=random.Random(number).randbytes(450_000).hex()))
    until("the letters are kept", lambda: kept(west) == 3)
    return west


def refusal(west, *flags):
    result = run(west, "account", "move", A, "--to", "east", *flags)
    assert (result.returncode, kept(west)) == (1, 3), result
    return result.stdout + result.stderr


@pytest.mark.former_release
def test_version_0_3_refuses_an_account_with_kept_letters():
    west = cell_with_letters(release("0.3.0"))
    text = refusal(west, "--force")
    assert "kept-letters" in text
    assert "upgrade" in text.lower()
    west.run("dlq", "purge", queue_arn(A, "kept:bus/default"), "--yes")
    assert "has moved to cell east" in west.run("account", "move", A, "--to", "east")


@pytest.mark.former_release
def test_a_health_record_does_not_keep_its_account_from_version_0_4():
    west, east, session = two_cells(release("0.4.0"), {}, {})
    events = session.client("events", endpoint_url=f"http://127.0.0.1:{west.ports['api']}")
    cluster.route(events, A, "default", "r", queue_arn(A, "typo"))
    put(events, *map(entry, range(3)))

    def shown_letters():
        targets = json.loads(west.run("top", "--once", "--output", "json"))["targets"]
        return [tally["count"] for target in targets for tally in target.get("health", {}).get("letters", [])]

    until("the record has the letters", lambda: shown_letters() == [3])
    assert "has moved to cell east" in west.run("account", "move", A, "--to", "east")
    assert kept(east) == 3
    until("the record is gone", lambda: shown_letters() == [])
    assert "has moved to cell west" in east.run("account", "move", A, "--to", "west")
    until("the letters are counted again", lambda: shown_letters() == [3])


@pytest.mark.long
def test_a_cell_that_would_delete_kept_letters_refuses_their_account():
    text = refusal(cell_with_letters(cluster.BUSBAR, keptLetters={"enabled": False, "retentionDays": 2, "accountMegabytes": 1}))
    assert "`keptLetters.enabled` is false" in text
    assert "`keptLetters.retentionDays` is 2 instead of at least 14" in text
    assert "`keptLetters.accountMegabytes` is 1 instead of at least" in text


@pytest.mark.former_release
def test_version_0_4_refuses_a_selection_of_letters():
    """Its admin route ignores unknown fields, so it would purge the whole queue."""
    node = cluster.Node("home", "home-1", [A])
    node.program = release("0.4.0")
    cluster.issue([node])
    tenant = Tenant(node.start(), A)
    tenant.rule("r", {"source": ["shop"]}, queue_arn(A, "missing"))
    event = tenant.put("shop", copies=2)
    until("the letters", lambda: kept(node) == 2)
    for place, text in ((["--admin", node.admin_url], "upgrade it"), (["--endpoint", tenant.origin], "Unknown field")):
        for selection in (["--event", event], ["--id", event], ["--newer-than", "1h"]):
            command = [cluster.BUSBAR, "dlq", "purge", "kept:bus/default", "--yes", *selection, *place]
            result = subprocess.run(command, env=webhook.credentials(A), capture_output=True, text=True, timeout=60, check=False)
            assert result.returncode == 1 and text in result.stderr, result
    listing = [cluster.BUSBAR, "dlq", "list", "--endpoint", tenant.origin]
    assert "2 letters" in subprocess.check_output(listing, env=webhook.credentials(A), text=True, timeout=60)
