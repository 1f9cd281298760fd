"""A key that was deleted after `cell go-alone` stays deleted when the files of the former cell restore the survivor's backups."""

import os
import pathlib
import re
import secrets
import shutil
import subprocess

from by_hand import ACCOUNT

# isort: split

import buckets
import cluster
import harness
from cell_members import Cell
from harness import check, equal, fails, part, until

KEY = re.compile(r"(?:aws_access_key_id|aws_secret_access_key) *= *(\S+)", re.IGNORECASE)
EARLY, LATE = (os.path.join(harness.WORK, name) for name in ("early", "late"))


def run(*arguments, status=0):
    command = [cluster.BUSBAR, *arguments]
    result = subprocess.run(command, capture_output=True, text=True, timeout=120, stdin=subprocess.DEVNULL, check=False)
    equal(result.returncode, status, f"{arguments}: {result.stdout}{result.stderr}")
    return result.stdout + result.stderr


def busbar(*arguments, status=0):
    return run(*arguments, "--config", survivor._write_configuration(), status=status)


def sqs(key):
    return harness.patient_session(*key, region_name=harness.REGION).client("sqs", endpoint_url=survivor.api_url)


def serve():
    survivor.start()
    until("the node serves", lambda: harness.page("/readyz", survivor.admin_url)[0] == 200, 60)


def await_checkpoint():
    until("this process has uploaded a checkpoint", lambda: survivor.metrics().get("busbar_offsite_checkpoints_total"), 120)


def restore(source):
    """Restores with the configuration of a cell of one, as its kit installs it."""
    shutil.rmtree(survivor.data)
    survivor.is_alone, survivor.everyone = False, [survivor]
    return busbar("restore", source)


def expect_only_the_later_key():
    serve()
    sqs(later).list_queues()
    fails("UnrecognizedClientException", "", sqs(deleted).list_queues)
    # Only then can the next promotion read the keys of this incarnation.
    await_checkpoint()
    survivor.stop()


part("a member of a cell with a bucket becomes a single node, and replaces a key")
bucket, cell, sealing = buckets.Directory(), Cell(), secrets.token_hex(32)
for member in cell.members:
    file = pathlib.Path(member.directory, "sealing")
    file.write_text(sealing)
    file.chmod(0o600)
    member.accounts = []
    member.extra["identities"] = {"file": f"{member.data}/identities.json", "sealingKeyFile": str(file)}
    member.extra["offsite"] = bucket.section(intervalSeconds=1)
survivor = cell.start().await_active()
until("the leader serves", lambda: harness.page("/readyz", survivor.admin_url)[0] == 200, 60)
deleted = KEY.findall(busbar("tenant", "add", ACCOUNT))
survivor.run("backup", EARLY)
await_checkpoint()
cell.kill()
survivor.is_alone = True
section = survivor.extra.pop("offsite")
check("so that backup ends here" in busbar("cell", "go-alone", status=64))
survivor.extra["offsite"] = section
busbar("cell", "go-alone")
serve()
later = KEY.findall(busbar("key", "create", "--principal", ACCOUNT))
busbar("key", "delete", deleted[0])
fails("UnrecognizedClientException", "", sqs(deleted).list_queues)
survivor.run("backup", LATE)
await_checkpoint()
survivor.stop()

part("the bucket")
check("declared keys" in restore(bucket.url))
check("stops for good" in busbar("promote"))
expect_only_the_later_key()

part("a directory from after the deletion")
restore(LATE)
check("Gain:" not in busbar("promote"))
expect_only_the_later_key()

part("a directory from before it takes the deletion from the bucket")
check(f"carried forward from {bucket.url}" in restore(EARLY))
check(not os.path.exists(f"{survivor.data}/access.check"))
epoch = int(re.search(r"incarnation (\d+)-", busbar("promote"))[1])
expect_only_the_later_key()

part("without that, it is promoted only with consent")
shutil.rmtree(survivor.data)
run("restore", EARLY, "--data", survivor.data)
before = set(bucket.objects())
printed = busbar("promote", status=64)
check(deleted[0] in printed and "add --yes" in printed, printed)
equal(set(bucket.objects()), before)
check(not os.path.exists(f"{survivor.data}/access.check"))
check(int(re.search(r"incarnation (\d+)-", busbar("promote", "--yes"))[1]) > epoch)
