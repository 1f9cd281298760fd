"""Opens the encrypted store of a node that was killed with resident messages: one deleted, one in flight and one waiting."""

import json
import pathlib
import random
import time

import store_script  # Before the others, which read the environment.

# isort: split
import clock
import kept_store
from cluster import route
from harness import A, check, equal, make_queue, put, queue_arn, queue_urls, receive
from root_key_scene import secret_file

NAME = "resident-3"
SETTINGS = {
    "encryption": {"rootKey": {"file": secret_file("root.key", bytes(range(32)).hex())}},
    "store": {"journalSegmentMegabytes": 4, "journalLimitMegabytes": 64},
}
DETAIL = {"noise": random.Random(1).randbytes(5_000).hex()}
ENTRY = {"Source": "shop", "DetailType": "order", "Detail": json.dumps(DETAIL)}


def take(sqs, url):
    return sqs.receive_message(QueueUrl=url, AttributeNames=["All"], WaitTimeSeconds=20)["Messages"][0]


def make():
    node = store_script.make_node(**SETTINGS).start()
    sqs, events = node.client("sqs", A), node.client("events", A)
    url = make_queue(sqs, A, "jobs", VisibilityTimeout="3600")
    route(events, A, "default", "jobs", queue_arn(A, "jobs"))
    # The node sees that a consumer keeps up, and begins to share ciphertexts.
    sqs.receive_message(QueueUrl=url)
    put(events, {**ENTRY, "Detail": "{}"})
    sqs.delete_message(QueueUrl=url, ReceiptHandle=receive(sqs, url)["ReceiptHandle"])

    def written():
        return sum(log.stat().st_size for log in pathlib.Path(node.directory, "data/rocksdb").glob("*.log"))

    before = written()
    ids = put(events, ENTRY, ENTRY, ENTRY)
    deleted, held = take(sqs, url), take(sqs, url)
    sqs.delete_message(QueueUrl=url, ReceiptHandle=deleted["ReceiptHandle"])
    node.kill()
    check(0 < written() - before < 5_000, "a body has reached RocksDB: try again")
    del held["Body"]
    kept_store.write(NAME, node.directory, {"time": int(time.time()), "events": ids[1:], "held": held})


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 600)
    node = store_script.open_node(NAME, **SETTINGS)
    sqs, held = node.client("sqs", A), noted["held"]
    url = queue_urls(sqs)["jobs"]
    fresh = take(sqs, url)
    equal(fresh["Attributes"]["ApproximateReceiveCount"], "1")
    equal(sqs.receive_message(QueueUrl=url).get("Messages", []), [])
    sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=held["ReceiptHandle"], VisibilityTimeout=0)
    again = take(sqs, url)
    equal((again["MessageId"], again["Attributes"]["ApproximateReceiveCount"]), (held["MessageId"], "2"))
    bodies = [json.loads(message["Body"]) for message in (again, fresh)]
    equal([(body["id"], body["detail"]) for body in bodies], [(event, DETAIL) for event in noted["events"]])
    node.stop()


store_script.run(make, compare)
