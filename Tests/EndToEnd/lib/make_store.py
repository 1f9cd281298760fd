"""Makes a store that holds one of everything, so that a test can open it with later versions.

    python3 make_store.py PROGRAM

PROGRAM is the `busbar` program that writes the format. The script writes `stores/fixtures/format-N.tar.xz`, which contains the data
directories of two cells, and `stores/fixtures/format-N.json`, which lists their contents. It does not replace a store that exists.
`open_store.py` opens the store and compares the contents.
"""

import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tarfile
import tempfile
import time

if len(sys.argv) != 2:
    sys.exit(__doc__)
HERE = os.path.dirname(os.path.abspath(__file__))
WORK = tempfile.mkdtemp(prefix="busbar-store-")
os.environ.update(
    BUSBAR_BINARY=os.path.abspath(sys.argv[1]), BUSBAR_WORK=WORK, BUSBAR_CERTS=os.path.join(WORK, "certs"),
    AWS_EC2_METADATA_DISABLED="true",
)

# These read the environment.
import store_contents as contents  # noqa: E402
from harness import bus_arn, check, equal, make_queue, part, put, queue_arn, until  # noqa: E402
from store_contents import BOOKS, GONE, MUTE, SENDER, SHOP, figure  # noqa: E402

TAGS = {"Abteilung": "Süd 日本", "leer": ""}
LETTERS = {"DeadLetterConfig": {"Arn": queue_arn(SHOP, "letters")}}


def remote_cell(name, account, accepts):
    """The configuration of a cell without a node, and the socket that reserves its port while it exists.

    The port refuses connections, or it accepts them and never answers.
    """
    listener = socket.socket()
    listener.bind(("127.0.0.1", 0))
    if accepts:
        listener.listen(64)
    address = f"127.0.0.1:{listener.getsockname()[1]}"
    nodes = [{"uri": f"spiffe://busbar.local/cell/{name}/node/{name}-1", "address": address}]
    return {"name": name, "accounts": [account], "nodes": nodes}, listener


def compact(value):
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def put_events(node, account, bus, *details):
    """Puts events with these details; returns the texts that receivers must get."""
    now = int(time.time())
    common = {"Source": "shop.süd", "DetailType": "Bestellung №1", "Resources": ["order/1"], "Time": now}
    texts = [compact({"größe": "日本 🚀", **detail}) for detail in details]
    entries = [{**common, "EventBusName": bus, "TraceHeader": contents.TRACE, "Detail": text} for text in texts]
    events = []
    for event_id, text in zip(put(node.client("events", account), *entries), texts):
        event = {
            "version": "0", "id": event_id, "detail-type": common["DetailType"], "source": common["Source"],
            "account": account, "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(now)), "region": "us-east-1",
            "resources": common["Resources"],
        }
        events.append(contents.short(f'{compact(event)[:-1]},"detail":{text}}}'))
    return events


def make_queues(home):
    part("queues")
    sqs = home.client("sqs", SHOP)
    for name in ("dead", "events", "flying", "later", "letters", "received", "work"):
        make_queue(sqs, SHOP, name)
    home.client("sqs", BOOKS).create_queue(QueueName="closed")
    make_queue(home.client("sqs", BOOKS), BOOKS, "received")
    contents.client(home, "sqs", SHOP, "eu-west-1").create_queue(QueueName="west")
    redrive = json.dumps({"deadLetterTargetArn": queue_arn(SHOP, "dead"), "maxReceiveCount": 1})
    make_queue(sqs, SHOP, "poisoned", RedrivePolicy=redrive, VisibilityTimeout="0")
    make_queue(sqs, SHOP, "unencrypted", SqsManagedSseEnabled="false")
    allowed = {"redrivePermission": "byQueue", "sourceQueueArns": [queue_arn(SHOP, "work")]}
    url = make_queue(
        sqs, SHOP, "all-attributes", DelaySeconds="5", KmsDataKeyReusePeriodSeconds="600",
        MaximumMessageSize="2048", MessageRetentionPeriod="1209600", ReceiveMessageWaitTimeSeconds="3",
        RedriveAllowPolicy=json.dumps(allowed), RedrivePolicy=redrive, VisibilityTimeout="77",
    )
    sqs.tag_queue(QueueUrl=url, Tags=TAGS)


