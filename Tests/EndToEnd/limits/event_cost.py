"""Counts what an event costs an encrypted node from PutEvents to its deletion, and compares that with a budget.

Timers and background threads only add work, so the cheapest of several round trips gives counts that the machine's load does not change.
"""

import json
import random
import re
import struct
import subprocess
from pathlib import Path

from root_key_scene import ACCOUNT, WORK

# isort: split

import cluster
import harness

# For the debug build of deploy/test, with about a tenth to spare. Lower a budget when a change saves more than that.
BUDGETS = {"allocations": 645, "allocated bytes": 41_000, "written bytes": 1_920}
BATCH = 10

library, counts = WORK / "allocations.so", WORK / "counts"
subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-Wall", "-Werror", "-o", library, Path(__file__).parents[1] / "lib/allocations.c"], check=True)
counts.write_bytes(bytes(16))
node = cluster.Node("west", "west-1", [ACCOUNT], extra={"ioThreads": 0})
with harness.variables(LD_PRELOAD=str(library), ALLOCATION_COUNTS=str(counts)):
    node.start()
events, sqs = node.client("events", ACCOUNT), node.client("sqs", ACCOUNT)
url = sqs.create_queue(QueueName="orders")["QueueUrl"]
events.put_rule(Name="orders", EventPattern='{"detail": {"kind": ["order"]}}')
events.put_targets(Rule="orders", Targets=[{"Id": "queue", "Arn": harness.queue_arn(ACCOUNT, "orders")}])
generator = random.Random(1)


def totals():
    written = re.search(r"wchar: (\d+)", Path(f"/proc/{node.process.pid}/io").read_text())[1]
    return (*struct.unpack("QQ", counts.read_bytes()), int(written))


def round_trip():
    details = [json.dumps({"kind": "order", "note": generator.randbytes(480).hex()}, separators=(",", ":")) for _ in range(BATCH)]
    harness.put(events, *({"Source": "shop", "DetailType": "order", "Detail": detail} for detail in details))
    messages = sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=BATCH, WaitTimeSeconds=20)["Messages"]
    entries = [{"Id": str(index), "ReceiptHandle": message["ReceiptHandle"]} for index, message in enumerate(messages)]
    harness.equal(len(sqs.delete_message_batch(QueueUrl=url, Entries=entries)["Successful"]), BATCH)


samples = []
for _ in range(40):
    before = totals()
    round_trip()
    samples.append([(end - start) // BATCH for start, end in zip(before, totals(), strict=True)])
node.kill()
costs = dict(zip(BUDGETS, map(min, zip(*samples, strict=True)), strict=True))
print(costs)
harness.check(all(0 < costs[name] <= budget for name, budget in BUDGETS.items()), "an event costs", costs, "but may cost", BUDGETS)
