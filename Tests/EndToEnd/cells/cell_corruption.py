"""A cell loses nothing when the store of a member is corrupt.

BUSBAR_FAULTS is the number of random faults (56 are all of them), and BUSBAR_SEED chooses them.
"""

import contextlib
import itertools
import os
import random
import shutil
import urllib.error
import urllib.request
from pathlib import Path

from botocore.exceptions import BotoCoreError, ClientError
from by_hand import ACCOUNT  # First, because it prepares what the others read.
from cell_members import Cell
from cell_messages import await_standbys
from corrupt_files import busbar, corrupt, largest, number_of, send
from harness import (
    check,
    entry,
    equal,
    make_queue,
    page,
    part,
    put,
    queue_arn,
    receive,
    until,
)

COUNT = 30
FILES = ["rocksdb/*.sst", "rocksdb/*.log", "rocksdb/MANIFEST-*", "rocksdb/CURRENT", "journal/*", "sequence", "changes", "format"]
FAULTS = [*itertools.product(("flip", "truncate"), ("start", "middle", "end")), ("remove", "")]


def url(member, name="orders"):
    return f"{member.api_url}/{ACCOUNT}/{name}"


def attempt(action):
    """None while a member restarts."""
    with contextlib.suppress(OSError, BotoCoreError, ClientError):
        return action()
    return None


def expect_all_messages(member):
    sqs, found = member.service("sqs"), set()

    def has_all():
        response = sqs.receive_message(QueueUrl=url(member), MaxNumberOfMessages=10, VisibilityTimeout=2)
        found.update(map(number_of, response.get("Messages", [])))
        return found == set(range(COUNT))

    until("every message is there", lambda: attempt(has_all), 60)


def scrub(member):
    request = urllib.request.Request(f"{member.admin_url}/store/scrub", b"{}", {"Content-Type": "application/json"})
    until(f"{member.name} scrubs", lambda: attempt(lambda: urllib.request.urlopen(request, timeout=60).read()), 60)


def await_intact(member):
    """Waits for a scrub that finds nothing. A member that heals restarts, and is asked again."""

    def is_intact():
        status = member.get("/store")
        if status["lastScrub"] == 0:
            scrub(member)
        return status["lastScrub"] > 0 and not status["corruption"] and "scrubError" not in status

    cell._until(f"{member.name} is intact", lambda: attempt(is_intact), 120)


def await_replaced(member):
    former = Path(member.data, "store.damaged")
    cell._until(f"the store of {member.name} is replaced", former.exists, 120)
    await_intact(member)
    shutil.rmtree(former)


def serves(member):
    return member.is_active and attempt(lambda: page("/readyz", member.admin_url)[0]) == 200


def hand_over(member):
    leader = cell.await_whole()
    cell._until(f"{leader.name} serves", lambda: serves(leader), 60)
    if leader is not member:
        body = f'{{"to": "{member.name}"}}'.encode()
        request = urllib.request.Request(f"{leader.admin_url}/cell/hand-over", body, {"Content-Type": "application/json"})
        urllib.request.urlopen(request, timeout=30).read()


def lead(member):
    hand_over(member)
    cell._until(f"{member.name} serves", lambda: serves(member), 60)


cell = Cell().start()
first = cell.await_active()
second, third = cell.others(first)
for name in ("other", "events", "orders"):
    make_queue(first.service("sqs"), ACCOUNT, name)
events = first.service("events")
events.put_rule(Name="all", EventPattern='{"source":["shop"]}')
events.put_targets(Rule="all", Targets=[{"Id": "queue", "Arn": queue_arn(ACCOUNT, "events")}])
put(events, *map(entry, range(10)))
send(first.service("sqs"), url(first), range(COUNT))

part("a receive finds a corrupt table on the leader")
lead(second)
corrupt(largest(second.data, "rocksdb/*.sst"), position="middle")
expect_all_messages(third)
await_replaced(second)
busbar(1, "belongs to a member of a cell", "store", "repair", "--data", second.data)

part("a member whose journal is gone does not lead with it")
await_standbys(cell.await_whole(), [second])
served = second.said("the member serves as the leader")
found = second.said("the store is corrupt")
corrupt(largest(second.data, "journal/*"), "remove")
try:
    hand_over(second)
except urllib.error.HTTPError as refusal:
    # The member may notice the loss by itself first. The leader then refuses it as its successor.
    check(refusal.code == 409 and second.said("the store is corrupt") > found, refusal.read())
await_replaced(second)
equal(second.said("the member serves as the leader"), served, "takeovers")

seed = int(os.environ.get("BUSBAR_SEED", "1"))
cases = list(itertools.product(FILES, FAULTS))
for pattern, fault in random.Random(seed).sample(cases, int(os.environ.get("BUSBAR_FAULTS", "2"))):
    part(f"{fault} of {pattern}, seed {seed}")
    second.stop()
    corrupt(largest(second.data, pattern), *fault)
    second.start()
    await_intact(second)
    lead(second)
    expect_all_messages(second)

part("without an intact member, the cell goes on with what it can read")
leader = cell.await_whole()
for member in cell.others(leader):
    # A member writes its tables when it stops.
    member.stop()
    member.start()
    await_intact(member)
for member in cell.members:
    corrupt(largest(member.data, "rocksdb/*.sst"), position="middle")
for member in [*cell.others(leader), leader]:
    scrub(member)
    until("the metric tells", lambda member=member: attempt(lambda: member.metrics()["busbar_store_corrupt_files"]), 60)
leader.kill()
leader = cell._until("another member serves", lambda: next(filter(serves, cell.others(leader)), None), 60)
leader.service("sqs").send_message(QueueUrl=url(leader, "other"), MessageBody="hello")
equal(receive(leader.service("sqs"), url(leader, "other"))["Body"], "hello")
check("has a corrupt store" in leader.view()["summary"], leader.view())
