"""Whatever is acknowledged loads again: random resources of every kind survive a crash and an account move, and can be deleted.

Argument: the seed.
"""

import collections
import json
import os
import random
import re
import subprocess
import sys

import cluster
from harness import (
    REGION,
    A,
    B,
    bus_arn,
    check,
    equal,
    part,
    queue_arn,
    rule_arn,
    until,
)
from raw_client import RawClient, nested

rng = random.Random(int(sys.argv[1]))
ROLE = f"arn:aws:iam::{A}:role/r"
CHARACTERS = 'a/ "\\\x00\n\x7f\u0301\u2028\ufeff\uffff\U0001f600\ud800<>{}$*'
DEPTHS = [1, 30, 1000, 1019, 1020, 1021, 1022, 1096, 1097, 1098]
reads, deletions, accepted = [], [], collections.Counter()


def busbar(node, *words):
    environment = dict(os.environ, BUSBAR_CONFIG=node._write_configuration(), BUSBAR_ADMIN=node.admin_url)
    result = subprocess.run([cluster.BUSBAR, *words], capture_output=True, text=True, timeout=90, env=environment, check=False)
    equal(result.returncode, 0, result.stdout + result.stderr)
    return result.stdout


def cell(name, account, seeds):
    """Starts a node with one account, and returns a client of that account."""
    node = cluster.Node(name, f"{name}-1", [], gossip={"seeds": seeds})
    files = {"file": f"{node.directory}/identities.json", "sealingKeyFile": f"{node.directory}/identities.key"}
    node.extra = {"identities": files}
    profile = busbar(node, "tenant", "add", account, "--endpoint", "http://127.0.0.1")
    key, secret = (re.search(rf"{field} *= *(\S+)", profile)[1] for field in ("access_key_id", "secret_access_key"))
    return RawClient(node.start(), key, secret)


