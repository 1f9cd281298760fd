"""A member without access to the bucket, a transition to Glacier, and MinIO with Object Lock."""

import os
import pathlib
import subprocess
from typing import Any

from by_hand import ACCOUNT, CELL

# isort: split

import buckets
import cell_members
import cluster
import defaults
import harness
from harness import check, equal, part, until


def busbar(status: int, *arguments: str) -> str:
    result = subprocess.run([cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=120, check=False)
    equal(result.returncode, status, f"{arguments}: {result.stdout}{result.stderr}")
    return result.stdout + result.stderr


def without_access(node: cluster.Node) -> list[str]:
    return [finding["subject"] for finding in node.get("/doctor")["findings"] if finding["check"] == "offsiteAccess"]


def machine(folder: str, bucket: Any) -> cluster.Node:
    node = cluster.Node(CELL, cell.members[0].name, [ACCOUNT], extra={"offsite": bucket.section(intervalSeconds=1)})
    node.directory = os.path.join(harness.WORK, folder)
    os.mkdir(node.directory)
    return node


def start(node: cluster.Node) -> Any:
    node.start()
    until("this process has uploaded a checkpoint", lambda: node.metrics().get("busbar_offsite_checkpoints_total"), 120)
    return node.service("sqs")


part("a standby with a wrong secret is named before it has to lead")
fake, cell = buckets.Fake(page_size=50), cell_members.Cell()
for member in cell.members:
    member.extra["offsite"] = fake.section(intervalSeconds=1)
leader = cell.start().await_active()
leader.service("sqs").create_queue(QueueName="kept")
leader.service("sqs").send_message(QueueUrl="kept", MessageBody="archived")
until("all members have checked", lambda: len({name for kind, name in fake.requests if kind == "DELETE" and "probes/" in name}) >= 3)
equal(without_access(leader), [])
standby, wrong = cell.others(leader)[0], pathlib.Path(harness.WORK, "wrong.secret")
wrong.touch(0o600)
wrong.write_text("another-secret")
standby.stop()
standby.extra["offsite"]["credentials"]["secretFile"] = str(wrong)
standby.start()
until("the status names it", lambda: any(standby.name in text for text in leader.get("/backup/offsite").get("warnings", [])), 60)
equal(without_access(leader), [standby.name])
check("SignatureDoesNotMatch" in busbar(1, "cell", "status", "--admin", leader.admin_url))
check(f"Warning: member {standby.name}" in busbar(0, "backup", "--status", "--admin", leader.admin_url))
standby.stop()
standby.extra["offsite"] = fake.section(intervalSeconds=1)
standby.start()
until("it is fit again", lambda: "warnings" not in leader.get("/backup/offsite"), 60)
check(leader.is_active)

part("a restore names an archived object, and the next leader uploads a backup that restores")
fake.archive(name for name in fake.objects() if "/files/" in name)
heir = machine("heir", fake)
check("is archived" in busbar(1, "restore", fake.url, "--config", heir._write_configuration()))
# The heir has the name of a member, and has taken its place among those that get the admin token.
defaults.present_token_to(cell.members[0])
leader.kill()
leader = cell.await_active()
until("a new checkpoint", lambda: leader.metrics().get("busbar_offsite_checkpoints_total"), 120)
check("Warning: objects of the backup are archived" in busbar(0, "backup", "--status", "--admin", leader.admin_url))
cell.kill()
busbar(0, "restore", fake.url, "--config", config := heir._write_configuration())
busbar(0, "promote", "--config", config)
equal(harness.receive(heir.start().service("sqs"), "kept")["Body"], "archived")
heir.kill()

part("MinIO with a default retention takes the backup")
minio = buckets.MinIO(has_object_lock=True)
first, second = machine("first", minio), machine("second", minio)
sqs = start(first)
sqs.create_queue(QueueName="kept")
sqs.send_message(QueueUrl="kept", MessageBody="locked")
first.stop()
name = next(name for name in minio.objects() if "/checkpoints/" in name)
equal(minio.client.head_object(Bucket=buckets.BUCKET, Key=f"{buckets.PREFIX}/{name}")["ObjectLockMode"], "COMPLIANCE")
busbar(0, "restore", minio.url, "--config", config := second._write_configuration())
busbar(0, "promote", "--config", config)
equal(harness.receive(start(second), "kept")["Body"], "locked")
second.kill()
