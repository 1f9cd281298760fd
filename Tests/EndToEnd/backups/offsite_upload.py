"""A cell uploads through an outage and a failover during an upload. Its restored copy has everything up to the reported point."""

import datetime
import json
import os
import subprocess
import threading
from typing import Any

from by_hand import ACCOUNT, CELL

# isort: split

import buckets
import cell_members
import cluster
import harness
from harness import check, equal, part, until


def busbar(status: int, *arguments: str) -> str:
    result = subprocess.run([cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=120, check=False)
    equal(result.returncode, status, f"{arguments}: {result.stdout}{result.stderr}")
    return result.stdout + result.stderr


def offsite(node: cluster.Node) -> Any:
    try:
        return node.get("/backup/offsite")
    except OSError:
        return {}


def await_uploaded(node: cluster.Node, sqs: Any) -> Any:
    """Waits for a recovery point after all that was acknowledged so far."""
    now = datetime.datetime.now(datetime.UTC)

    def find() -> Any:
        # Without a change, the recovery point advances only once a minute.
        sqs.tag_queue(QueueUrl="kept", Tags={"at": str(datetime.datetime.now(datetime.UTC))})
        view = offsite(node)
        return view if view.get("state") == "current" and datetime.datetime.fromisoformat(view["recoveryPoint"]) > now else None

    return until("the recovery point has advanced", find, 120)


def findings(node: cluster.Node) -> list[str]:
    return [finding["problem"] for finding in node.get("/doctor")["findings"] if finding["check"] == "offsite"]


part("the leader uploads, and every member has the status")
bucket, cell = buckets.Fake(page_size=10), cell_members.Cell()
for member in cell.members:
    member.extra["offsite"] = bucket.section(intervalSeconds=1)
leader = cell.start().await_active()
sqs = leader.service("sqs")
sqs.create_queue(QueueName="kept")
sqs.send_message(QueueUrl="kept", MessageBody="first")
checkpoint = await_uploaded(leader, sqs)["checkpoint"]
printed = busbar(0, "backup", "--status", "--admin", cell.others(leader)[0].admin_url)
check(f"{bucket.url}: current\nRecovery point: " in printed, printed)
check("either a directory or --status" in busbar(64, "backup", "--status", "/nowhere"))
equal([leader.metrics()[f"busbar_offsite_{name}"] for name in ("restorable", "failing", "gaps_total")], [1, 0, 0])
equal(findings(leader), [])

part("the cell serves while the bucket refuses")
bucket.faults = lambda _operation, _name: "deny"
sqs.send_message(QueueUrl="kept", MessageBody="during the outage")
until("the doctor names the failure", lambda: any("upload of changes fails" in problem for problem in findings(leader)), 60)
equal(json.loads(busbar(1, "backup", "--status", "--json", "--admin", leader.admin_url).splitlines()[0])["state"], "failing")
equal(leader.metrics()["busbar_offsite_failing"], 1)

part("the leader is killed during an upload, which arrives after those of the next leader")
is_held, may_arrive = threading.Event(), threading.Event()


def hold(operation: str, _name: str) -> None:
    if operation == "PUT" and not is_held.is_set():
        is_held.set()
        may_arrive.wait(240)


bucket.faults = hold
check(is_held.wait(60))
sqs.send_message(QueueUrl="kept", MessageBody="during the upload")
leader.kill()
leader = cell.await_active()
sqs = leader.service("sqs")
sqs.send_message(QueueUrl="kept", MessageBody="after the failover")
view = await_uploaded(leader, sqs)
may_arrive.set()
equal((view["checkpoint"], view["gaps"]), (checkpoint, 0))
cell.kill()

part("a single node continues with the copy, and uploads its last change when it stops")
heir = cluster.Node(CELL, cell.members[0].name, [ACCOUNT], extra={"offsite": bucket.section(intervalSeconds=300)})


def restore(folder: str) -> Any:
    heir.directory = os.path.join(harness.WORK, folder)
    os.mkdir(heir.directory)
    busbar(0, "restore", bucket.url, "--config", config := heir._write_configuration())
    busbar(0, "promote", "--config", config)
    return heir.start().client("sqs", ACCOUNT)


sqs = restore("heir")
until("the new incarnation has a checkpoint", lambda: offsite(heir).get("state") == "current", 120)
sqs.send_message(QueueUrl="kept", MessageBody="before the stop")
heir.stop()
messages = restore("second-heir").receive_message(QueueUrl="kept", MaxNumberOfMessages=10, WaitTimeSeconds=10)["Messages"]
equal({message["Body"] for message in messages}, {"first", "during the outage", "during the upload", "after the failover", "before the stop"})
heir.kill()
