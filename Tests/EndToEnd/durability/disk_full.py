"""The disk fills up and becomes free again: first because of a file, then because of a queue.

The first argument is a file that may take all the space."""

import base64
import json
import os
import shutil
import sys

import harness
from harness import B, bus_arn, check, entry, equal, part, queue_arn, rule_arn

filler = sys.argv[1]
events, owner, sqs = harness.client("events", "a"), harness.client("events", "b"), harness.client("sqs", "b")
acknowledged = {}
number = 0


def put():
    """One event; None when it was acknowledged, the error's code when it was refused."""
    global number
    number += 1
    try:
        answer = events.put_events(Entries=[entry(number, bus=bus_arn(B, "full"), source="full", filling="x" * 2_000)])
    except harness.ClientError as failure:
        code = failure.response["Error"]["Code"]
        equal(code, "ThrottlingException")
        check(harness.WORK not in str(failure), failure)
        return code
    if answer["FailedEntryCount"]:
        return answer["Entries"][0]["ErrorCode"]
    acknowledged[number] = answer["Entries"][0]["EventId"]
    return None


def fill(rest=0, mode="wb"):
    """Takes the space there is, except for so many megabytes, and reports how much. With the mode `ab`, it takes more."""
    taken, block = 0, b"\0" * (1 << 20)
    with open(filler, mode, buffering=0) as file:
        try:
            while shutil.disk_usage(harness.WORK).free > rest << 20:
                taken += file.write(block)
        except OSError:
            pass
    return taken


def waiting():
    return harness.metrics()[f'busbar_deliveries_waiting{{account="{B}",region="{harness.REGION}",bus="full"}}']


part("a route that works")
owner.create_event_bus(Name="full")
owner.put_permission(EventBusName="full", StatementId="a", Action="events:PutEvents", Principal=harness.A)
url = harness.make_queue(sqs, B, "full", rule_arn(B, "all", "full"))
owner.put_rule(Name="all", EventBusName="full", EventPattern='{"source":["full"]}')
owner.put_targets(Rule="all", EventBusName="full", Targets=[{"Id": "q", "Arn": queue_arn(B, "full")}])
for _ in range(50):
    equal(put(), None)

for turn in range(2):
    part("the disk fills up")
    print(f"{fill() >> 20} MB of filling", file=sys.stderr)
    harness.until("events are refused", put)
    equal([put() for _ in range(20)], ["ThrottlingException"] * 20)
    equal(harness.page("/livez")[0], 200)
    equal(harness.page("/readyz"), (503, "the disk is full\n"))
    check(owner.describe_event_bus(Name="full")["Policy"], "reading is refused too")

    part("space returns")
    os.unlink(filler)
    harness.until("events are taken", lambda: put() is None)
    for _ in range(50):
        equal(put(), None)
    equal(harness.page("/readyz")[0], 200)

part("a queue fills its share of the disk, and a file the rest")
stock = harness.make_queue(sqs, B, "stock", policy=False)
sent = 0


def send():
    """One large message; None when it was acknowledged, the error's code when it was refused."""
    global sent
    try:
        sqs.send_message(QueueUrl=stock, MessageBody=base64.b64encode(os.urandom(180_000)).decode())
    except harness.ClientError as failure:
        return failure.response["Error"]["Code"]
    sent += 1
    return None


while send() is None:
    check(sent < 2_000, "the queue takes more than there is")
print(f"{sent} messages of 240 KB, {fill(rest=60) >> 20} MB of filling", file=sys.stderr)


def is_full():
    """Also takes the space that the node gives back once the messages are in their final place."""
    fill(rest=60, mode="ab")
    return harness.page("/readyz") == (503, "the disk is full\n")


harness.until("the disk is full", is_full)
check(put() is not None, "an event is taken")

part("without any space, requests fail and the node lives")
# If the file began anew, the node might see the space in between, and remember it for a moment.
fill(mode="ab")
for _ in range(50):
    check(put() is not None and send() is not None, "there is space")
    try:
        sqs.receive_message(QueueUrl=stock, VisibilityTimeout=0)
    except harness.ClientError as failure:
        equal(failure.response["Error"]["Code"], "RequestThrottled")
equal(harness.page("/livez")[0], 200)
fill(rest=60)

part("the consumer takes everything, and the node accepts data again by itself")

equal(len(harness.drain(sqs, stock, wait=0)), sent)
harness.until("events are taken", lambda: put() is None, 60)
harness.until("messages are taken", lambda: send() is None, 60)
equal(harness.page("/readyz")[0], 200)
harness.until("returned space is counted", lambda: harness.metrics()["busbar_store_reclaimed_bytes_total"] > 0)

part("nothing acknowledged is lost")
harness.until("all are delivered", lambda: waiting() == 0)
bodies = [json.loads(body) for body in harness.drain(sqs, url)]
found = {body["detail"]["number"]: body["id"] for body in bodies}
lost = [key for key, event_id in acknowledged.items() if found.get(key) != event_id]
check(not lost, f"{len(lost)} of {len(acknowledged)} are lost: {lost[:10]}")
print(f"{len(acknowledged)} acknowledged, {number - len(acknowledged)} refused, {len(bodies)} received", flush=True)
