"""`busbar guardrail` changes only what it names, and `busbar config check` lists what an upgrade makes guardrails stop."""

import json
from concurrent.futures import ThreadPoolExecutor

import cell_members
import cluster as nodes
import harness
import pytest
from botocore.exceptions import ClientError
from guardrail_scene import NO_QUEUES, is_bound, policy
from harness import A, B
from prerequisites import last_release

ELSEWHERE = "777788889999"


class Operator:
    def __init__(self, workspace, node):
        self.workspace, self.node = workspace, node

    def __call__(self, *words):
        return self.workspace.run(nodes.BUSBAR, "guardrail", *words, "--admin", self.node.admin_url)

    def file(self, text):
        path = self.workspace.path / "guardrail.json"
        path.write_text(text)
        return str(path)

    @property
    def attachments(self):
        return self.node.get("/guardrails")["guardrails"][0]["attachments"]


def test_a_put_changes_only_what_it_names(workspace, node):
    guardrail = Operator(workspace, node)

    def bound():
        return [account for account in (A, B) if is_bound(node.client("sqs", account))]

    assert "needs a policy" in guardrail("put", "no-queues", "--attach", A).errors
    assert "would bind nobody" in guardrail("put", "no-queues", guardrail.file(NO_QUEUES)).errors
    guardrail("put", "no-queues", guardrail.file(NO_QUEUES), "--attach", A).succeeds()
    guardrail("put", "no-queues", "--attach", B).succeeds()
    guardrail("put", "no-queues", guardrail.file(policy(Action=["sqs:CreateQueue", "sqs:PurgeQueue"]))).succeeds()
    assert bound() == [A, B]

    weaker = ("put", "no-queues", guardrail.file(policy(Action="sqs:PurgeQueue")))
    assert "Gain: " in guardrail(*weaker, "--dry-run").succeeds().errors
    refused = guardrail(*weaker)
    assert refused.status != 0 and "is no longer subject to all of statement 1" in refused.errors and "--yes" in refused.errors
    assert bound() == [A, B]
    guardrail(*weaker, "--yes").succeeds()
    assert bound() == []

    guardrail("put", "no-queues", guardrail.file(policy(Action="sqs:*Queue")), "--detach", A).succeeds()
    assert bound() == [B]
    assert "attached to nothing" in guardrail("put", "no-queues", "--detach", B).succeeds().output
    assert bound() == []

    future = [f"o-new{number}" for number in range(4)]
    refused = guardrail("put", "no-queues", "--attach", future[0])
    assert refused.status != 0 and "binds no account" in refused.errors and guardrail.attachments == []
    with ThreadPoolExecutor(len(future)) as pool:
        for result in pool.map(lambda target: guardrail("put", "no-queues", "--attach", target, "--yes"), future):
            result.succeeds()
    assert guardrail.attachments == future

    guardrail("place", ELSEWHERE, future[0]).succeeds()
    refused = guardrail("put", "no-queues", "--detach", ELSEWHERE)
    assert refused.status != 0 and f"through {future[0]}" in refused.errors
    refused = guardrail("place", ELSEWHERE, "--none")
    assert refused.status != 0 and f"account {ELSEWHERE} is no longer subject to the guardrail no-queues" in refused.errors
    guardrail("place", ELSEWHERE, future[1]).succeeds()
    guardrail("place", ELSEWHERE, "--none", "--yes").succeeds()


def build_routes(node):
    """Routes to the retained bus `log` of A, and from it to B."""
    buses, events = node.client("eventbridgev2", A), node.client("events", A)
    log, source = (buses.create_event_bus(Name=name)["EventBusArn"] for name in ("log", "source"))
    grant = {"Effect": "Allow", "Principal": {"AWS": B}, "Action": "events:CreateSubscriber", "Resource": log}
    buses.put_resource_policy(ResourceArn=log, PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [grant]}))
    role = f"arn:aws:iam::{A}:role/sender"
    events.put_rule(Name="in", EventPattern='{"source": ["shop"]}')
    events.put_targets(Rule="in", Targets=[{"Id": "log", "Arn": log, "RoleArn": role}])
    buses.create_subscriber(Name="relay", EventBusArn=source, InvokeConfiguration={"TargetArn": log, "RoleArn": role})
    node.client("scheduler", A).create_schedule(
        Name="raw", ScheduleExpression="rate(1 day)", FlexibleTimeWindow={"Mode": "OFF"},
        Target={"Arn": log, "RoleArn": role, "Input": "{}", "EventBridgePutRawEventsParameters": {"Metadata": {"k": "v"}}},
    )
    node.client("sqs", B).create_queue(QueueName="inbox")
    inbox = {"TargetArn": harness.queue_arn(B, "inbox"), "RoleArn": f"arn:aws:iam::{B}:role/sender"}
    node.client("eventbridgev2", B).create_subscriber(Name="outside", EventBusArn=log, InvokeConfiguration=inbox)


