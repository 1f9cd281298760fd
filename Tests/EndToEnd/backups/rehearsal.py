"""The cell of `busbar init` is lost. Its first kit rehearses without any effect, and then recovers it.

With the argument `copies`, a standby follows the bucket, and a directory is recovered too. Otherwise its secrets have changed since the kit.
"""

import atexit
import json
import pathlib
import re
import secrets
import select
import shutil
import socket
import subprocess
import sys

import buckets
import cluster
import free_ports
import harness
from harness import REGION, A, B, check, equal, part, until

HAS_COPIES = sys.argv[1:] == ["copies"]
WORK = pathlib.Path(harness.WORK)
CONFIG, DATA, KIT, SCRATCH = WORK / "site/etc/hub.yaml", WORK / "site/data", WORK / "hub.kit", WORK / "scratch"
ports, bucket = free_ports.reserve_all(["api", "admin", "peer", "gossip", "enrollment"]), buckets.Directory()
# Stands for another cell.
peer = socket.create_server(("127.0.0.1", 0))


def busbar(*words, status=0):
    result = subprocess.run([cluster.BUSBAR, *map(str, words)], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)
    check(result.returncode == status, words, result.stdout, result.stderr)
    return result.stdout + result.stderr


def serve():
    with (WORK / "log-hub").open("a") as log:
        node = subprocess.Popen([cluster.BUSBAR, "serve", "--config", CONFIG], stdin=subprocess.PIPE, stdout=log, stderr=log)
    atexit.register(node.kill)

    def is_ready():
        check(node.poll() is None, (WORK / "log-hub").read_text()[-3000:])
        try:
            return harness.page("/readyz", f"http://127.0.0.1:{ports['admin']}")[0] == 200
        except OSError:
            return False

    until("the node serves", is_ready, 60)
    return node


def queues():
    url = f"https://127.0.0.1:{ports['api']}"
    return harness.patient_session(**key, region_name=REGION).client("sqs", endpoint_url=url, verify=str(CONFIG.with_name("hub.ca.pem")))


def was_dialled():
    """Whether anybody has connected to the other cell since the last call."""
    found = False
    while select.select([peer], [], [], 0)[0]:
        peer.accept()[0].close()
        found = True
    return found


def contents():
    return {name: bucket.read(name) for name in bucket.objects()}


