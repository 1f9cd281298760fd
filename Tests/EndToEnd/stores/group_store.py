"""Opens a store with FIFO queues and groups that an earlier version wrote, and receives their messages."""

import time

import store_script  # Before the others, which read the environment.
import clock
import harness
import kept_store
from harness import A, equal, part

NAME = "groups-1"
FIFO = {"FifoQueue": "true", "DeduplicationScope": "messageGroup"}
# Within the five minutes in which a repetition is known, and before the receipts of the store time out.
LATER = 120


def receive(sqs, url, limit=10, timeout=3_600):
    """Bodies and attributes of the next messages."""
    answer = sqs.receive_message(
        QueueUrl=url, MaxNumberOfMessages=limit, VisibilityTimeout=timeout, MessageSystemAttributeNames=["All"]
    )
    names = ("MessageGroupId", "MessageDeduplicationId", "SequenceNumber", "ApproximateReceiveCount")
    return [[m["Body"], *(m["Attributes"].get(name) for name in names)] for m in answer.get("Messages", [])]


def send(sqs, url, body, group):
    members = {"MessageDeduplicationId": body} if url.endswith(".fifo") else {}
    return sqs.send_message(QueueUrl=url, MessageBody=body, MessageGroupId=group, **members)["MessageId"]


def make():
    node = store_script.make_node().start()
    sqs = node.client("sqs", A)
    fifo = sqs.create_queue(QueueName="orders.fifo", Attributes=FIFO)["QueueUrl"]
    fair = sqs.create_queue(QueueName="fair")["QueueUrl"]
    ids = [send(sqs, fifo, f"{group}{number}", group) for number in range(3) for group in "abc"]
    for number in range(30):
        send(sqs, fair, f"noisy{number}", "noisy")
    send(sqs, fair, "quiet", "quiet")
    # The first message of one group is in flight for an hour. That of another one returns after a minute.
    noted = {"time": int(time.time()), "ids": ids, "received": [receive(sqs, fifo, 1), receive(sqs, fifo, 1, 60)]}
    noted["fair"] = receive(sqs, fair, 2)
    node.stop()
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + LATER)
    node = store_script.open_node(NAME)
    sqs = node.client("sqs", A)
    urls = harness.queue_urls(sqs)

    part("a repetition has the id of the first message")
    equal(send(sqs, urls["orders.fifo"], "a0", "a"), noted["ids"][0])

    part("one group is blocked, and the others are in order")
    equal([row[0] for row in noted["received"][0] + noted["received"][1]], ["a0", "b0"])
    rest = receive(sqs, urls["orders.fifo"])
    equal([row[0] for row in rest if row[1] == "b"], ["b0", "b1", "b2"])
    equal([row[0] for row in rest if row[1] == "c"], ["c0", "c1", "c2"])
    equal(len(rest), 6)
    equal([row[4] for row in rest if row[0] in ("b0", "b1")], ["2", "1"])

    part("the groups of a standard queue are served in turn")
    equal([row[0] for row in noted["fair"]], ["noisy0", "quiet"])
    send(sqs, urls["fair"], "new", "new")
    equal([row[0] for row in receive(sqs, urls["fair"], 2)], ["noisy1", "new"])
    node.stop()


store_script.run(make, compare)
