"""A change of settings, addresses or members says whom it would harm, and needs a confirmation for that."""

import contextlib
import json
import signal

import cluster as nodes
import harness
import pytest
from admin_client import AdminClient
from harness import A, B, until
from settings_tools import ask

REGION = harness.REGION
ELSEWHERE = "[eu-north-1]"
LOCKOUT = f"Outage: `regions` would lock account {A} out of the resources in {REGION}."


def regions(node):
    return ask(node, "config", "get", "regions").strip()


def test_a_starting_node_knows_the_routes_that_a_restart_asks(node):
    for path in ("/process", "/config/settings/regions"):
        node.kill()
        node.launch()
        status = None
        # Without a pause, because the moment is short.
        while status in (None, 503) and node.process.poll() is None:
            with contextlib.suppress(OSError):
                status, _ = harness.page(path, node.admin_url)
        assert status == 200


def test_a_single_node_asks_before_it_locks_a_tenant_out(node):
    sqs = node.client("sqs", A)
    ask(node, "config", "set", "regions", f"[eu-north-1, {REGION}]")
    sqs.create_queue(QueueName="orders")
    ask(node, "config", "set", "regions", ELSEWHERE, status=64, says=LOCKOUT)
    status, response = AdminClient(node.admin_url).attempt("/config/set", {"name": "regions", "value": ["eu-north-1"]})
    assert (status, LOCKOUT in response["error"], B in response["error"]) == (428, True, False)
    assert sqs.get_queue_url(QueueName="orders")

    # Neither a signal nor a script's reload applies the same edit, but both apply the rest of the file.
    node.extra |= {"regions": ["eu-north-1"], "quotas": {"queues": 7}}
    node.reload()
    until("the other edit is applied", lambda: ask(node, "config", "get", "quotas.queues") == "7\n")
    assert any("would lock" in line.get("reason", "") for line in node.log())
    ask(node, "config", "reload", status=1, says="busbar config reload --yes")
    assert regions(node) == f"[eu-north-1, {REGION}]"
    ask(node, "config", "reload", "--yes", says=LOCKOUT)
    assert regions(node) == ELSEWHERE


def test_a_grant_in_use_is_withdrawn_by_a_file_but_a_command_asks(node):
    secret = harness.WORK + "/service.secret"
    with open(secret, "w") as file:
        file.write("a-secret-of-more-than-sixteen-characters")
    remote = "999988887777"
    key = {"id": "AKIAELSEWHERE", "secretFile": secret}
    node.extra["services"] = [{"account": remote, "services": ["sns"], "endpoint": "http://127.0.0.1:1", "key": key, "usedBy": [A, B]}]
    assert node.ask_to_reload()[0] == 0
    nodes.route(node.client("events", A), A, "default", "out", f"arn:aws:sns:{REGION}:{remote}:topic")
    harm = f"account {A} would lose targets that depend on `services`"
    ask(node, "config", "unset", "services", status=64, says=f"Outage: {harm}")
    del node.extra["services"]
    node.extra["quotas"] = {"queues": 7}
    node._write_configuration()
    ask(node, "config", "reload", says=f"Note: {harm}")
    assert ask(node, "config", "get", "services") == ""


def settings_findings(node):
    return [finding["remedy"] for finding in node.get("/doctor")["findings"] if finding["check"] == "settings"]


def test_a_single_node_takes_an_earlier_file_only_with_a_confirmation(node):
    remedy = "busbar config reload --yes"
    node.extra["quotas"] = {"queues": 7}
    assert node.ask_to_reload()[0] == 0
    del node.extra["quotas"]
    status, output = node.ask_to_reload()
    assert (status, "quotas.queues: not applied, because this is an earlier version" in output, remedy in output) == (1, True, True), output
    node.stop()
    node.start()
    assert ask(node, "config", "get", "quotas.queues") == "7\n"
    assert any(remedy in line.get("difference", "") for line in node.log())
    assert [remedy in text for text in settings_findings(node)] == [True]
    assert node.metrics()["busbar_reload_refused"] == 1
    ask(node, *remedy.split()[1:], says="applied: quotas.queues")
    assert (ask(node, "config", "get", "quotas.queues"), settings_findings(node), node.ask_to_reload()[0]) == ("", [], 0)


