"""An event of 1 MB goes to 300 ordered rules of five targets on a node with 1 GB, while another account keeps calling.

Argument: the case.
"""

import json
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import harness
from capped_node import CappedNode
from harness import A, B, bus_arn, equal, queue_arn
from raw_client import RawClient

RULES, TARGETS = 300, 5
ROLE = f"arn:aws:iam::{A}:role/r"
PATTERN = json.dumps({"source": ["shop"]})
DETAIL = json.dumps({f"k{n}": n for n in range(65_000)}, separators=(",", ":"))


def client(account):
    return RawClient(node, f"AKIATEST{account}", f"a-secret-of-forty-characters-{account}")


def total(name):
    return sum(value for series, value in node.metrics().items() if series.partition("{")[0] == name)


def make_rules(targets, own_keys=True):
    for n in range(RULES):
        tags = [{"Key": "busbar:order-by", "Value": f"detail.k{n * own_keys}"}]
        tenant.ok("events", "PutRule", Name=f"r{n}", EventPattern=PATTERN, Tags=tags)
        tenant.ok("events", "PutTargets", Rule=f"r{n}", Targets=[{"Id": f"t{i}", **target} for i, target in enumerate(targets)])


def queues(**form):
    for n in range(TARGETS):
        harness.make_queue(node.client("sqs", A), A, f"q{n}")
    return [{"Arn": queue_arn(A, f"q{n}"), **form} for n in range(TARGETS)]


def put(bus="default"):
    entry = {"Source": "shop", "DetailType": "large", "Detail": DETAIL, "EventBusName": bus}
    equal(tenant.ok("events", "PutEvents", Entries=[entry])["FailedEntryCount"], 0)


def shard_seconds():
    """The CPU time of the shard's thread."""
    for thread in Path(f"/proc/{node.process.pid}/task").iterdir():
        try:
            name = (thread / "comm").read_text()
        except (FileNotFoundError, ProcessLookupError):
            continue  # Another thread has ended meanwhile.
        if name == "busbar-shard\n":
            return int((thread / "schedstat").read_text().split()[0]) / 1e9
    raise AssertionError("the node has ended")


def watch(begin, condition):
    """Lets the other account call until the condition holds."""
    waits, done, start = [], threading.Event(), shard_seconds()

    def keep_calling():
        while not done.wait(0.01) or not waits:
            began, before = time.monotonic(), shard_seconds()
            client(B).ok("events", "ListRules", Limit=1)
            waits.append((time.monotonic() - began, shard_seconds() - before))

    with ThreadPoolExecutor() as pool:
        caller = pool.submit(keep_calling)
        try:
            begin()
            harness.until("the deliveries", condition, seconds=600)
        finally:
            done.set()
        caller.result()
    longest, stall = (max(values) for values in zip(*waits))
    harness.part(f"{shard_seconds() - start:.2f} s of CPU time, {node.peak(node.process) >> 10} MB of memory")
    harness.part(f"the other account waited for {longest:.3f} s at most, and for {stall:.3f} s of CPU time")
    harness.timing(stall < 0.25, stall)


def delivered(count):
    return lambda: total("busbar_deliveries_delivered_total") == count


def same_key():
    make_rules(queues(InputPath="$.detail.k7"), own_keys=False)
    watch(put, delivered(RULES * TARGETS))


def own_keys():
    make_rules(queues(InputPath="$.detail.k7"))
    watch(put, delivered(RULES * TARGETS))


def whole():
    make_rules(queues(), own_keys=False)
    watch(put, delivered(RULES * TARGETS))


def forwarded():
    make_rules(queues(InputPath="$.detail.k7"))
    tenant.ok("events", "CreateEventBus", Name="first")
    tenant.ok("events", "PutRule", Name="on", EventBusName="first", EventPattern=PATTERN)
    tenant.ok("events", "PutTargets", Rule="on", EventBusName="first", Targets=[{"Id": "t", "Arn": bus_arn(A, "default"), "RoleArn": ROLE}])
    watch(lambda: put("first"), delivered(RULES * TARGETS + 1))


def restarted():
    make_rules(queues(InputPath="$.detail.k7"))
    put()
    node.kill()
    node.start()
    watch(lambda: None, lambda: total("busbar_queue_messages") == RULES * TARGETS)


def failing():
    """All deliveries go to their retry queues, and are attempted from there after a crash."""
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        connection = tenant.ok("events", "CreateConnection", Name="c", AuthorizationType="BASIC", AuthParameters={
            "BasicAuthParameters": {"Username": "user", "Password": "secret"},
        })["ConnectionArn"]
        arn = tenant.ok(
            "events", "CreateApiDestination", Name="d", ConnectionArn=connection, HttpMethod="POST",
            InvocationEndpoint=f"http://127.0.0.1:{refusing.getsockname()[1]}/",
        )["ApiDestinationArn"]
        make_rules([{"Arn": arn, "RoleArn": ROLE, "HttpParameters": {"HeaderParameters": {"k": "$.detail.k7"}}}] * TARGETS)
        watch(put, lambda: total("busbar_store_parked_deliveries") == RULES * TARGETS)
        node.kill()
        node.start()
        watch(lambda: None, lambda: total("busbar_delivery_attempts_failed_total") >= RULES)


def archives():
    for n in range(RULES):
        tenant.ok("events", "CreateArchive", ArchiveName=f"a{n}", EventSourceArn=bus_arn(A, "default"))
    watch(put, lambda: delivered(RULES)() and total("busbar_store_unresolved_deliveries") == 0)


node = CappedNode("main-1").start()
tenant = client(A)
{case.__name__: case for case in (same_key, own_keys, whole, forwarded, restarted, failing, archives)}[sys.argv[1]]()
