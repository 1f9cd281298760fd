"""A copy of a running cell is restored and promoted. The original stops, also a member that was down, and its events are exported."""

import datetime
import json
import os
import pathlib
import re
import signal
import subprocess
from typing import Any

from by_hand import ACCOUNT, CELL

# isort: split
import cell_members
import cluster
import harness
from harness import bus_arn, check, entry, equal, fails, part, put, queue_arn, until

BOOKS = "444455556666"
BUCKET, UNSENT = os.path.join(harness.WORK, "bucket"), os.path.join(harness.WORK, "unsent.jsonl")
URL = f"file://{BUCKET}"


def busbar(status: int, node: cluster.Node, *arguments: str) -> str:
    """Runs a command with a node's configuration. It must end with the status; returns what it printed."""
    command = [cluster.BUSBAR, *arguments, "--config", node._write_configuration()]
    result = subprocess.run(command, check=False, capture_output=True, text=True, timeout=120)
    equal(result.returncode, status, f"{arguments}: {result.stdout}{result.stderr}")
    return result.stdout + result.stderr


def is_superseded(member: cell_members.Member) -> bool:
    try:
        return bool(harness.page("/readyz", member.admin_url) == (503, "superseded\n"))
    except OSError:
        return False


def export(member: cell_members.Member, *arguments: str) -> list[Any]:
    busbar(0, member, "export", UNSENT, *arguments)
    equal(os.stat(UNSENT).st_mode & 0o777, 0o600)
    check("cannot be created" in busbar(1, member, "export", UNSENT))
    with open(UNSENT, encoding="utf-8") as file:
        lines = [json.loads(line) for line in file]
    os.remove(UNSENT)
    return lines


def last_term(member: cell_members.Member) -> int:
    """From the warning of an export."""
    printed = busbar(0, member, "export", f"{UNSENT}.{member.name}")
    warning = re.search(r"warning: the file may lack .* Its log ends in term (\d+) at entry \d+\.", printed)
    assert warning, printed
    return int(warning[1])


part("a cell that keeps orders, and forwards them to a cell that is down")
os.mkdir(BUCKET)
pathlib.Path(BUCKET, ".busbar-bucket").touch()
cell = cell_members.Cell()
heir = cluster.Node(CELL, cell.members[0].name, [ACCOUNT])
heir.directory = os.path.join(harness.WORK, "heir")
os.mkdir(heir.directory)
for node in [heir, *cell.members]:
    node.cells = [cluster.Node("books", "books-1", [BOOKS]).as_cell]
    node.extra["offsite"] = {"url": URL, "intervalSeconds": 1}
leader = cell.start().await_active()
events, sqs = leader.service("events"), leader.service("sqs")
key = leader.service("kms").create_key()["KeyMetadata"]["Arn"]
harness.make_queue(sqs, ACCOUNT, "kept")
sqs.create_queue(QueueName="own.fifo", Attributes={"FifoQueue": "true", "KmsMasterKeyId": key})
cluster.route(events, ACCOUNT, "default", "keep", queue_arn(ACCOUNT, "kept"), '{"source":["early"]}')
cluster.route(events, ACCOUNT, "default", "forward", bus_arn(BOOKS, "default"), '{"source":["early","shop"]}')
put(events, entry(1, source="early"))
FIRST = datetime.datetime.now(datetime.UTC)


def has_first_event() -> bool:
    # The recovery point of an idle cell stands still.
    sqs.tag_queue(QueueUrl="kept", Tags={"at": str(datetime.datetime.now(datetime.UTC))})
    command = [cluster.BUSBAR, "backup", "--status", "--json", "--admin", leader.admin_url]
    point = json.loads(subprocess.run(command, check=False, capture_output=True, timeout=60).stdout).get("recoveryPoint")
    return bool(point) and datetime.datetime.fromisoformat(point) > FIRST


part("a trial restore does not serve, and does not disturb the original")
check("run `busbar restore URL`" in busbar(1, heir, "promote"))
until("the bucket has the first event", has_first_event, 120)
busbar(0, heir, "restore", URL)
check("is not promoted" in busbar(1, heir, "serve"))
check("is not promoted" in busbar(1, heir, "export", UNSENT))
check("does not know that its cell is superseded" in busbar(1, leader, "export", UNSENT))
put(events, entry(2), entry(3, text="\u00e9" * 100_000))
MESSAGE = {
    "MessageBody": "late", "MessageGroupId": "g", "MessageDeduplicationId": "d",
    "MessageAttributes": {"colour": {"DataType": "String", "StringValue": "red"}},
}
sqs.send_message(QueueUrl="own.fifo", **MESSAGE)

part("after the promotion, every member refuses")
# No member may learn of the promotion before the leader is dead.
others = cell.others(leader)
for member in (leader, *others):
    member.signal(signal.SIGSTOP)
# A copy that catches up would leave nothing to export.
found = re.search(r"recovery point is (\S+)\.", busbar(0, heir, "promote", "--as-is"))
assert found
# A new leader looks at the bucket at once. The former one has no quorum when it returns, so only the others can tell it.
leader.kill()
for member in others:
    member.signal(signal.SIGCONT)
check("is promoted already, to incarnation " in busbar(0, heir, "promote"))
heir.start()
until("the running members are superseded", lambda: all(map(is_superseded, others)), 120)
others[0].kill()
others[0].launch()
leader.launch()
for member in cell.members:
    until(f"{member.name} is superseded", lambda member=member: is_superseded(member), 60)
    fails("ServiceUnavailable", "replaced by a promoted copy", member.service("events", harness._once).put_events, Entries=[entry(4)])
fails("ServiceUnavailable", "epoch ", leader.service("sqs", harness._once).receive_message, QueueUrl="kept")
equal(leader.metrics()["busbar_superseded"], 1)
check("has superseded this cell" in busbar(1, leader, "doctor"))
check("has superseded this cell" in busbar(1, leader, "promote"))

part("what the original accepted after the recovery point is put again")
everything = export(leader)
equal([line["operation"] for line in everything], ["put-events"] * 3 + ["send-message"] * 2)
equal(everything[1]["targets"], [bus_arn(BOOKS, "default")])
equal(export(leader, "--since", "2999-01-01T00:00:00Z"), [])
# The successor has learned from the bucket as a leader. It warns too, because it cannot tell that none has led after it.
check(max(map(last_term, others)) > last_term(leader), "the warnings do not point to the successor")
events, sqs = heir.client("events", ACCOUNT), heir.client("sqs", ACCOUNT)
cluster.route(events, ACCOUNT, "default", "late", queue_arn(ACCOUNT, "kept"))
for line in export(leader, "--since", found[1]):
    getattr(heir.client(line["service"], ACCOUNT), line["operation"].replace("-", "_"))(**line["input"])
details: dict[int, Any] = {}
while len(details) < 3:
    detail = json.loads(harness.receive(sqs, "kept")["Body"])["detail"]
    details[detail.pop("number")] = detail
equal(details, {1: {}, 2: {}, 3: {"text": "\u00e9" * 100_000}})
message = harness.receive(sqs, "own.fifo")
equal((message["Body"], message["MessageAttributes"]), (MESSAGE["MessageBody"], MESSAGE["MessageAttributes"]))
for node in (heir, leader):
    node.stop()
