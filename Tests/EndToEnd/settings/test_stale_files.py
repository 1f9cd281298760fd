"""What a reload, a restart and a command on a stopped node take away, with real processes."""

import json
import os
import pathlib

import boto3
import cell_members
import cluster as nodes
import harness
import pytest
from botocore.exceptions import ClientError
from harness import A, until
from settings_tools import ask, busbar, sealing

SECRET = "a-secret-of-more-than-sixteen-characters"
ROOT = {"id": f"AKIATEST{A}", "secret": f"a-secret-of-forty-characters-{A}"}


def policy(**statement):
    return {"document": json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})}


def works(node, key, secret):
    url = node.service("sts").meta.endpoint_url
    try:
        boto3.Session(key, secret, region_name=harness.REGION).client("sts", endpoint_url=url, config=harness._once).get_caller_identity()
    except ClientError:
        return False
    return True


def start(**extra):
    node = nodes.Node("home", "home-1", [A], extra=extra)
    nodes.issue([node])
    return node.start()


@pytest.mark.parametrize("lacks", ["role", "rights"])
def test_the_deliveries_of_a_suspended_role_wait(lacks):
    role = {"name": "sender", "trust": policy(Principal={"Service": "events.amazonaws.com"}, Action="sts:AssumeRole")}
    earlier = [{"id": A, "keys": [ROOT], "roles": [{"name": "other"}] + ([role] if lacks == "rights" else [])}]
    granted = role | {"policies": [policy(Action="sqs:SendMessage", Resource="*")]}
    newest = [{"id": A, "keys": [ROOT], "roles": [{"name": "other"}, granted]}]
    node = start(accounts=earlier)
    node.extra["accounts"] = newest
    assert node.ask_to_reload()[0] == 0
    sqs, events = node.service("sqs"), node.service("events")
    url = sqs.create_queue(QueueName="orders")["QueueUrl"]
    events.put_rule(Name="all", EventPattern='{"source": ["shop"]}')
    events.put_targets(Rule="all", Targets=[{"Id": "q", "Arn": harness.queue_arn(A, "orders"), "RoleArn": f"arn:aws:iam::{A}:role/sender"}])

    node.extra["accounts"] = earlier
    status, text = node.ask_to_reload()
    assert (status, "role sender" in text, "suspended by the file of home-1" in text) == (1, True, True), text
    harness.put(events, harness.entry(1))
    harness.expect_nothing(sqs, url)
    node.kill()
    node.start()
    sqs = node.service("sqs")
    harness.expect_nothing(sqs, url)

    node.extra["accounts"] = newest
    assert node.ask_to_reload()[0] == 0
    assert len(harness.drain(sqs, url, at_least=1)) == 1


def test_a_restarted_member_with_an_earlier_file_suspends_its_key():
    cell = cell_members.Cell()
    for member in cell.members:
        member.extra["endpoints"] = sealing()
    nodes.issue(cell.members)
    standby = cell.others(cell.start().await_whole())[0]
    earlier = standby.configuration["accounts"]
    newest = [earlier[0] | {"keys": earlier[0]["keys"] + [{"id": "AKIANEW", "secret": SECRET}]}]
    standby.extra["accounts"] = newest
    assert standby.ask_to_reload()[0] == 0
    for accounts, expected in ((earlier, False), (newest, True)):
        standby.extra["accounts"] = accounts
        standby.stop()
        standby.start()
        until(f"the key works: {expected}", lambda wanted=expected: works(cell.await_active(), "AKIANEW", SECRET) == wanted)


def test_a_reload_takes_a_secret_from_the_environment_file():
    node = nodes.Node("home", "home-1", [A], extra={"accounts": [{"id": A, "keys": [{"id": "AKIAENV", "secretEnvironment": "KEY"}]}]})
    nodes.issue([node])
    file = pathlib.Path(node.directory, "busbar.env")
    file.write_text(f"KEY={SECRET}\n")
    with harness.variables(KEY=SECRET):
        node.start()
    assert "nothing has changed" in node.ask_to_reload()[1]

    file.write_bytes(f"# rotated\r\nKEY='{SECRET}-2'\r\n".encode())
    status, text = node.ask_to_reload()
    assert (status, works(node, "AKIAENV", SECRET), works(node, "AKIAENV", SECRET + "-2")) == (0, False, True), text

    # Root can read any file, but not a directory in its place.
    file.unlink()
    file.mkdir()
    status, text = node.ask_to_reload()
    assert (status, "busbar.env: it has changed, but the node cannot read it" in text) == (1, True), text


def test_a_key_that_was_activated_just_before_a_crash_can_be_deactivated():
    key = pathlib.Path(harness.WORK, "sealing.key")
    key.write_text("ab" * 32)
    node = nodes.Node("home", "home-1", [A])
    # The latest changes of a member are only in the log of its cell.
    node.extra["cell"] = {"name": "home", "members": {"home-1": node.peer_address}}
    node.extra["identities"] = {"file": os.path.join(harness.WORK, "identities.json"), "sealingKeyFile": str(key)}
    nodes.issue([node])
    node.start()
    ask(node, "key", "deactivate", ROOT["id"])
    node.stop()
    node.start()
    ask(node, "key", "activate", ROOT["id"])
    node.kill()
    busbar("key", "deactivate", ROOT["id"], "--config", os.path.join(node.directory, "busbar.yaml"))
    node.start()
    assert ask(node, "key", "list").split()[:2] == [ROOT["id"], "inactive"]
    assert not works(node, ROOT["id"], ROOT["secret"])


def test_a_network_keeps_what_a_command_does_not_name(node):
    def entry():
        return json.loads(ask(node, "network", "list", "--json"))["settings"][0]["value"]

    ask(node, "network", "put", "erp", "--to", A, "--network", "10.1.0.0/16", "--port", "443", "--no-public-hosts")
    ask(node, "network", "put", "erp", "--network", "10.2.0.0/16")
    assert entry() == {"accounts": [A], "networks": ["10.2.0.0/16"], "ports": ["443"], "publicHosts": []}
    ask(node, "network", "put", "erp", "--to", harness.B, status=64, says=f"Gain: {A} is no longer subject to the limit")
    ask(node, "network", "put", "erp", "--without", "publicHosts", "--without", "ports")
    assert entry() == {"accounts": [A], "networks": ["10.2.0.0/16"]}


def test_an_account_leaves_its_organization_only_with_consent(node):
    put = ("account", "put", A)
    ask(node, *put, "--organization", "o-acme")
    for option in (["--no-organization"], ["--organization", "o-other"]):
        ask(node, *put, *option, status=64, says=f"Gain: account {A} is no longer subject to the guardrails and the limits of grants for o-acme")
    ask(node, *put, "--organization", "o-acme", says="stored already")
    ask(node, *put, "--no-organization", "--yes", says="is stored.")
