"""A subscriber that fails or lags does not hurt the bus of account B."""

import json
import os
import time

import harness
import pytest
from console_scene import Tenant, policy, start_node
from harness import A, B, receive, until
from operator_commands import busbar, run
from subscription_scene import (
    CENTRAL,
    RULE,
    TARGET,
    command,
    make_rule,
    open_bus,
    subscribe,
)

WITH_QUEUE = {**TARGET, "DeadLetterConfig": {"Arn": harness.queue_arn(A, "dead")}}


def prepare(team, owner):
    open_bus(owner.client("events"))
    make_rule(team.client("events"), team.client("iam"))
    team.rule("all", {"source": ["shop"]}, team.queue("orders"))
    statement = {
        "Effect": "Allow",
        "Principal": {"Service": "events.amazonaws.com"},
        "Action": "sqs:SendMessage",
        "Resource": harness.queue_arn(A, "dead"),
        "Condition": {"ArnEquals": {"aws:SourceArn": RULE}},
    }
    team.queue("dead", Policy=policy(statement))


def set_permitted(team, is_permitted):
    statement = {"Effect": "Allow", "Action": "events:PutEvents" if is_permitted else "sqs:ListQueues", "Resource": "*"}
    team.client("iam").put_role_policy(RoleName="receive", PolicyName="all", PolicyDocument=policy(statement))


def kept(owner):
    return sum(group["count"] for group in owner("GetDeadLetterCauses", queue="kept:bus/central")["groups"])


def test_a_subscriber_in_another_cell_has_its_own_dead_letter_queue(cluster):
    west, east = cluster
    team, owner = Tenant(west, A), Tenant(east, B)
    prepare(team, owner)
    team("events:PutTargets", Rule="orders", EventBusName=CENTRAL, Targets=[WITH_QUEUE])
    set_permitted(team, False)
    event = owner.put("shop", bus="central")
    team.await_depth("dead", 1)
    assert "NO_PERMISSIONS" in command(team, "dlq", "list")
    assert "letters   " + harness.queue_arn(A, "dead") in command(team, "subscription", "show", RULE)

    owner("events:RemovePermission", EventBusName="central", RemoveAllPermissions=True)
    owner.put("shop", bus="central")
    until("the owner keeps the withdrawn event", lambda: kept(owner) == 1)
    east.kill()
    set_permitted(team, True)
    assert "1 letter sent" in command(team, "dlq", "redrive", "dead")
    assert json.loads(receive(team.client("sqs"), "orders")["Body"])["id"] == event
    assert team.depth("dead") == 0


def test_the_command_sets_up_a_queue_for_the_letters_of_both_hops():
    node = start_node()
    team, owner = Tenant(node, A), Tenant(node, B)
    owner("events:CreateEventBus", Name="central")
    command(owner, "subscription", "allow", "central", "--account", A)
    options = ("--bus", CENTRAL, "--pattern", '{"source": ["shop"]}', "--queue", "orders", "--dead-letter-queue", "dead")
    command(team, "subscription", "create", "orders", *options)
    team("sqs:DeleteQueue", QueueUrl="orders")
    events = {owner.put("shop", bus="central")}
    team.await_depth("dead", 1)
    team.client("iam").delete_role_policy(RoleName="subscription-orders", PolicyName="subscription")
    events.add(owner.put("shop", bus="central"))
    team.await_depth("dead", 2)
    command(team, "subscription", "create", "orders", *options)
    assert "2 letters sent" in command(team, "dlq", "redrive", "dead")
    assert {json.loads(receive(team.client("sqs"), "orders")["Body"])["id"] for _ in events} == events


@pytest.fixture
def small_disk(workspace):
    disk = workspace.folder()
    workspace.run("mount", "-t", "tmpfs", "-o", "size=250m", "busbar-test", disk).succeeds()
    yield disk
    workspace.run("umount", "--lazy", disk).succeeds()


@pytest.mark.long
@pytest.mark.needs("mounts")
def test_a_suspended_subscriber_is_evicted_once_the_owner_allows_it(small_disk):
    """It takes the minute after which a subscriber lags."""
    node = start_node(quotas={"storedMegabytes": 1}, data=f"{small_disk}/data")
    team, owner = Tenant(node, A), Tenant(node, B)
    token = ("--token-file", f"{node.directory}/admin.token")
    prepare(team, owner)
    subscribe(team.client("events"))
    busbar(node, "tenant", "suspend", A, "--reason", "unpaid", *token)
    began = int(time.time())
    events = owner.client("events")

    def put():
        """Returns the message of a refusal."""
        detail = json.dumps({"padding": os.urandom(100_000).hex()})
        try:
            events.put_events(Entries=[{"Source": "shop", "DetailType": "order", "EventBusName": "central", "Detail": detail}])
        except events.exceptions.ClientError as error:
            return str(error)
        return None

    count, refusal = next((count, refusal) for count in range(2_000) if (refusal := put()))
    assert count > 100 and f"Subscriber {A}" in refusal and f"busbar subscription when-full {RULE} dropOldest" in refusal
    assert "missing" not in json.dumps(owner("ListSubscribers", bus="central"))
    until("the subscriber lags", lambda: "laggingSince" in json.dumps(owner("ListSubscribers", bus="central")), 90)
    assert f"when-full {RULE} dropOldest" in run(node, "doctor", *token).stdout

    command(owner, "subscription", "when-full", RULE, "dropOldest")

    def put_until_a_discard():
        for _ in range(10):
            put()
        return "missing" in json.dumps(owner("ListSubscribers", bus="central"))

    until("an event is evicted", put_until_a_discard)
    assert f"{A} has missed" in command(owner, "subscription", "subscribers", "central")
    busbar(node, "tenant", "resume", A, *token)
    node.kill()
    node.start()
    period = team("DescribeSubscription", rule=RULE)["targets"][0]["missing"][0]
    assert began * 1000 <= period["from"] < period["until"]
    assert "missing  " in command(team, "subscription", "show", RULE)
