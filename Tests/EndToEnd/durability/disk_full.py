"""The disk fills up and becomes free again: because of a file, of one tenant, and of both.

The first argument is an empty disk of 320 MB. The node gives space back whenever it compacts, so a refusal is expected only while the
disk lacks more than all files of the node take."""

import base64
import json
import os
import shutil
import sys

import cluster
import harness
from console_scene import Tenant
from harness import A, B, check, equal, part, until

RESERVE = 128
FULL = (503, "the disk is full\n")
disk = sys.argv[1]
filler = f"{disk}/filler"
store = {"journalSegmentMegabytes": 4, "journalLimitMegabytes": 64, "minimumFreeMegabytes": RESERVE}
node = cluster.Node("main", "main-1", [A, B], extra={"data": f"{disk}/data", "store": store})
node.start()
idle, owner = Tenant(node, A), Tenant(node, B)
events, sqs = node.client("events", B), node.client("sqs", B)
acknowledged = set()


def put():
    """One event; None when it was acknowledged, the error's code when it was refused."""
    entry = {"Source": "full", "DetailType": "t", "Detail": json.dumps({"filling": "x" * 2_000})}
    try:
        answer = events.put_events(Entries=[entry])["Entries"][0]
    except harness.ClientError as failure:
        equal(failure.response["Error"]["Code"], "ThrottlingException")
        check(disk not in str(failure), failure)
        return "ThrottlingException"
    if "EventId" in answer:
        acknowledged.add(answer["EventId"])
    return answer.get("ErrorCode")


def send():
    """One large message; None when it was acknowledged, the error's message when it was refused."""
    try:
        sqs.send_message(QueueUrl="stock", MessageBody=base64.b64encode(os.urandom(180_000)).decode())
    except harness.ClientError as failure:
        equal(failure.response["Error"]["Code"], "RequestThrottled")
        return failure.response["Error"]["Message"]
    return None


def fill(rest):
    """Takes the space there is, except for so many megabytes. Returns whether the node knows that the disk is full."""
    with open(filler, "ab", buffering=0) as file:
        try:
            while shutil.disk_usage(disk).free > rest << 20:
                file.write(bytes(1 << 20))
        except OSError:
            pass
    return harness.page("/readyz", node.admin_url) == FULL


def free():
    os.unlink(filler)
    until("events are taken", lambda: put() is None, 60)
    until("the node is ready", lambda: harness.page("/readyz", node.admin_url)[0] == 200)


def letters():
    return sum(group["count"] for group in owner("GetDeadLetterCauses", queue="kept:bus/default")["groups"])


part("a route that works, an archive, and letters")
owner.rule("all", {"source": ["full"]}, owner.queue("full"))
owner("events:CreateArchive", ArchiveName="all", EventSourceArn=harness.bus_arn(B, "default"), EventPattern='{"source": ["full"]}')
owner.rule("late", {"source": ["late"]}, harness.queue_arn(B, "late"))
owner.put("late", copies=5)
until("the letters are kept", lambda: "kept:bus/default" in json.dumps(owner("ListDeadLetterQueues")) and letters() == 5)
for name in ("late", "spare", "stock"):
    owner.queue(name)
idle.queue("idle")
for _ in range(50):
    equal(put(), None)

part("a file fills the disk")
until("the disk is full", lambda: fill(rest=48))
equal([put() for _ in range(20)], ["ThrottlingException"] * 20)
equal(harness.page("/livez", node.admin_url)[0], 200)

part("the tenant still redrives, purges, deletes and sets a retention")
equal(owner("RedriveDeadLetters", queue="kept:bus/default", limit=3)["done"], 3)
owner.await_depth("late", 3)
equal(owner("PurgeDeadLetters", queue="kept:bus/default")["done"], 2)
owner("SetLetterKeeping", retentionSeconds=86_400)
owner("sqs:SetQueueAttributes", QueueUrl="spare", Attributes={"MessageRetentionPeriod": "600"})
owner("events:UpdateArchive", ArchiveName="all", RetentionDays=30)
owner("sqs:PurgeQueue", QueueUrl="spare")
owner("sqs:DeleteQueue", QueueUrl="spare")

part("without any space, requests fail and the node lives")
fill(rest=0)
for _ in range(50):
    check(put() is not None and send() is not None, "there is space")
    try:
        sqs.receive_message(QueueUrl="stock", VisibilityTimeout=0)
    except harness.ClientError as failure:
        equal(failure.response["Error"]["Code"], "RequestThrottled")
equal(harness.page("/livez", node.admin_url)[0], 200)
free()

part("a tenant takes all that it may, and the other keeps its reserve")
sent = 0
# The shares follow the free space only at its next measurement.
while sent <= 150:
    until("the share has grown back", lambda: send() is None, 60)
    sent += 1
while (refusal := send()) is None:
    sent += 1
    check(sent < 1_000, "the queue takes more than there is")
print(f"{sent} messages of 240 KB: {refusal}", file=sys.stderr)
check("storedMegabytes" in refusal, sent, refusal)
idle.client("sqs").send_message(QueueUrl="idle", MessageBody="x" * 200_000)

part("a file takes the rest; the consumer takes everything, and the node accepts data again by itself")
until("the disk is full", lambda: fill(rest=RESERVE - 4))
equal(len(harness.drain(sqs, "stock", wait=0)), sent)
until("events are taken", lambda: put() is None, 60)
until("messages are taken", lambda: send() is None, 60)
until("returned space is counted", lambda: node.metrics()["busbar_store_reclaimed_bytes_total"] > 0, 60)
free()

part("nothing acknowledged is lost, also in a crash")
node.kill()
node.start()
equal(owner.depth("late"), 3)
found = {json.loads(body)["id"] for body in harness.drain(sqs, "full", wait=1, at_least=len(acknowledged))}
equal(acknowledged - found, set())
until("all are archived", lambda: owner("events:DescribeArchive", ArchiveName="all")["EventCount"] >= len(acknowledged), 60)
node.stop()
