"""`busbar events` lists what the members of a cell have recorded, as far as policies allow."""

import json
import os
import subprocess

from cluster import BUSBAR
from console_scene import Tenant, policy
from harness import REGION, A, B, bus_arn, queue_arn, until

HIDING = {"Effect": "Deny", "Action": "busbar:TailEvents", "Condition": {"StringLike": {"busbar:Member": "detail.card"}}}
EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}


def command(tenant, *words, status=0):
    environment = dict(os.environ, AWS_REGION=REGION, AWS_ACCESS_KEY_ID=tenant.key[0], AWS_SECRET_ACCESS_KEY=tenant.key[1])
    result = subprocess.run([BUSBAR, *words, "--endpoint", tenant.origin], env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == status, result.stdout + result.stderr
    return result


def cards(page):
    return [json.loads(event["excerpt"])["detail"]["card"] for event in page["events"]]


def check_access(root):
    root("events:CreateEventBus", Name="open")
    root.put("shop", bus="open")
    root.user("hidden", policy(EVERYTHING, HIDING | {"Resource": "*"}))("ListEvents", "busbar:Member")
    root.user("lister", policy(EVERYTHING | {"Action": ["busbar:List*", "events:List*"]}))("ListEvents", "busbar:ExplainEvent")
    partly = root.user("partly", policy(EVERYTHING))
    statement = {"Sid": "s", "Principal": {"AWS": f"arn:aws:iam::{A}:user/partly"}, "Resource": bus_arn(A, "default")}
    root("events:PutPermission", Policy=policy(HIDING | statement))
    assert [event["bus"] for event in partly("ListEvents")["events"]] == [bus_arn(A, "open")]
    partly("ListEvents", "busbar:Member", bus="default")
    assert partly("ListEvents", fields=["card=1"]) == partly("ListEvents", fields=["card=9"])
    for error, fields in (
        ("outcome must be", {"outcome": "lost"}), ("FIELD=VALUE", {"fields": ["card"]}), ("cursor", {"after": "0_0"}),
        ("your account", {"bus": bus_arn(B, "default")}), ("before its end", {"from": 2, "before": 1}),
    ):
        root("ListEvents", error, **fields)


def test_past_events_are_listed_after_a_failover(cell):
    first = cell.await_active()
    root = Tenant(first, A)
    root.rule("orders", {"detail": {"card": [{"exists": True}]}}, root.queue("orders"), queue_arn(A, "typo"))
    ids = [root.put("shop", card=card) for card in (1, 2, 3)]
    until("the letters", lambda: len(root("ListEvents", outcome="deadLettered")["events"]) == 3)
    page = root("ListEvents", limit=1)
    assert cards(page) == [3]

    second = cell.others(first)[0]
    first.run("cell", "hand-over", second.name)
    until("the new leader", lambda: second.is_active)
    root = Tenant(second, A)
    ids.append(root.put("shop", card=4))
    until("the records of both leaders", lambda: [event.get("id") for event in root("ListEvents")["events"]] == ids[::-1])
    assert cards(root("ListEvents", after=page["cursor"])) == [2, 1]
    [line] = command(root, "events", "card=2", "--rule", "orders", "--outcome", "delivered", "--json").stdout.splitlines()
    assert "NO_RESOURCE" in command(root, "explain", json.loads(line)["reference"]).stdout
    assert "no recorded value" in command(root, "events", "name=x").stderr
    check_access(root)

    first.kill()
    until("the gap", lambda: first.name in [gap.get("member") for gap in root("ListEvents")["gaps"]])
    result = command(root, "events", "--outcome", "deadLettered", status=1)
    assert [row.split()[1] for row in result.stdout.splitlines()[1:]] == [ids[3], *ids[:3]]
    assert f"{first.name} does not respond" in result.stderr