part("a cell with a bucket")
busbar(
    "init", "--address", "127.0.0.1", "--config", CONFIG, "--data", DATA, "--kit", KIT, "--listen", f"127.0.0.1:{ports['api']}",
    "--admin-listen", f"127.0.0.1:{ports['admin']}", "--peer-port", ports["peer"], "--gossip-port", ports["gossip"],
    "--enrollment-port", ports["enrollment"],
)
east = {"uri": "spiffe://busbar.internal/cell/east/node/east-1", "address": f"127.0.0.1:{peer.getsockname()[1]}"}
sections = {"offsite": bucket.section(intervalSeconds=1), "cells": [{"name": "east", "accounts": [B], "nodes": [east]}]}
CONFIG.write_text(CONFIG.read_text() + "".join(f"{name}: {json.dumps(value)}\n" for name, value in sections.items()))
node = serve()
added = busbar("tenant", "add", A, "--config", CONFIG)
key = dict(re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", added))
# The certificate with which a recovered node begins covers no account.
CONFIG.write_text(CONFIG.read_text() + f"accounts: {json.dumps([{'id': A, 'quotas': {'queues': 9}}])}\n")
busbar("config", "reload", "--config", CONFIG)
if not HAS_COPIES:
    if harness.LONG:
        busbar("rotate", "root-key", "--config", CONFIG, "--yes")
    with CONFIG.with_name("hub.admin.token").open("a") as file:
        file.write(secrets.token_hex(32) + "\n")
tokens = CONFIG.with_name("hub.admin.token").read_text()
if not HAS_COPIES:
    # This command returns when the bucket has the present escrow.
    busbar("kit", "write", WORK / "second.kit", "--config", CONFIG)
sqs = queues()
queue = sqs.create_queue(QueueName="kept")["QueueUrl"]
sqs.send_message(QueueUrl=queue, MessageBody="before the loss")
until("a checkpoint", lambda: any("checkpoints/" in name for name in bucket.objects()), 60)
# An object that was being uploaded may lack the message, but the one after it has it.
for _ in range(3):
    count = len(bucket.objects())
    until("a further upload", lambda count=count: sqs.tag_queue(QueueUrl=queue, Tags={"n": secrets.token_hex(4)}) and len(bucket.objects()) > count)
if HAS_COPIES:
    busbar("backup", WORK / "backup", "--config", CONFIG)
    # Unlike the first kit, this one has the section `offsite`.
    busbar("kit", "write", WORK / "later.kit", "--config", CONFIG)
node.kill()
node.wait()
shutil.rmtree(WORK / "site")
was_dialled()

part("the rehearsal leaves nothing, and removes what a killed one has left")
(SCRATCH / "busbar-rehearsal-killed").mkdir(parents=True)
(SCRATCH / "busbar-rehearsal-killed/rehearsal.lock").touch()
before = contents()
printed = busbar("recover", bucket.url, "--kit", KIT, "--rehearse", "--scratch", SCRATCH)
check(all(text in printed for text in ("in isolation. Accounts: 1", "has passed", "backup's escrow")), printed)
check(contents() == before and not was_dialled() and not [*SCRATCH.iterdir()] and not (WORK / "site").exists())

part("the recovery asks, and can be repeated")
recover = ("recover", bucket.url, "--kit", KIT, "--address", "127.0.0.1")
check("--address" in busbar(*recover[:-2], "--yes", status=64))
check("stops for good" in busbar(*recover, status=64) and contents() == before and not DATA.exists())
if HAS_COPIES:
    busbar("kit", "restore", KIT, "--alone")
    with (WORK / "log-follower").open("w") as log:
        follower = subprocess.Popen([cluster.BUSBAR, "restore", bucket.url, "--config", CONFIG, "--follow"], stdout=log, stderr=log)
    atexit.register(follower.kill)
    until("a standby follows", lambda: "Following" in (WORK / "log-follower").read_text(), 60)
name = re.search(r"incarnation \d+-\w+, with the node (hub-\w{6})\.", busbar(*recover, "--yes"))[1]
if HAS_COPIES:
    check(follower.wait(60) == 0 and not (DATA / "former").exists(), "the standby's copy is continued")
check("is recovered already" in busbar(*recover))
check("--set-aside" in busbar(*recover[:-1], "127.0.0.2", "--yes", status=1))
equal(CONFIG.with_name("hub.admin.token").read_text(), tokens)

part("a node in the directory of a rehearsal reaches neither a peer nor the bucket, and ends with its input")
(DATA / "rehearsal").touch()
before, node = contents(), serve()
check("network is unreachable" in (printed := busbar("doctor", "--config", CONFIG, status=1)), printed)
queues().tag_queue(QueueUrl=queue, Tags={"changed": "in isolation"})
node.stdin.close()
equal(node.wait(60), 0)
check(contents() == before and not was_dialled())
(DATA / "rehearsal").unlink()

part("the recovered node serves, reaches both, and has revoked the lost one")
first_certificate = (DATA / "node.pem").read_text()
node = serve()
equal(harness.receive(queues(), queue)["Body"], "before the loss")
until("it uploads", lambda: bucket.objects().keys() - before.keys())
until("its certificate covers the tenant", lambda: (DATA / "node.pem").read_text() != first_certificate)
check("last passed: never" in (printed := busbar("doctor", "--config", CONFIG, status=1)) and was_dialled(), printed)
until("hub-1 is revoked", lambda: re.search(r"hub-1 .*revoked", busbar("cell", "registry", "--config", CONFIG)))
check(name in printed, printed)
if HAS_COPIES:
    part("a directory is rehearsed, and recovered at other paths without the bucket")
    check("--set-aside" in busbar("recover", WORK / "backup", *recover[2:], "--yes", status=1))
    check("stop it first" in busbar("recover", WORK / "backup", *recover[2:], "--yes", "--set-aside", status=1))
    node.kill()
    node.wait()
    shutil.rmtree(WORK / "site")
    # This kit has the configuration with the account.
    check("has passed" in busbar("recover", bucket.url, "--kit", WORK / "later.kit", "--rehearse", "--scratch", SCRATCH))
    bucket.stop()
    check("has passed" in busbar("recover", WORK / "backup", "--kit", KIT, "--rehearse", "--scratch", SCRATCH))
    CONFIG = WORK / "other/etc/hub.yaml"
    recover = ("recover", WORK / "backup", "--kit", WORK / "later.kit", *recover[4:], "--config", CONFIG, "--data", WORK / "other/data", "--yes")
    check("add --without-bucket" in busbar(*recover, status=1))
    printed = busbar(*recover, "--without-bucket")
    check("Promoted cell hub" in printed, printed)
    serve()
    equal(harness.receive(queues(), queue)["Body"], "before the loss")
    check(not (WORK / "site").exists())
