"""Opens the data of a cell's last member that an earlier version wrote, and compares what the API answers.

    BUSBAR_BINARY=PROGRAM PYTHONPATH=../lib python3 cell_store.py make

makes the data with the `busbar` program PROGRAM: `stores/fixtures/referring-1.tar.xz`, the data directory of the member, with the cell's log,
and `stores/fixtures/referring-1.json`, the expected answers. It does not replace data that exist. `cell-1` is older, and has no message;
`packed-1` has no event.

The other members are removed before the last one is killed, so it can be opened as a lone node, without the addresses in its log.
"""

import base64
import json
import os
import random
import sys

from by_hand import ACCOUNT
import clock
import cluster
import kept_store
from cell_members import Cell
from harness import bus_arn, buses, check, entry, equal, make_queue, page, part, put, queue_arn, until

NAMES = ["cell-1", "packed-1", "referring-1"]
# So long that it is compressed in the log.
MESSAGE = "Größe: 日本. " * 2_000
# Cannot be compressed by much.
EVENT = base64.b85encode(random.Random(1).randbytes(8_000)).decode()

# A kept store could not be opened again with a random key.
cluster.Node.has_root_key = False


def answers(member):
    """What the API says about buses, rules and targets."""
    found = {}
    buses(member.service("events"), ACCOUNT, found)
    return found


def create(member, name):
    """A bus with a rule that sends to the default bus."""
    events = member.service("events")
    events.create_event_bus(Name=name, Description="Größe: 日本")
    events.put_rule(EventBusName=name, Name="all", EventPattern='{"source":["shop.süd"]}')
    targets = [{"Id": "default", "Arn": bus_arn(ACCOUNT, "default")}]
    equal(events.put_targets(EventBusName=name, Rule="all", Targets=targets)["FailedEntryCount"], 0)


def url(member, name="kept"):
    return f"{member.api_url}/{ACCOUNT}/{name}"


def log_folder(member):
    return os.path.join(member.directory, "data", "cell", "log")


def log_files(member):
    for name in os.listdir(log_folder(member)):
        with open(os.path.join(log_folder(member), name), "rb") as file:
            yield name, file.read()


def log_bytes(member):
    """The end of each file is room for more."""
    return sum(len(data.rstrip(b"\0")) for _, data in log_files(member))


def put_event(member):
    """Puts an event for a rule with a queue. The log has the event once, and the message refers to it."""
    events, sqs = member.service("events"), member.service("sqs")
    make_queue(sqs, ACCOUNT, "events")
    events.put_rule(Name="events", EventPattern='{"source":["shop"]}')
    events.put_targets(Rule="events", Targets=[{"Id": "queue", "Arn": queue_arn(ACCOUNT, "events")}])
    before = log_bytes(member)
    put(events, entry(1, text=EVENT))
    count = lambda: sqs.get_queue_attributes(
        QueueUrl=url(member, "events"), AttributeNames=["ApproximateNumberOfMessages"]
    )["Attributes"]["ApproximateNumberOfMessages"]
    until("the event is in the queue", lambda: count() == "1", 30)
    grown = log_bytes(member) - before
    check(len(EVENT) / 2 < grown < len(EVENT) * 1.5, f"the log has grown by {grown} bytes")


def make():
    cell = Cell().start()
    member = cell.await_active()
    create(member, "of-three")
    member.service("sqs").create_queue(QueueName="kept")
    member.service("sqs").send_message(QueueUrl=url(member), MessageBody=MESSAGE)
    put_event(member)
    for other in cell.others(member):
        member.run("cell", "remove", other.name)
        other.stop()
    create(member, "of-one")
    noted = {"member": member.name, "answers": answers(member), "message": MESSAGE, "event": EVENT}
    member.kill()
    for name, data in log_files(member):
        check(MESSAGE[:200].encode() not in data, f"{name} has the message as plain text")
    kept_store.write(NAMES[-1], member.directory, noted)


def compare(name):
    noted = kept_store.noted(name)
    member = next(m for m in Cell().members if m.name == noted["member"])
    clock.set_to(kept_store.written_at(name) + 60)
    cluster.issue([member])
    kept_store.unpack(name, member.directory)
    member.is_alone = True
    member.start()
    until(f"{member.name} is ready", lambda: page("/readyz", member.admin_url)[0] == 200, 60)

    part("buses, rules and targets")
    found = answers(member)
    equal(sorted(found), sorted(noted["answers"]))
    for key, value in noted["answers"].items():
        equal(found[key], value, key)
    if "message" in noted:
        part("the message")
        received = member.service("sqs").receive_message(QueueUrl=url(member))["Messages"]
        equal([message["Body"] for message in received], [noted["message"]])
    if "event" in noted:
        part("the event")
        received = member.service("sqs").receive_message(QueueUrl=url(member, "events"))["Messages"]
        equal([json.loads(message["Body"])["detail"]["text"] for message in received], [noted["event"]])
    member.stop()
    member.wipe()


if sys.argv[1:] == ["make"]:
    make()
elif sys.argv[1:]:
    sys.exit(__doc__)
else:
    clock.prepare()
    for kept in NAMES:
        compare(kept)
