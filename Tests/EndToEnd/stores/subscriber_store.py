"""Opens a store of format 6: a subscriber's dead-letter queue, its kept letters, a missing period, and the owner's choice."""

import store_script

# isort: split
import json
import pathlib
import time

import clock
import harness
import kept_store
import session_tools as tools
from console_scene import Tenant, policy
from harness import A, B, bus_arn, check, equal, until

NAME = "subscribers-6"
SETTINGS = {"accounts": [A, B], "keptLetters": {"accountMegabytes": 1}}
CENTRAL = bus_arn(B, "central")
RULE = CENTRAL.replace(":event-bus/", ":rule/") + "/orders"
ROLE = f"arn:aws:iam::{A}:role/receive"


def contents(team, owner):
    target = team("DescribeSubscription", rule=RULE)["targets"][0]
    return {
        "target": {name: target[name] for name in ("deadLetterQueue", "whenFull", "missing")},
        "kept": team("GetSubscriptionLetterCauses", rule=RULE)["groups"],
        "queued": [kept_store.without_heading(letter) for letter in team("PeekDeadLetters", queue="dead")["letters"]],
        "owner's": owner("GetDeadLetterCauses", queue="kept:bus/central")["groups"],
    }


def subscribe(team, owner):
    """The role has no permission, so every event becomes a letter."""
    statement = {"Sid": "all", "Effect": "Allow", "Principal": {"AWS": A}, "Action": "events:*", "Resource": RULE}
    owner("events:CreateEventBus", Name="central")
    owner("events:PutPermission", EventBusName="central", Policy=policy(statement))
    trust = {"Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "sts:AssumeRole"}
    team.client("iam").create_role(RoleName="receive", AssumeRolePolicyDocument=policy(trust))
    dead = team.queue("dead", Policy=policy({**trust, "Action": "sqs:SendMessage", "Resource": "*"}), MaximumMessageSize="4096")
    team("events:PutRule", Name="orders", EventBusName=CENTRAL, EventPattern='{"source": ["shop"]}')
    target = {"Id": "t", "Arn": bus_arn(A, "default"), "RoleArn": ROLE, "DeadLetterConfig": {"Arn": dead}}
    team("events:PutTargets", Rule="orders", EventBusName=CENTRAL, Targets=[target])
    team.rule("all", {"source": ["shop"]}, team.queue("orders"))
    owner("events:TagResource", ResourceARN=RULE, Tags=[{"Key": "busbar:when-full", "Value": "refuseNew"}])


def make():
    node = store_script.make_node(**SETTINGS).start()
    team, owner = Tenant(node, A), Tenant(node, B)
    subscribe(team, owner)
    owner.put("shop", bus="central")
    for _ in range(3):
        owner.put("shop", bus="central", padding="x" * 400_000)
    until("a letter is evicted", lambda: "missing" in team("DescribeSubscription", rule=RULE)["targets"][0])
    noted = {"time": int(time.time()), "contents": contents(team, owner)}
    node.stop()
    equal(pathlib.Path(node.directory, "data/format").read_text(), "busbar embedded store, format 6\n")
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 86_400)
    node = store_script.open_node(NAME, **SETTINGS)
    team, owner = Tenant(node, A), Tenant(node, B)
    equal(contents(team, owner), noted["contents"])
    allow = tools.policy({"Action": "events:PutEvents", "Resource": "*"})
    team.client("iam").put_role_policy(RoleName="receive", PolicyName="p", PolicyDocument=allow)
    equal(team("RedriveDeadLetters", queue="dead")["done"], 1)
    check(json.loads(harness.receive(team.client("sqs"), "orders")["Body"])["source"] == "shop")
    check(team("RedriveSubscriptionLetters", rule=RULE)["done"] > 0)
    equal(len(json.loads(harness.receive(team.client("sqs"), "orders")["Body"])["detail"]["padding"]), 400_000)
    node.stop()


store_script.run(make, compare)
