"""No leader of a cell that was restored from a directory writes to the bucket, until one of them is promoted."""

import os
import subprocess

from by_hand import ACCOUNT

# isort: split

import buckets
import cell_members
import cluster
import harness
from harness import check, equal, part, until

BACKUP = os.path.join(harness.WORK, "backup")


def busbar(*arguments):
    result = subprocess.run([cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=120, check=False)
    return result.stdout + result.stderr


def await_status(member, text):
    until(f"the status says {text}", lambda: text in busbar("backup", "--status", "--admin", member.admin_url), 90)


def set_aside(members, suffix):
    for member in members:
        data = os.path.join(member.directory, "data")
        os.rename(data, data + suffix)


def checkpoints():
    return {name for name in bucket.objects() if "/checkpoints/" in name}


part("a cell with a continuous backup is restored from a directory")
bucket, cell = buckets.Fake(), cell_members.Cell()
for member in cell.members:
    member.extra["offsite"] = bucket.section(intervalSeconds=1)
leader = cell.start().await_active()
leader.service("sqs").create_queue(QueueName="kept")
await_status(leader, ": current\n")
leader.run("backup", BACKUP)
cell.kill()
set_aside(cell.members, ".original")
before, first = checkpoints(), cell.members[0]
printed = busbar("restore", BACKUP, "--data", os.path.join(first.directory, "data"))
check("`busbar promote --config FILE`" in printed, printed)
leader = cell.start().await_active()
cell.await_whole()
await_status(leader, "run `busbar promote`")

part("the next leader writes nothing either")
leader.kill()
leader = cell.await_active(among=cell.others(leader))
await_status(leader, "run `busbar promote`")
leader.service("sqs").send_message(QueueUrl=f"{leader.api_url}/{ACCOUNT}/kept", MessageBody="only in the log")
equal(checkpoints(), before)

part("that leader is promoted with its log, and the others join it")
cell.kill()
printed = busbar("promote", "--config", leader._write_configuration())
check("to incarnation " in printed and "`busbar restore --empty` on any other one" in printed, printed)
set_aside(cell.others(leader), ".held")
leader = cell.start().await_active()
cell.await_whole()
await_status(leader, ": current\n")
equal(harness.receive(leader.service("sqs"), f"{leader.api_url}/{ACCOUNT}/kept")["Body"], "only in the log")
cell.kill()
