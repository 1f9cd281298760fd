"""Account A keeps a rule on the bus of account B, with its own role."""

import os
import subprocess

import harness
import session_tools as tools
from cluster import BUSBAR
from console_scene import policy
from harness import A, B, bus_arn

CENTRAL = bus_arn(B, "central")
RULE = CENTRAL.replace(":event-bus/", ":rule/") + "/orders"
TARGET = {"Id": "t", "Arn": bus_arn(A, "default"), "RoleArn": f"arn:aws:iam::{A}:role/receive"}


def open_bus(events):
    """The owner's policy from AWS's reference design."""
    names = ("PutRule", "DeleteRule", "DescribeRule", "DisableRule", "EnableRule", "PutTargets", "RemoveTargets")
    creator = {"events:creatorAccount": "${aws:PrincipalAccount}", "events:source": "shop"}
    statement = {
        "Sid": "rules", "Effect": "Allow", "Principal": {"AWS": A}, "Action": [f"events:{name}" for name in names],
        "Resource": RULE.replace("/orders", "/*"), "Condition": {"StringEqualsIfExists": creator},
    }
    events.create_event_bus(Name="central")
    events.put_permission(EventBusName="central", Policy=policy(statement))


def make_rule(events, iam):
    tools.make_role(iam, "receive", {"Principal": {"Service": "events.amazonaws.com"}})
    assert events.put_rule(Name="orders", EventBusName=CENTRAL, EventPattern='{"source": ["shop"]}')["RuleArn"] == RULE


def subscribe(events):
    assert events.put_targets(Rule="orders", EventBusName=CENTRAL, Targets=[TARGET])["FailedEntries"] == []


def command(tenant, *words, status=0):
    environment = dict(os.environ, AWS_REGION=harness.REGION, AWS_ACCESS_KEY_ID=tenant.key[0], AWS_SECRET_ACCESS_KEY=tenant.key[1])
    result = subprocess.run([BUSBAR, *words, "--endpoint", tenant.origin], env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout + result.stderr