def make_buses(home):
    part("buses, rules and targets with every member")
    shop, books = home.client("events", SHOP), home.client("events", BOOKS)
    tags = [{"Key": key, "Value": value} for key, value in TAGS.items()]
    shop.create_event_bus(
        Name="orders", Description="Bestellungen für 日本", Tags=tags,
        LogConfig={"IncludeDetail": "FULL", "Level": "TRACE"}, **LETTERS,
    )
    for name in ("orders", "through"):
        books.create_event_bus(Name=name)
    for events, bus, principal in ((shop, "orders", SENDER), (books, "orders", SENDER), (books, "through", SHOP)):
        events.put_permission(EventBusName=bus, StatementId="s", Action="events:PutEvents", Principal=principal)
    shop.put_permission(StatementId="s", Action="events:PutEvents", Principal=BOOKS)
    west = contents.client(home, "events", SHOP, "eu-west-1")
    west.create_event_bus(Name="west")
    west.put_rule(Name="west", EventBusName="west", EventPattern='{"region":["eu-west-1"]}')
    shop.put_rule(Name="management", EventPattern='{"source":["x"]}', State="ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS")
    shop.put_rule(
        Name="all-members", EventBusName="orders", State="DISABLED", Description="Größe: 日本", Tags=tags,
        EventPattern='{ "source": [{"prefix": "shop.sü"}],\n "detail": {"größe": [{"exists": true}]} }',
        RoleArn=f"arn:aws:iam::{SHOP}:role/rule",
    )
    transformer = {"InputPathsMap": {"n": "$.detail.number"}, "InputTemplate": '"Größe <n> of <aws.events.rule-name>"'}
    retry = {"MaximumRetryAttempts": 7, "MaximumEventAgeInSeconds": 3600}
    targets = [
        {"Id": "input", "Arn": queue_arn(SHOP, "events"), "Input": '{"größe": "日本"}', "RetryPolicy": retry},
        {"Id": "path", "Arn": queue_arn(SHOP, "events"), "InputPath": "$.detail", **LETTERS},
        {"Id": "transformer", "Arn": queue_arn(SHOP, "events"), "InputTransformer": transformer},
        {"Id": "role", "Arn": bus_arn(BOOKS, "through"), "RoleArn": f"arn:aws:iam::{SHOP}:role/target"},
    ]
    equal(shop.put_targets(Rule="all-members", EventBusName="orders", Targets=targets)["FailedEntryCount"], 0)


def route(node, account, bus, name, target, **more):
    """A rule for the events whose detail names it."""
    events = node.client("events", account)
    events.put_rule(Name=name, EventBusName=bus, EventPattern=json.dumps({"detail": {"to": [name]}}))
    answer = events.put_targets(Rule=name, EventBusName=bus, Targets=[{"Id": "t", "Arn": target, **more}])
    equal(answer["FailedEntryCount"], 0, answer)


def make_routes(home):
    part("rules whose events are delivered, wait, or become dead letters")
    route(home, SHOP, "orders", "events", queue_arn(SHOP, "events"))
    route(home, SHOP, "orders", "closed", queue_arn(BOOKS, "closed"), **LETTERS)
    for name in ("gone", "changed", "removed"):
        route(home, SHOP, "orders", name, bus_arn(GONE, "in"), **LETTERS)
    route(home, SHOP, "orders", "mute", bus_arn(MUTE, "in"))
    route(home, SHOP, "orders", "hop", bus_arn(BOOKS, "through"))
    route(home, BOOKS, "through", "hop", bus_arn(GONE, "in"))
    for account in (SHOP, BOOKS):
        route(home, account, "orders", "received", queue_arn(account, "received"))


def make_sender(home):
    """Another cell, which has events for both accounts and has sent them to one. The kept copy of its store is from before."""
    part("events of another cell, whose delivery ids move to RocksDB")
    sender = contents.sender().start()
    for account in (SHOP, BOOKS):
        route(sender, SENDER, "default", account, bus_arn(account, "orders"))
    put_events(sender, SENDER, "default", *[{"to": [SHOP, BOOKS, "received"], "number": n} for n in range(3)])
    until("they wait", lambda: figure(sender, "busbar_store_parked_deliveries") == 6)
    sender.stop()
    shutil.copytree(os.path.join(sender.directory, "data"), os.path.join(WORK, "kept/sender"))
    sender.cells = [{**home.as_cell, "accounts": [SHOP]}]
    sender.start()
    until("three ids are known", lambda: figure(home, "busbar_duplicate_window_ids") == 3)
    sender.stop()
    until("the ids have moved", lambda: figure(home, "busbar_store_parked_deliveries") == 1)
    return sender


def make_retries(home):
    """Puts events that wait in retry queues, then changes and deletes some of their targets; returns the events."""
    part("events for a cell that cannot be reached")
    put_events(home, SHOP, "orders", {"to": ["events"]}, {"to": ["closed"]})
    waiting = put_events(home, SHOP, "orders", *[{"to": [name]} for name in ("gone", "gone", "changed", "removed", "hop")])
    until("they failed more than once", lambda: figure(home, "busbar_delivery_attempts_failed_total") > 10)
    shop = home.client("events", SHOP)
    route(home, SHOP, "orders", "changed", bus_arn(GONE, "other"))
    shop.remove_targets(Rule="removed", EventBusName="orders", Ids=["t"])
    shop.delete_rule(Name="removed", EventBusName="orders")
    return waiting


