"""A stale copy, whose kit is from before a rotation of the root key, is promoted."""

import os
import pathlib
import subprocess

import cluster
import defaults
import harness
from harness import check, equal, fails, part, until

ACCOUNT = "111122223333"
BUCKET = pathlib.Path(harness.WORK, "bucket")
URL = f"file://{BUCKET}"


def busbar(status: int, *arguments: str) -> str:
    result = subprocess.run([cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=120, check=False)
    equal(result.returncode, status, f"{arguments}: {result.stdout}{result.stderr}")
    return result.stdout + result.stderr


def machine(folder: str) -> cluster.Node:
    node = cluster.Node("hub", "hub-1", [ACCOUNT], extra={"offsite": {"url": URL, "intervalSeconds": 1}})
    node.directory = os.path.join(harness.WORK, folder)
    os.mkdir(node.directory)
    return node


def await_checkpoint(node: cluster.Node) -> None:
    """After a restart, the status is current by the former process's checkpoint."""
    until("this process has uploaded a checkpoint", lambda: node.metrics().get("busbar_offsite_checkpoints_total"), 120)


part("after a restore, the original rotates its root key, deletes a user and takes a message")
BUCKET.mkdir()
(BUCKET / ".busbar-bucket").touch()
original, stale, last = machine("original"), machine("stale"), machine("last")
original.start()
sqs, iam = original.client("sqs", ACCOUNT), original.client("iam", ACCOUNT)
sqs.create_queue(QueueName="kept")
iam.create_user(UserName="ada")
original.stop()
ROTATED = defaults.encryption("next") | {"previousRootKeys": [defaults.encryption("hub")["rootKey"]]}
original.extra["encryption"] = ROTATED
await_checkpoint(original.start())
busbar(0, "restore", URL, "--config", stale._write_configuration())
busbar(0, "encryption", "rotate", "--admin", original.admin_url)
until("the bucket has the new key", lambda: len(list(BUCKET.glob("keys/*"))) == 2, 120)
original.client("iam", ACCOUNT).delete_user(UserName="ada")
original.client("sqs", ACCOUNT).send_message(QueueUrl="kept", MessageBody="late")
original.stop()

part("damage stops the promotion, and names the way out")
newest = max(BUCKET.glob("*/changes/*"), key=lambda path: path.stat().st_mtime_ns)
content = newest.read_bytes()
newest.write_bytes(content[:-1])
printed = busbar(1, "promote", "--config", stale._write_configuration())
check("is truncated" in printed and "--as-is" in printed, printed)
newest.write_bytes(content)

part("the promotion catches up, and warns of the retired root key")
printed = busbar(0, "promote", "--config", stale._write_configuration())
check("retired root key" in printed and "encryption rotate" in printed and "later changes" not in printed, printed)
equal(harness.receive(stale.start().client("sqs", ACCOUNT), "kept")["Body"], "late")
fails("NoSuchEntity", "", stale.client("iam", ACCOUNT).get_user, UserName="ada")
await_checkpoint(stale)
stale.stop()

part("after another rotation, a promotion does not warn")
stale.extra["encryption"] = last.extra["encryption"] = ROTATED
await_checkpoint(stale.start())
busbar(0, "encryption", "rotate", "--admin", stale.admin_url)
stale.stop()
printed = busbar(0, "restore", URL, "--config", config := last._write_configuration()) + busbar(0, "promote", "--config", config)
check("to incarnation " in printed and "warning" not in printed, printed)
