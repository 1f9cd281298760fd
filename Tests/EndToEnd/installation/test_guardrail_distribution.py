"""Guardrails and organizations reach every cell and edge, as docs/reference/guardrail-distribution.md describes."""

import json
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

import boto3
import cluster as nodes
import harness
import pytest
from guardrail_scene import NO_QUEUES, ORGANIZATION, is_bound, policy
from harness import A, B
from upgrade_scene import add_tenant


def document(text):
    path = Path(harness.WORK, "guardrail.json")
    path.write_text(text)
    return str(path)


def test_a_single_node_keeps_its_own(node):
    assert node.run("guardrail", "put", "no-queues", document(NO_QUEUES), "--attach", A) == "Guardrail no-queues is in force.\n"
    allowing = [nodes.BUSBAR, "guardrail", "put", "no-queues", document(policy(Action="*", Effect="Allow")), "--attach", A]
    result = subprocess.run([*allowing, "--admin", node.admin_url], capture_output=True, text=True, check=False)
    assert result.returncode == 1 and "can only deny" in result.stderr
    node.kill()
    node.start()
    assert (is_bound(node.client("sqs", A)), is_bound(node.client("sqs", B))) == (True, False)
    assert json.loads(node.run("guardrail", "show", "no-queues")) == json.loads(NO_QUEUES)
    assert node.run("guardrail", "list").splitlines()[1].split() == ["no-queues", "scp", A]
    mistyped = [nodes.BUSBAR, "guardrail", "put", "no-queues", document(NO_QUEUES), "--attach", A, "--attach", "o-acmee"]
    result = subprocess.run([*mistyped, "--admin", node.admin_url], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert result.returncode != 0 and "The attachment o-acmee binds no account" in result.stderr and A not in result.stderr
    assert "o-acmee" not in node.run("guardrail", "list")
    node.run(*mistyped[1:], "--yes")
    assert node.run("guardrail", "list").splitlines()[-1].split() == ["no-queues", "o-acmee"]
    assert node.run("guardrail", "remove", "no-queues") == "Guardrail no-queues is removed.\n"
    assert not is_bound(node.client("sqs", A))


@pytest.mark.long
@pytest.mark.parametrize("through", ["files", "admin API"])
def test_a_removed_account_leaves_its_guardrails_only_on_request(workspace, through):
    node = nodes.Node("hub", "hub-1", ["*"])
    nodes.issue([node])
    node.accounts = []
    Path(node.directory, "data").mkdir()
    node.extra["identities"] = {"file": f"{node.directory}/data/identities.json", "sealingKeyFile": f"{node.directory}/sealing"}
    add_tenant(node, B)
    node.start()
    place = ["--config", node._write_configuration()] if through == "files" else ["--admin", node.admin_url]

    def add(*options):
        return workspace.run(nodes.BUSBAR, "tenant", "add", A, "--json", *options, *place)

    def is_bound_after(added):
        key = json.loads(added.succeeds().output)
        session = boto3.Session(key["accessKeyId"], key["secretAccessKey"], region_name=harness.REGION)
        bound = is_bound(session.client("sqs", endpoint_url=f"http://127.0.0.1:{node.ports['api']}"))
        node.run("tenant", "remove", A, "--yes")
        return bound

    node.run("guardrail", "put", "no-queues", document(NO_QUEUES), "--attach", ORGANIZATION, "--yes")
    assert is_bound_after(add("--organization", ORGANIZATION))
    refused = add()
    assert refused.status == 1 and f"the guardrails of its organization {ORGANIZATION} bind" in refused.errors
    assert "or with --no-organization" in refused.errors
    body = json.dumps({"account": A, "clientToken": "t" * 16}).encode()
    with pytest.raises(urllib.error.HTTPError) as conflict:
        urllib.request.urlopen(urllib.request.Request(f"{node.admin_url}/tenants", body, {"Content-Type": "application/json"}), timeout=60)
    assert conflict.value.code == 409 and b"noOrganization" in conflict.value.read()
    assert is_bound_after(add("--organization", ORGANIZATION))
    if through == "files":
        node.kill()
        place = ["--config", node._write_configuration()]
        refused = add()
        assert refused.status == 1 and "or with --no-organization" in refused.errors
        added = add("--organization", ORGANIZATION)
        node.start()
        place = ["--config", node._write_configuration()]
        assert is_bound_after(added)
    assert not is_bound_after(add("--no-organization"))
    assert not is_bound_after(add())

    path = f"{ORGANIZATION}/r-1/ou-1/"
    whole = ["--organization", ORGANIZATION, "--organization-path", path]
    node.run("guardrail", "put", "no-queues", document(NO_QUEUES), "--attach", path, "--detach", ORGANIZATION, "--yes")
    assert is_bound_after(add(*whole))
    node.kill()
    node.start()
    refused = add("--organization", ORGANIZATION)
    assert refused.status == 1 and " ".join(whole) in refused.errors
    assert is_bound_after(add(*whole))


def test_a_cell_with_an_outside_ca_waits_until_the_receiver_is_declared(cluster):
    west, east = cluster
    sqs, events = east.service("sqs"), east.service("events")
    url = harness.make_queue(sqs, B, "inbox")
    nodes.route(events, B, "default", "in", harness.queue_arn(B, "inbox"))
    events.put_permission(StatementId="west", Action="events:PutEvents", Principal=A)
    nodes.route(west.service("events"), A, "default", "out", harness.bus_arn(B, "default"))
    foreign = policy(Action="*", Condition={"StringEquals": {"aws:ResourceOrgID": "o-rival"}})
    west.run("guardrail", "put", "no-rivals", document(foreign), "--attach", A)
    assert [lag["name"] for lag in west.get("/guardrails")["lagging"]] == ["east"]
    assert east.get("/guardrails")["guardrails"] == []
    harness.put(west.service("events"), harness.entry(1))
    harness.expect_nothing(sqs, url, 2)
    west.run("guardrail", "place", B, f"{ORGANIZATION}/r-1")
    assert json.loads(harness.receive(sqs, url)["Body"])["detail"] == {"number": 1}
    assert west.get("/guardrails")["places"] == [{"account": B, "place": f"{ORGANIZATION}/r-1/"}]


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_they_bind_a_second_cell_and_an_edge(workspace):
    workspace.script("guardrail_distribution.py")
