"""Two cells share a small disk. First a tenant fills it, and then a file."""

import base64
import json
import os
import shutil
import subprocess

import harness
import installed_group
import namespaces
from harness import A, B, check, equal, fails, part, until
from installed_group import NAME, client, own_url, status

CELLS = {A: "hub", B: "hub-b"}
[host] = installed_group.prepare(1)
disk = host.root / "lib"
subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g,mode=755", "busbar-test", disk], check=True)
host.run("install -d -o busbar -g busbar -m 0700 /var/lib/busbar")
host.run(f"busbar init --address {host.place.host} --name {NAME} --cells 2 --start")


def leave(megabytes):
    """Lets a file take all other space."""
    filler = disk / "filler"
    filler.touch()
    with filler.open("r+b") as file:
        os.posix_fallocate(file.fileno(), 0, filler.stat().st_size + shutil.disk_usage(disk).free - (megabytes << 20))


def send(account):
    """One large message; None when it was acknowledged, the error's message when it was refused."""
    try:
        queues[account].send_message(QueueUrl="stock", MessageBody=base64.b64encode(os.urandom(180_000)).decode())
    except harness.ClientError as failure:
        equal(failure.response["Error"]["Code"], "RequestThrottled")
        return failure.response["Error"]["Message"]
    return None


def serve():
    until("both cells serve", lambda: all(status(host, cell).get("serving") for cell in CELLS.values()), 60)


serve()
until("both cells are registered", lambda: "hub-b" in host.attempt("busbar cell registry")[1], 60)
queues = {}
for account, cell in CELLS.items():
    tenant = installed_group.tenants(host.run(f"busbar tenant add {account} --json --config /etc/busbar/{cell}.yaml"))[account]
    for other in CELLS.values():
        client("sts", tenant, host, own_url(host, other), attempts=10).get_caller_identity()
    queues[account] = client("sqs", tenant, host, own_url(host, cell))
    queues[account].create_queue(QueueName="stock")
invitation = host.run("busbar edge invite --account 777788889999 --name shop").strip()
installed_group.Host(namespaces.Place(2)).run(f"busbar join {invitation}")

part("a tenant that is alone in its cell leaves a reserve for the tenant of the other cell")
leave(700)
sent = 0
while (refusal := send(A)) is None:
    sent += 1
    check(sent < 4_000, "the queue takes more than there is")
check("storedMegabytes" in refusal and sent > 100, sent, refusal)
equal([send(B) for _ in range(4)], [None] * 4)

part("a full disk takes a guardrail and a revocation, which outlast a crash")
leave(150)
until("the disk is full", lambda: send(B) is not None, 30)
deny = {"Effect": "Deny", "Action": "sqs:ListQueues", "Resource": "*"}
(host.home / "deny.json").write_text(json.dumps({"Version": "2012-10-17", "Statement": [deny]}))
host.run(f"busbar guardrail put quiet deny.json --attach {B}")
host.run("busbar edge revoke shop")
host.kill()
(disk / "filler").unlink()
host.run("systemctl start busbar@hub busbar@hub-b")
serve()
fails("AccessDenied", "explicit deny", queues[B].list_queues)
equal([edge["state"] for edge in json.loads(host.run("busbar edge list --json"))["edges"]], ["revoked"])
