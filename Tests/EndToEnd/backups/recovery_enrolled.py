"""A further cell and an edge are recovered: with their recovery credentials, while the issuing cell is away, and not once revoked."""

import re
import shutil

import buckets
import cluster
import harness
import installed_hosts
import namespaces
from harness import A, B, check, equal, part
from installed_hosts import USER, WORK, Host
from recovery_scene import (
    await_upload,
    bucket_options,
    client,
    eventually,
    expect,
    output,
    refused,
    send,
)

SHOP = "700000000001"
installed_hosts.prepare("")
hub, east, standby, shop, spare, last = (Host(namespaces.Place(number)) for number in range(1, 7))
bucket = buckets.Fake(page_size=1000, host=namespaces.HUB)
options = bucket_options(bucket)


def recover(name, host, more="--start --yes"):
    address = f"--address {host.place.host}" if name == "east" else ""
    return f"busbar recover s3://backups/{name} --kit {WORK}/{name}.kit {address} {options} {more}"


def events_of_east(host):
    return client(tenants[B], "events", f"https://{host.place.host}")


part("a hub, a cell of two and an edge")
hub.run(f"busbar init --address {hub.place.host} --start")
shutil.copy(hub.etc / "busbar/hub.ca.pem", WORK / "clients.pem")
east.run(f"busbar join {hub.run('busbar cell invite --new-cell east').strip()} --start")
standby.run(f"busbar join {east.run('busbar cell invite').strip()} --start")
edge = shop.run(f"busbar join {hub.run(f'busbar edge invite --account {SHOP} --name shop').strip()} --start")
shop.run(f"busbar kit write {WORK}/shop.kit")

part("a kit of a stopped standby reaches the leader")
standby.kill()
check("when it runs" in standby.run(f"busbar kit write {WORK}/east.kit"))
standby.run("systemctl start busbar@east")
eventually(east, "busbar cell hand-over east-1", "east-1 is already the leader")
eventually(east, "busbar kit list", "with a recovery credential")

part("what comes after the kits")
tenants = {A: hub.run(f"busbar tenant add {A}"), B: east.run(f"busbar tenant add {B}")}
for name, host in (("east", east), ("shop", shop)):
    host.run(f"busbar backup enable s3://backups/{name} {options}")
(shop.etc / "busbar/secrets").mkdir(exist_ok=True)
(shop.etc / "busbar/secrets/till").write_text("a later secret")
shutil.chown(shop.etc / "busbar/secrets/till", USER)
sqs, events = client(tenants[A], "sqs", f"https://{hub.place.host}"), client(edge, "events", "http://127.0.0.1:8080")
harness.make_queue(sqs, A, "orders", harness.rule_arn(SHOP, "up"), harness.rule_arn(B, "up"))
cluster.route(events_of_east(east), B, "default", "up", harness.queue_arn(A, "orders"))
with shop.place:
    cluster.route(events, SHOP, "default", "up", harness.queue_arn(A, "orders"))
expect(sqs, "orders", [send(shop, events), send(east, events_of_east(east))])
for host in (east, shop):
    await_upload(host)

part("their rehearsals enroll nobody")
registry = hub.run("busbar cell registry")
for name in ("east", "shop"):
    check("has passed" in spare.run(recover(name, spare, "--rehearse")))
equal(hub.run("busbar cell registry"), registry)

part("the cell enrolls a new node, which revokes both lost ones")
for host in (east, standby):
    host.kill()
node = re.search(r"(east-\w{6}) serves east", output(spare, recover("east", spare)))[1]
expect(sqs, "orders", [send(spare, events_of_east(spare))])
eventually(hub, "busbar cell registry", r"east-1 .*revoked(.|\n)*east-2 .*revoked")

part("the edge gets a new key, and its secrets")
shop.kill()
output(last, recover("shop", last))
check((last.root / "lib/busbar/shop/node.key").read_text() != (shop.root / "lib/busbar/shop/node.key").read_text())
equal((last.etc / "busbar/secrets/till").read_text(), "a later secret")
expect(sqs, "orders", [send(last, events)])

part("a revoked edge does not come back")
await_upload(last)
last.kill()
hub.run("busbar edge revoke shop")
refused(east, recover("shop", east), "refuses the kit's credential")

part("without the issuing cell, the last leader's certificate serves")
await_upload(spare)
for host in (hub, spare):
    host.kill()
printed = output(standby, recover("east", standby, "--start --yes --set-aside"))
check(f"keeps the name and certificate of {node}" in printed and f"{node} serves east" in printed, printed)
check("TLS clients refuse" in printed and "Send clients here" not in printed, printed)
eventually(standby, "busbar kit list", "Still revoking")
hub.run("systemctl start busbar@hub")
eventually(standby, "busbar kit list --json", r'"pending":\[\]')
standby.run(re.search(r"`(busbar cell set-address [^`]+)`", printed)[1])
events_of_east(standby).list_rules()