def test_a_cell_holds_back_a_lockout_on_every_route(cell):
    leader = cell.await_whole()
    standby = cell.others(leader)[0]
    leader.service("sqs").create_queue(QueueName="orders")
    ask(standby, "config", "set", "regions", ELSEWHERE, status=64, says=LOCKOUT)

    standby.extra |= {"regions": ["eu-north-1"], "quotas": {"queues": 7}}
    standby.reload()
    until("the other edit is applied", lambda: ask(leader, "config", "get", "quotas.queues") == "7\n")
    ask(standby, "config", "reload", status=1, says="busbar config reload --yes")
    ask(leader, "config", "set", "quotas.queues", "9")
    ask(standby, "config", "reload", "--overwrite", status=64, says=LOCKOUT)
    status, response = AdminClient(standby.admin_url).attempt("/config/reload", {"overwriteFrom": standby.name})
    assert (status, LOCKOUT in response["error"]) == (428, True)
    assert (regions(leader), ask(leader, "config", "get", "quotas.queues")) == ("", "9\n")

    ask(standby, "config", "reload", "--yes", says=LOCKOUT)
    assert regions(leader) == ELSEWHERE
    # A confirmation ends with its reload.
    standby.extra["regions"] = [REGION]
    standby.reload()
    until("the harmless edit is applied", lambda: regions(leader) == f"[{REGION}]")
    standby.extra["regions"] = ["eu-west-1"]
    standby.reload()
    until("the edit is refused", lambda: sum("would lock" in line.get("reason", "") for line in standby.log()) == 3)
    assert regions(leader) == f"[{REGION}]"


def test_the_address_of_another_member_is_refused(workspace, cell):
    first, second, _ = cell.members
    cell.kill()
    second.ports["peers"] = first.ports["peers"]
    file = first._write_configuration()
    with open(file) as before:
        text = before.read()
    result = workspace.busbar("cell", "set-address", second.host, "--config", file, "--yes")
    assert (result.status, f"is the address of {second.name}" in result.errors) == (1, True), result.transcript
    with open(file) as after:
        assert after.read() == text


def errors(result):
    return {finding["check"] for finding in json.loads(result.output)["findings"] if finding["severity"] == "error"}


def test_the_doctor_is_quiet_during_a_handover_and_a_restart(workspace, cell):
    def examine(member):
        return workspace.start(nodes.BUSBAR, "doctor", "--json", "--admin", member.admin_url)

    leader = cell.await_whole()
    AdminClient(leader.admin_url).call("/cell/hand-over", {})
    for doctor in [examine(member) for member in cell.members]:
        assert errors(doctor.succeeds()) == set()

    leader = cell.await_whole()
    leader.stop()
    doctors = [examine(member) for member in cell.members]
    # The node that was asked knows that the member is away, so the command has met the restart.
    asked = cell.others(leader)[0]
    assert "member" in {finding["check"] for finding in asked.get("/doctor")["findings"]}
    leader.start()
    for doctor in doctors:
        assert errors(doctor.succeeds()) == set()


def test_the_doctor_reports_a_cell_that_stays_without_a_leader(workspace, cell):
    survivor = cell.others(cell.await_whole())[0]
    for member in cell.others(survivor):
        member.signal(signal.SIGKILL)
    result = workspace.busbar("doctor", "--json", "--admin", survivor.admin_url)
    assert (result.status, errors(result)) == (1, {"leader", "member"})


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(900)
def test_a_group_is_asked_once_and_restarts_safely(workspace):
    workspace.script("group_consequences.py")
