"""The commands of docs/operations/suspension.md and guardrails.md. Swift tests cover each path and each kind of route."""

import json
from pathlib import Path

import cluster
import harness
from harness import (
    A,
    B,
    bus_arn,
    entry,
    fails,
    make_queue,
    put,
    queue_arn,
    receive,
    rule_arn,
    until,
)
from operator_commands import busbar, diagnose, run

REASON = "Invoice 4711 is overdue"
SUSPEND = ("tenant", "suspend", A, "--reason", REASON)


def expect_refusal(node):
    fails("AccessDeniedException", f"Account {A} is suspended: {REASON}", node.service("events").list_rules)


def forward(node, sender, receiver):
    """Connects the default buses of two accounts, and the receiver's bus to its queue `orders`."""
    make_queue(node.client("sqs", receiver), receiver, "orders")
    events = node.client("events", receiver)
    events.put_permission(Action="events:PutEvents", Principal=sender, StatementId="s")
    cluster.route(events, receiver, "default", "keep", queue_arn(receiver, "orders"))
    cluster.route(node.client("events", sender), sender, "default", "out", bus_arn(receiver, "default"))


def suspend_and_resume(node):
    busbar(node, "tenant", "suspend", A, "--reason", "two\nlines", status=64, says="one line")
    busbar(node, "tenant", "suspend", "999999999999", "--reason", REASON, status=1, says="999999999999")
    assert busbar(node, "tenant", "resume", A) == f"Account {A} is not suspended.\n"
    for _ in range(2):
        assert busbar(node, *SUSPEND) == f"Account {A} is suspended: {REASON}\n"
    expect_refusal(node)
    (event,) = put(node.client("events", B), entry(1))
    until("explain names the suspension", lambda: f"Account {A} is suspended." in run(node, "explain", event).stdout)
    diagnose(node)
    node.kill()
    node.start()
    expect_refusal(node)
    assert busbar(node, "tenant", "resume", A) == f"Account {A} is resumed.\n"
    assert json.loads(receive(node.client("sqs", A), "orders")["Body"])["id"] == event


def try_a_guardrail(node):
    outside = {"StringNotEquals": {"aws:ResourceAccount": B}}
    policy = Path(harness.WORK, "guardrail.json")
    policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": outside}]}))
    dry_run = ("guardrail", "put", "own", str(policy), "--dry-run", "--attach")
    row = [B, rule_arn(B, "out"), bus_arn(A, "default"), "events:PutEvents", "denied"]
    assert [line.split() for line in busbar(node, *dry_run, B).splitlines()[1:]] == [row]
    (route,) = json.loads(busbar(node, *dry_run, B, "--json"))["routes"]
    assert "guardrail own" in route["reason"]
    assert busbar(node, *dry_run, "o-nobody", says="o-nobody binds no account") == "The guardrail would stop no existing route.\n"
    policy.write_text(policy.read_text().replace("aws:ResourceAccount", "aws:ResourceOrg"))
    busbar(node, *dry_run, B, says="aws:ResourceOrg")
    (event,) = put(node.client("events", B), entry(2))
    assert json.loads(receive(node.client("sqs", A), "orders")["Body"])["id"] == event


def test_a_tenant_is_suspended_and_a_guardrail_is_tried(node):
    forward(node, B, A)
    suspend_and_resume(node)
    try_a_guardrail(node)
