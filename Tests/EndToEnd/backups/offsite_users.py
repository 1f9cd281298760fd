"""Nodes with different users and a strict umask share a directory through its group."""

import os
import pathlib
import shutil
import subprocess
import tempfile

import cluster
import harness
from harness import equal, part, until

ACCOUNT, GROUP = "111122223333", 61_000
HOME = pathlib.Path(tempfile.mkdtemp(prefix="users-"))
BUCKET = HOME / "bucket"


def machine(user: int) -> cluster.Node:
    """A node whose program runs as that user. The other users cannot read its files."""
    folder = HOME / str(user)
    folder.mkdir(0o700)
    (folder / "root.key").touch(0o600)
    (folder / "root.key").write_text("ab" * 32)
    extra = {"offsite": {"url": f"file://{BUCKET}", "intervalSeconds": 1}, "encryption": {"rootKey": {"file": str(folder / "root.key")}}}
    node = Lone("hub", "hub-1", [ACCOUNT], peers=False, extra=extra)
    node.directory, node.program = str(folder), str(folder / "program")
    switch = f"setpriv --reuid {user} --regid {user} --groups {GROUP} --pdeathsig keep"
    (folder / "program").write_text(f'#!/bin/sh\numask 077\nchown -R {user} "{folder}"\nexec {switch} "{cluster.BUSBAR}" "$@"\n')
    (folder / "program").chmod(0o700)
    return node


class Lone(cluster.Node):
    has_root_key = has_admin_token = False

    @property
    def configuration(self):
        return {key: value for key, value in super().configuration.items() if key not in ("peers", "trustDomain")}


def start(node: cluster.Node) -> None:
    node.start()
    until("this process has uploaded a checkpoint", lambda: node.metrics().get("busbar_offsite_checkpoints_total"), 120)


try:
    HOME.chmod(0o755)
    BUCKET.mkdir()
    (BUCKET / ".busbar-bucket").touch()
    os.chown(BUCKET, 0, GROUP)
    BUCKET.chmod(0o770)

    part("the second user restores what the first has uploaded, and writes into its folders")
    first, second = machine(61_001), machine(61_002)
    start(first)
    first.service("sqs").create_queue(QueueName="kept")
    first.service("sqs").send_message(QueueUrl="kept", MessageBody="shared")
    first.stop()
    config = second._write_configuration()
    for words in (["restore", f"file://{BUCKET}"], ["promote"]):
        result = subprocess.run([second.program, *words, "--config", config], capture_output=True, text=True, timeout=120, check=False)
        equal(result.returncode, 0, result.stdout + result.stderr)
    start(second)
    equal(harness.receive(second.service("sqs"), "kept")["Body"], "shared")
    second.stop()
    equal({path.stat().st_uid for path in BUCKET.glob("keys/*")}, {61_001, 61_002})
finally:
    shutil.rmtree(HOME)