@pytest.mark.former_release
def test_config_check_lists_the_routes_that_the_upgrade_stops(workspace):
    node = nodes.Node("home", "home-1", [A, B])
    nodes.issue([node])
    node.program = last_release()
    build_routes(node.start())
    guardrail = Operator(workspace, node)
    buses = "arn:aws:events:*:*:event-bus/"
    policies = {
        "named": policy(Action="events:PutEvents", Resource=buses + "log"),
        # The last release stops the rule already.
        "all": policy(Action="events:PutEvents", Condition={"StringEquals": {"aws:ResourceAccount": A}}),
        "inside": policy(Action="events:PutEvents", Resource=buses + "*", Condition={"StringNotEquals": {"aws:ResourceAccount": A}}),
        "unrelated": NO_QUEUES,
    }
    for name, text in policies.items():
        workspace.run(last_release(), "guardrail", "put", name, guardrail.file(text), "--attach", A, "--admin", node.admin_url).succeeds()
    file = node._write_configuration()

    def check(*options):
        return workspace.run(nodes.BUSBAR, "config", "check", file, *options).succeeds().output

    def stopped():
        routes = json.loads(check("--json"))["stoppedRoutes"]
        return sorted((route["guardrail"], route["route"].split(":")[5].split("/")[0], route["action"]) for route in routes)

    expected = [
        ("all", "schedule", "events:PutRawEvents"), ("all", "subscriber", "events:PutRawEvents"),
        ("inside", "event-busv2", "events:PutEvents"),
        ("named", "rule", "events:PutEvents"), ("named", "schedule", "events:PutRawEvents"), ("named", "subscriber", "events:PutEvents"),
    ]
    assert stopped() == expected
    node.kill()
    assert stopped() == expected
    text = check()
    assert "guardrail named also covers retained buses" in text and "cannot list: all, inside, named." in text

    node.program = nodes.BUSBAR
    events = node.start().client("eventbridgev2", A)
    log = events.list_event_buses(NamePrefix="log")["EventBuses"][0]["EventBusArn"]
    with pytest.raises(ClientError, match="guardrail all"):
        events.put_raw_events(EventBusArn=log, Entries=[{"Data": b"{}", "SystemMetadata": {"ContentType": "application/json"}}])


@pytest.mark.former_release
def test_config_check_reads_the_log_of_a_member(workspace):
    cell = cell_members.Cell()
    nodes.issue(cell.members)
    for member in cell.members:
        member.program = last_release()
    leader = cell.start().await_active()
    log = leader.service("eventbridgev2").create_event_bus(Name="log")["EventBusArn"]
    events = leader.service("events")
    for rule in ("kept", "gone"):
        events.put_rule(Name=rule, EventPattern='{"source": ["shop"]}')
        events.put_targets(Rule=rule, Targets=[{"Id": "log", "Arn": log, "RoleArn": f"arn:aws:iam::{A}:role/sender"}])
    events.remove_targets(Rule="gone", Ids=["log"])
    file = Operator(workspace, leader).file(policy(Action="events:PutEvents", Resource="arn:aws:events:*:*:event-bus/log"))
    workspace.run(last_release(), "guardrail", "put", "named", file, "--attach", A, "--admin", leader.admin_url).succeeds()

    def stopped():
        result = json.loads(workspace.run(nodes.BUSBAR, "config", "check", leader._write_configuration(), "--json").succeeds().output)
        return [route["route"].split(":")[5] for route in result.get("stoppedRoutes", [])] or result

    assert stopped() == ["rule/kept"]
    cell.kill()
    assert stopped() == ["rule/kept"]
