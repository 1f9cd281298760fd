"""Turns an installation of the last release, with an edge, into a group. Then it removes a cell, and repairs a machine."""

import json
import os
import re

import buckets
import cluster
import harness
import installed_group
import namespaces
from harness import A, B, check, equal, part
from installed_group import NAME, Host, client, eventually, findings, own_url, status
from installed_hosts import WORK
from recovery_scene import bucket_options

EDGE = "777788889999"


def use(program):
    (WORK / "bin/busbar").unlink()
    (WORK / "bin/busbar").symlink_to(os.path.abspath(program))


def refused(host, command, says):
    code, _, error = host.attempt(command)
    check(code != 0 and says in error, command[:60], error)


def upgrade(host):
    host.run("systemctl restart busbar@hub")
    eventually("the cell is complete", lambda: status(host, "hub").get("spareMembers") != 0)


def settings(cell):
    listed = json.loads(first.run(f"busbar config get --json --config /etc/busbar/{cell}.yaml"))["settings"]
    return {one["name"]: one["value"] for one in listed if not one["name"].startswith("offsite")}


first, second = installed_group.prepare(2)
use(os.environ["BUSBAR_FORMER_BINARY"])
first.run(f"busbar init --address {first.place.host} --name {NAME} --start")
second.run(f"busbar join {first.run('busbar cell invite').strip()} --start")
tenants = installed_group.tenants(first.run(f"busbar tenant add {A} --json"))
use(cluster.BUSBAR)
before = (first.etc / "busbar/hub.yaml").read_text()
upgrade(first)
upgrade(second)

part("settings, a backup and an edge from before the group")
bucket = buckets.Fake(1_000, namespaces.HUB)
first.run(f"busbar backup enable {bucket.url} {bucket_options(bucket)}")
first.run("busbar config set endpoints.allowedNetworks '[10.20.0.0/16]'")
edge = Host(namespaces.Place(3))
enrolled = edge.run(f"busbar join {first.run(f'busbar edge invite --account {EDGE} --name shop').strip()} --start")
refused(first, "busbar cell invite --new-cell hub-b --gateway", "cluster grow")

part("without --start, it says what to run, and an interrupted command continues")
printed = first.run("busbar cluster grow --cells 3")
(first.etc / "busbar/hub-c.yaml").unlink()
equal(re.findall(r"sudo .*", first.run("busbar cluster grow --cells 3")), re.findall(r"sudo .*", printed))
first.run("\n".join(re.findall(r"sudo .*", printed)))
eventually("hub has a leader", lambda: first.attempt("busbar cell registry")[0])
token = installed_group.tokens(first.run("busbar cluster grow --cells 3"))[second.place.host]
check((first.etc / "busbar/hub.yaml").read_text().startswith(before))
refused(first, "busbar cluster grow --cells 2", "has 3 cells already")
equal([settings("hub-b"), settings("hub-c")], [settings("hub")] * 2)
check(all("written at" in first.run(f"busbar kit list --config /etc/busbar/{cell}.yaml") for cell in ("hub-b", "hub-c")))
eventually("each cell is backed up", lambda: {"hub-b", "hub-c"} - {name.split("/")[1] for name in bucket.objects() if name.startswith("cells/")})

part("a revoked token fails, and a join can be repeated")
first.run(f"busbar cell revoke-token {token}")
refused(second, f"busbar join {token} --start", "revoked")
token = first.run("busbar cell invite hub-2").strip()
check("systemctl restart busbar@hub\n" in second.run(f"busbar join {token}"))
second.run(f"busbar join {token} --start")
refused(first, "busbar cell invite hub-2", "member of all cells")
equal(client("sts", tenants[A], first, own_url(second, "hub-c"), attempts=10).get_caller_identity()["Account"], A)

part("the edge reaches a tenant of a further cell")
tenants |= installed_group.tenants(first.run(f"busbar tenant add {B} --organization o-a1b2c3d4e5 --json --config /etc/busbar/hub-c.yaml"))
events, sqs = (client(name, tenants[B], first, attempts=10) for name in ("events", "sqs"))
queue = harness.make_queue(sqs, B, "orders")
cluster.route(events, B, "default", "orders", harness.queue_arn(B, "orders"))
events.put_permission(Action="events:PutEvents", Principal=EDGE, StatementId="edge")
key = dict(zip(("accessKeyId", "secretAccessKey"), re.findall(r"AWS_\w+=(\S+)", enrolled), strict=True))
with edge.place:
    shop = client("events", key, first, "http://127.0.0.1:8080")
    cluster.route(shop, EDGE, "default", "out", f"arn:aws:events:{harness.REGION}:{B}:event-bus/default")
    harness.put(shop, harness.entry(1))
equal(json.loads(harness.receive(sqs, queue)["Body"])["detail"]["number"], 1)

part("a cell is emptied and removed")
first.run(f"busbar account move {B} --to busbar.internal/hub-b")
for host in (first, second):
    host.run("systemctl disable --now busbar@hub-c\nmv /etc/busbar/hub-c.* .")
first.run("busbar cell retire hub-c --yes")
for host in (first, second):
    host.run("busbar cluster grow --cells 2 --start")
    check('"hub-c"' not in (host.etc / "busbar/hub-b.yaml").read_text())
equal(sqs.get_queue_url(QueueName="orders")["QueueUrl"].rsplit("/", 2)[1:], [B, "orders"])

part("the next cell gets a new name, and a third machine joins all")
second.run(f"busbar join {installed_group.tokens(first.run('busbar cluster grow --cells 3 --start'))[second.place.host]} --start")
third = Host(namespaces.Place(4))
third.run(f"busbar join {second.run('busbar cell invite').strip()} --start")
equal(sorted(third.units), ["hub", "hub-b", "hub-d"])

part("all nodes of a machine join again with one token")
keys = [(third.etc / f"busbar/{cell}.node.key").read_text() for cell in third.units]
third.run(f"busbar join {first.run('busbar cell invite hub-3 --again').strip()} --start")
check(not set(keys) & {(third.etc / f"busbar/{cell}.node.key").read_text() for cell in third.units})
eventually("every cell can lose a member", lambda: first.attempt("busbar cell status")[0])
equal([finding for cell in third.units for finding in findings(first, cell) if finding["severity"] == "error"], [])
