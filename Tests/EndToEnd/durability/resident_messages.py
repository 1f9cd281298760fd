"""Messages that are served from memory keep their ids, receive counts, visibility and deletions through a crash.

`--encrypted` uses an encrypted store. With an earlier release as the argument, that release then opens the store of a crash, and must lose nothing.
"""

import json
import os
import subprocess
import sys

import cluster
import harness
from harness import A, check, equal, queue_arn, until

make = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../certs/make-cluster-certs")
subprocess.run([make, cluster.CERTS, f"home/home-1={A}"], check=True, stdout=subprocess.DEVNULL)
is_encrypted = cluster.Node.has_root_key = sys.argv[1:] == ["--encrypted"]
node = cluster.Node("home", "home-1", [A]).start()
events, sqs = node.client("events", A), node.client("sqs", A)
url = harness.make_queue(sqs, A, "jobs", VisibilityTimeout="3600")
cluster.route(events, A, "default", "jobs", queue_arn(A, "jobs"), '{"source":["shop"]}')


def counts():
    found = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    return int(found["ApproximateNumberOfMessages"]), int(found["ApproximateNumberOfMessagesNotVisible"])


def receive(limit=10):
    return sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=limit, AttributeNames=["All"]).get("Messages", [])


def delete(messages):
    for message in messages:
        sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])


def put():
    """Puts three events behind an empty receive, which shows that the consumer keeps up."""
    equal(receive(), [])
    entry = {"Source": "shop", "DetailType": "order", "Detail": json.dumps({"filler": "x" * 6000})}
    ids = [result["EventId"] for result in events.put_events(Entries=[entry] * 3)["Entries"]]
    until("the events are in the queue", lambda: counts() == (3, 0))
    return ids


def crash(program=cluster.BUSBAR):
    node.kill()
    node.program = program
    node.start()
    return node.client("events", A), node.client("sqs", A)


# An encrypted node shares the ciphertext of events once it has seen a consumer that keeps up.
put()
delete(receive())
ids = put()
deleted, held = receive(2)
delete([deleted])
events, sqs = crash()
equal(counts(), (1, 1))
sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=held["ReceiptHandle"], VisibilityTimeout=0)
again, fresh = receive(1) + receive(1)
equal((again["MessageId"], again["Body"]), (held["MessageId"], held["Body"]))
equal(again["Attributes"], {**held["Attributes"], "ApproximateReceiveCount": "2"})
equal((json.loads(fresh["Body"])["id"], fresh["Attributes"]["ApproximateReceiveCount"]), (ids[2], "1"))
delete([again, fresh])

# Without a consumer that keeps up, the events become rows at once.
for purges in (False, True):
    name = f"idle-{purges}"
    jobs, url = url, harness.make_queue(sqs, A, name, VisibilityTimeout="3600")
    cluster.route(events, A, "default", "idle", queue_arn(A, name), '{"source":["idle"]}')
    harness.put(events, *(harness.entry(number, source="idle") for number in range(10)))
    until("the events are in the queue", lambda: counts() == (10, 0))
    messages = receive()
    if purges:
        sqs.purge_queue(QueueUrl=url)
    else:
        sqs.delete_message_batch(QueueUrl=url, Entries=[{"Id": m["MessageId"], "ReceiptHandle": m["ReceiptHandle"]} for m in messages])
    events, sqs = crash()
    # Repeated deliveries would come before this one.
    [last] = harness.put(events, harness.entry(10, source="idle"))
    equal(json.loads(harness.receive(sqs, url)["Body"])["id"], last, "the first message after the crash")
    equal(counts(), (0, 0))
    url = jobs

if len(sys.argv) > 1 and not is_encrypted:
    ids = put()
    events, sqs = crash(sys.argv[1])
    until("the earlier release has the events", lambda: counts()[0] >= 3)
    found = receive()
    check(set(ids) <= {json.loads(message["Body"])["id"] for message in found}, "an event is lost")
    delete(found[1:])
    node.stop()
    node.program = cluster.BUSBAR
    sqs = node.start().client("sqs", A)
    equal(counts(), (0, 1))
node.stop()