def text(longest):
    return "".join(rng.choices(CHARACTERS, k=rng.choice([1, 5, longest // 2])))


def tags():
    return [{"Key": f"{n}{text(120)}", "Value": text(256)} for n in range(rng.choice([0, 1, 50]))]


def unknown(depth):
    """Fields that no operation knows."""
    return {"Deep": nested(depth), text(20): rng.choice([None, 10**40, -1e308, text(2000), [{}] * 500])}


def create(kind, service, operation, fields, read, delete=None):
    """Returns the response, or None for a refusal. `read` and `delete` are operations with their fields."""
    status, response = client.call(service, operation, **fields)
    check(status < 500, operation, response)
    accepted[kind] += status < 300
    if status >= 300:
        return None
    reads.extend((service, *call) for call in read)
    if delete:
        deletions.append((service, *delete))
    return response


def policy():
    statement = {"Effect": "Allow", "Principal": "*", "Action": "*", "Resource": "*"}
    return json.dumps({"Statement": [{**statement, "Condition": {"StringLike": {"aws:Referer": text(200)}}}]})


def create_routing(name, depth):
    named, pattern = {"Name": name}, json.dumps({text(20): [text(200)]})
    bus = {**named, "Description": text(512), "Tags": tags(), "LogConfig": unknown(depth), "DeadLetterConfig": unknown(depth)}
    read = [("DescribeEventBus", named), ("ListTagsForResource", {"ResourceARN": bus_arn(A, name)})]
    create("bus", "events", "CreateEventBus", bus, read, ("DeleteEventBus", named))
    create("bus policy", "events", "PutPermission", {"EventBusName": name, "Policy": policy()}, [])
    rule = {**named, "EventPattern": pattern, "Description": text(512), "Tags": tags()}
    read = [("DescribeRule", named), ("ListTagsForResource", {"ResourceARN": rule_arn(A, name)})]
    create("rule", "events", "PutRule", rule, read, ("DeleteRule", named))
    named = {"Rule": name}
    targets = {**named, "Targets": [{"Id": "t", "Arn": queue_arn(A, name), "Input": json.dumps(text(500)), **unknown(depth)}]}
    create("target", "events", "PutTargets", targets, [("ListTargetsByRule", named)], ("RemoveTargets", {**named, "Ids": ["t"]}))
    named = {"ArchiveName": name}
    archive = {
        **named, "EventSourceArn": bus_arn(A, "default"), "EventPattern": pattern, "Description": text(512),
        "RetentionDays": rng.choice([0, 1, 2**31 - 1, 2**63 - 1]),
    }
    create("archive", "events", "CreateArchive", archive, [("DescribeArchive", named)], ("DeleteArchive", named))
    named = {"ReplayName": name}
    replay = {
        **named, "EventSourceArn": f"arn:aws:events:{REGION}:{A}:archive/{name}", "Description": text(512),
        "EventStartTime": rng.choice([-62167219200, 0]), "EventEndTime": 60,
        "Destination": {"Arn": bus_arn(A, "default"), "FilterArns": [rule_arn(A, name)], **unknown(depth)},
    }
    if create("replay", "events", "StartReplay", replay, [("DescribeReplay", named)]):
        until("the replay ends", lambda: "ReplayEndTime" in client.ok("events", "DescribeReplay", **named))


def create_endpoints(name, depth):
    named = {"Name": name}
    body = [{"Key": text(50), "Value": text(5000), "IsValueSecret": secret} for secret in (True, False)]
    connection = {**named, "AuthorizationType": "BASIC", "Description": text(512), "AuthParameters": {
        "BasicAuthParameters": {"Username": "u", "Password": "p", **unknown(depth)},
        "InvocationHttpParameters": {"BodyParameters": body, **unknown(depth)},
    }}
    made = create("connection", "events", "CreateConnection", connection, [("DescribeConnection", named)], ("DeleteConnection", named))
    destination = {
        **named, "ConnectionArn": made and made["ConnectionArn"], "InvocationEndpoint": "https://hooks.invalid/*",
        "HttpMethod": "POST", "Description": text(512), "InvocationRateLimitPerSecond": rng.choice([1, 300, 2**63 - 1]),
    }
    read = [("DescribeApiDestination", named)]
    create("destination", "events", "CreateApiDestination", destination, read, ("DeleteApiDestination", named))


def create_others(name, depth):
    named = {"QueueUrl": f"http://127.0.0.1/{A}/{name}"}
    attributes = {"Policy": policy(), "KmsMasterKeyId": "alias/aws/sqs"}
    queue = {"QueueName": name, "Attributes": attributes, "tags": {tag["Key"]: tag["Value"] for tag in tags()}}
    read = [("GetQueueAttributes", {**named, "AttributeNames": ["All"]}), ("ListQueueTags", named)]
    create("queue", "sqs", "CreateQueue", queue, read, ("DeleteQueue", named))
    path = f"/schedule-groups/{name}"
    create("group", "scheduler", f"POST {path}", {"Tags": tags()}, [(f"GET {path}", {})], (f"DELETE {path}", {}))
    path = f"/schedules/{name}"
    schedule = {
        "ScheduleExpression": rng.choice(["at(2199-01-01T00:00:00)", "cron(0 0 1 1 ? 2199)"]), "Description": text(512),
        "FlexibleTimeWindow": {"Mode": "OFF"}, "EndDate": 253402300799,
        "Target": {"Arn": queue_arn(A, name), "RoleArn": ROLE, "Input": text(5000), **unknown(depth)},
    }
    create("schedule", "scheduler", f"POST {path}", schedule, [(f"GET {path}", {})], (f"DELETE {path}", {}))
    path = f"/2015-03-31/functions/{name}"
    permission = {"StatementId": "s", "Action": "lambda:InvokeFunction", "Principal": "*", "PrincipalOrgID": "o" * 12 + text(20)}
    create("function", "lambda", f"POST {path}/policy", permission, [(f"GET {path}/policy", {})], (f"DELETE {path}", {}))


def compare(when):
    for (service, operation, fields), response in zip(reads, expected):
        check(client.ok(service, operation, **fields) == response, operation, fields, "differs", when)


client = cell("west", A, [])
west = client.node
busbar(west, "tenant", "add", "777788889999")  # The last account of a node cannot move.
east = cell("east", B, [west.peer_address]).node

part("random resources")
for number, levels in enumerate(DEPTHS * 2):
    for step in (create_routing, create_endpoints, create_others):
        step(f"n{number}", levels)
check(all(accepted.values()), "a kind was never accepted:", accepted)
expected = [client.ok(service, operation, **fields) for service, operation, fields in reads]

part("a crash")
west.kill()
west.gossip["seeds"] = [east.peer_address]
west.start()
compare("after a crash")

part("a move, and a crash of the new cell")
until("the cells know each other", lambda: west.states().get("east-1") == "alive")
busbar(west, "account", "move", A, "--to", "east")
client.node = east
compare("after the move")
east.kill()
east.start()
compare("after the move and a crash")

part("everything can be deleted")
for service, operation, fields in reversed(deletions):
    client.ok(service, operation, **fields)
equal(client.ok("events", "ListRules")["Rules"], [])