def send(sqs, name, body, **options):
    """Sends a message with every member; returns what a receiver must get."""
    attributes = {
        "text": {"DataType": "String", "StringValue": "für 日本"},
        "number": {"DataType": "Number.int", "StringValue": "42"},
        "bytes": {"DataType": "Binary", "BinaryValue": bytes(range(256))},
    }
    answer = sqs.send_message(
        QueueUrl=contents.queue_urls(sqs)[name], MessageBody=body, MessageAttributes=attributes, MessageGroupId="group",
        MessageSystemAttributes={"AWSTraceHeader": {"DataType": "String", "StringValue": contents.TRACE}}, **options,
    )
    message = {
        "Body": body, "MessageAttributes": attributes, "AWSTraceHeader": contents.TRACE, "MessageGroupId": "group",
        "ApproximateReceiveCount": "0",
    }
    return {f"{SHOP} {name} {answer['MessageId']}": contents.plain(message)}


def make_messages(home):
    """Makes messages in every state; returns the invisible ones, and the receipt handle of one of them."""
    part("messages")
    sqs = home.client("sqs", SHOP)
    send(sqs, "work", "received")
    send(sqs, "poisoned", "received too often ☠")
    for _ in range(2):
        contents.messages(home)
    invisible = send(sqs, "flying", "in flight") | send(sqs, "flying", "in flight, too")
    url = contents.queue_urls(sqs)["flying"]
    flying = sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, VisibilityTimeout=43_200)["Messages"]
    for message in invisible.values():
        message["ApproximateReceiveCount"] = "1"
    handle = f"{SHOP} flying {flying[0]['MessageId']}", flying[0]["ReceiptHandle"]
    return invisible | send(sqs, "later", "delayed", DelaySeconds=900), handle


def pack(home, noted):
    """Writes the archive and the list of its contents."""
    shutil.copytree(os.path.join(home.directory, "data"), os.path.join(WORK, "kept/home"))
    rows = b"".join(path.read_bytes() for path in pathlib.Path(WORK, "kept/home/rocksdb").iterdir())
    check(b"x" * 1_000 in rows, "no event has moved from the full journal to RocksDB: try again")
    with open(os.path.join(WORK, "kept/home/format"), encoding="utf-8") as file:
        name = "format-" + file.read().split()[-1]
    stores = os.path.join(HERE, "../stores/fixtures")
    os.makedirs(stores, exist_ok=True)

    def entry(info):
        # RocksDB never reads its text log again.
        info.uid, info.gid, info.uname, info.gname = 0, 0, "", ""
        return None if "/rocksdb/LOG" in info.name else info

    with tarfile.open(os.path.join(stores, name + ".tar.xz"), "x:xz", preset=9) as archive:
        for cell in ("home", "sender"):
            archive.add(os.path.join(WORK, "kept", cell), arcname=cell, filter=entry)
    with open(os.path.join(stores, name + ".json"), "w", encoding="utf-8") as file:
        json.dump(noted, file, ensure_ascii=False, indent=1, sort_keys=True)
        file.write("\n")
    print(f"made {os.path.join(stores, name)}.tar.xz and .json")


def main():
    nodes = [f"home/home-1={SHOP},{BOOKS}", f"sender/sender-1={SENDER}"]
    subprocess.run([os.path.join(HERE, "../../../certs/make-cluster-certs"), os.environ["BUSBAR_CERTS"], *nodes], check=True)
    (gone, _closed), (mute, _silent) = remote_cell("gone", GONE, False), remote_cell("mute", MUTE, True)
    home = contents.home(cells=[gone, mute]).start()
    make_queues(home)
    make_buses(home)
    make_routes(home)
    sender = make_sender(home)
    waiting = make_retries(home)
    invisible, handle = make_messages(home)

    part("a restart, which writes RocksDB's tables")
    home.stop()
    home.start()

    part("more events of the other cell, whose delivery ids are only in the journal")
    sender.cells = [home.as_cell]
    sender.start()
    until("all ids are known", lambda: figure(home, "busbar_duplicate_window_ids") == 6)

    part("events for a cell that does not answer fill the journal")
    for _ in range(3):
        waiting += put_events(home, SHOP, "orders", *[{"to": ["mute"], "filler": "x" * 200_000}] * 4)
    waiting += put_events(home, SHOP, "orders", {"to": ["mute"]})
    messages = contents.messages(home)
    messages |= send(home.client("sqs", SHOP), "work", "never received")
    noted = {
        "messages": messages, "invisible": invisible, "handle": handle, "events": sorted(waiting),
        "waiting": contents.waiting(home), "catalog": contents.catalog(home),
    }
    check(figure(home, "busbar_store_unresolved_deliveries") > 13, "the ids have left the journal already: try again")
    home.kill()
    sender.kill()
    noted["time"] = int(time.time())
    pack(home, noted)


try:
    main()
finally:
    shutil.rmtree(WORK, ignore_errors=True)
