"""Opens a store that an earlier version wrote, and compares its contents: `open_store.py format-1`.

`make_store.py` made the store and the list of its contents in `stores`.
"""

import json
import os
import subprocess
import sys
import tarfile

import clock
import cluster
import harness
import store_contents as contents
from harness import check, equal, part, until
from store_contents import BOOKS, GONE, MUTE, SENDER, SHOP, figure

HERE = os.path.dirname(os.path.abspath(__file__))
STORE = os.path.join(HERE, "fixtures", sys.argv[1])


def unpack():
    """Unpacks the data directories of the nodes, and makes certificates that are valid at the time of the clock."""
    with tarfile.open(STORE + ".tar.xz") as archive:
        archive.extractall(os.path.join(harness.WORK, "kept"))
    for name in ("home", "sender"):
        os.makedirs(os.path.join(harness.WORK, name + "-1"))
        os.rename(os.path.join(harness.WORK, "kept", name), os.path.join(harness.WORK, name + "-1/data"))
    nodes = [f"home/home-1={SHOP},{BOOKS}", f"sender/sender-1={SENDER}", f"far/far-1={GONE},{MUTE}"]
    make = os.path.join(HERE, "../../../certs/make-cluster-certs")
    subprocess.run([make, cluster.CERTS, *nodes], check=True, stdout=subprocess.DEVNULL)


def make_far():
    """Prepares the cell that the waiting events are for, and stops it until they are to arrive."""
    far = cluster.Node("far", "far-1", [GONE, MUTE], gossip={}).start()
    for account in far.accounts:
        events, sqs = far.client("events", account), far.client("sqs", account)
        for name in ("in", "other"):
            events.create_event_bus(Name=name)
            for source in (SHOP, BOOKS):
                events.put_permission(EventBusName=name, StatementId=source, Action="events:PutEvents", Principal=source)
            harness.make_queue(sqs, account, name)
            cluster.route(events, account, name, "all", harness.queue_arn(account, name), '{"version":["0"]}')
    far.stop()
    return far


def same(found, expected):
    """Compares two dictionaries, and reports the first member that differs."""
    equal(sorted(found), sorted(expected))
    for key, value in expected.items():
        equal(found[key], value, key)


def without_counts(catalog):
    """A catalog without the numbers of messages in queues."""
    return {
        key: {k: v for k, v in value.items() if not k.startswith("ApproximateNumber")} if isinstance(value, dict) else value
        for key, value in catalog.items()
    }


def receive_all(node, expected):
    """Compares every visible message. This receives them, so the expected receive counts rise by one."""
    found = contents.messages(node)
    equal(sorted(found), sorted(expected))
    for key, message in expected.items():
        message["ApproximateReceiveCount"] = str(int(message["ApproximateReceiveCount"]) + 1)
        equal({name: found[key].get(name) for name in message}, message, key)


def arrivals(far):
    """The events that the far cell has received."""
    found = []
    for account in far.accounts:
        sqs = far.client("sqs", account)
        urls = contents.queue_urls(sqs)
        harness.expect_nothing(sqs, urls["other"], wait=0)
        query = {"QueueUrl": urls["in"], "MaxNumberOfMessages": 10, "MessageSystemAttributeNames": ["AWSTraceHeader"]}
        while messages := sqs.receive_message(**query).get("Messages"):
            equal({message["Attributes"]["AWSTraceHeader"] for message in messages}, {contents.TRACE})
            found += [contents.short(message["Body"]) for message in messages]
    return found


def take_letters(home, noted):
    """The retries of the changed and of the removed target become letters. Compares and deletes them, and notes what is left."""
    events = [event for event in noted["events"] if '"to":["changed"]' in event or '"to":["removed"]' in event]
    noted["events"] = [event for event in noted["events"] if event not in events]
    noted["waiting"][f'busbar_deliveries_waiting{{account="{SHOP}",region="{harness.REGION}",bus="orders"}}'] -= len(events)
    until("the other deliveries wait", lambda: contents.waiting(home) == noted["waiting"])
    sqs = home.client("sqs", SHOP)
    url, letters = contents.queue_urls(sqs)["letters"], []
    count = {"QueueUrl": url, "AttributeNames": ["ApproximateNumberOfMessages"]}
    until("the letters have joined the kept one", lambda: [*sqs.get_queue_attributes(**count)["Attributes"].values()] == ["3"])
    for message in sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, VisibilityTimeout=0)["Messages"]:
        if kept := noted["messages"].get(f"{SHOP} letters {message['MessageId']}"):
            kept["ApproximateReceiveCount"] = str(int(kept["ApproximateReceiveCount"]) + 1)
        else:
            letters.append(message["Body"])
            sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
    equal(sorted(letters), events)


def main():
    clock.prepare()
    with open(STORE + ".json", encoding="utf-8") as file:
        noted = json.load(file)
    clock.set_to(noted["time"] + 1)
    unpack()
    far = make_far()
    home = contents.home(gossip={}).start()

    part("the catalog, the messages and the number of waiting events")
    take_letters(home, noted)
    same(contents.catalog(home), noted["catalog"])
    receive_all(home, noted["messages"])
    sqs = home.client("sqs", SHOP)
    message, handle = noted["handle"]
    sqs.delete_message(QueueUrl=contents.queue_urls(sqs)["flying"], ReceiptHandle=handle)
    del noted["invisible"][message]

    part("waiting events arrive unchanged and once when their cell starts")
    far.gossip["seeds"] = [home.peer_address]
    far.start()
    until("nothing waits", lambda: not contents.waiting(home))
    equal(sorted(arrivals(far)), noted["events"])

    part("events that another cell sends again are recognised as duplicates")
    sender = contents.sender(cells=[home.as_cell]).start()
    until("nothing waits in the other cell", lambda: not contents.waiting(sender))
    equal(home.metrics()['busbar_peer_verdicts_given_total{verdict="duplicate"}'], 6)

    part("another start 13 hours later, when every message is visible")
    for node in (far, sender, home):
        node.stop()
    clock.set_to(noted["time"] + 13 * 3600)
    home.start()
    equal(contents.waiting(home), {}, "waiting deliveries")
    same(without_counts(contents.catalog(home)), without_counts(noted["catalog"]))
    receive_all(home, noted["messages"] | noted["invisible"])


main()
