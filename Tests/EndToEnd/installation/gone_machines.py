"""Nothing waits for a machine that is gone. `gone_machines.py CASE` runs one function."""

import shutil
import sys
import threading

import buckets
import harness
import installed_hosts
import namespaces
from harness import A, check, equal, part, until
from installed_hosts import WORK, Host
from recovery_scene import await_upload, bucket_options, client, eventually, refused

NAME = "events.example.com"


def replaced():
    installed_hosts.prepare(f"10.99.0.1 {NAME}\n")
    old, new, shop = (Host(namespaces.Place(number)) for number in (1, 2, 3))
    old.run(f"busbar init --address 10.99.0.1 --name {NAME} --start")
    shop.run(f"busbar join {old.run('busbar edge invite --account 777788889999 --name shop').strip()} --start")
    until("the edge knows the name", lambda: NAME in shop.log.read_text())
    shop.stop()

    part("the only machine of the hub is replaced while the shop is off, and the name is pointed to the new one")
    new.run(f"busbar join {old.run('busbar cell invite').strip()} --start", 180)
    eventually(old, "busbar cell hand-over hub-2", "is now the leader")
    new.run("busbar cell remove hub-1")
    old.kill()
    (shop.etc / "hosts").write_text(f"10.99.0.2 {NAME}\n")
    for _ in range(2):
        start = len(shop.log.read_text())
        shop.run("systemctl restart busbar@shop")
        until("the shop has an uplink", lambda start=start: "the uplink is up" in shop.log.read_text()[start:], 60)
        eventually(new, "busbar edge list", r"^shop +.*\bconnected")


def retired():
    installed_hosts.prepare("")
    hub, west, east = (Host(namespaces.Place(number)) for number in (1, 2, 3))
    bucket, is_open = buckets.Fake(host=namespaces.HUB), threading.Event()
    hub.run("busbar init --address 10.99.0.1 --start")
    shutil.copy(hub.etc / "busbar/hub.ca.pem", WORK / "clients.pem")
    for host, cell in ((west, "west"), (east, "east")):
        host.run(f"busbar join {hub.run(f'busbar cell invite --new-cell {cell}').strip()} --start")
    hub.run(f"busbar backup enable {bucket.url} {bucket_options(bucket)}")
    tenant = hub.run(f"busbar tenant add {A}")
    sqs = client(tenant, "sqs", "https://10.99.0.1")
    sqs.create_queue(QueueName="kept")
    sqs.send_message(QueueUrl="kept", MessageBody="before the move")
    eventually(hub, f"busbar account move {A} --to west --dry-run", "can move")
    await_upload(hub)

    def follow(options):
        file = WORK / f"move{options.split()[0]}"
        with file.open("w") as output:
            return hub.start(f"exec busbar account move {A} {options}", stdout=output, stderr=output), file

    part("the destination is lost just before the commit, which waits for the bucket")
    bucket.faults = lambda *_: is_open.wait() and None
    move, progress = follow("--to west")
    until("the source is about to commit", lambda: "handing over" in progress.read_text(), 60)
    west.kill()
    is_open.set()
    undo, waiting = follow("--undo")
    for file in (progress, waiting):
        until("the command says what to do", lambda file=file: "`busbar cell retire west`" in file.read_text(), 60)

    part("its retirement ends the move")
    hub.run("busbar cell retire west --yes --force")
    equal((move.wait(60), undo.wait(60)), (1, 0))
    check("stays here: cell west is retired" in waiting.read_text(), waiting.read_text())
    equal(harness.receive(sqs, "kept")["Body"], "before the move")
    refused(hub, f"busbar account move {A} --to west", "cell west is retired")
    refused(hub, f"busbar account move {A} --undo --force", "is not moving")

    part("the account has its grant, and can move elsewhere")
    hub.run(f"busbar account move {A} --to east")
    check(client(tenant, "sqs", "https://10.99.0.3").get_queue_url(QueueName="kept"))


{"replaced": replaced, "retired": retired}[sys.argv[1]]()
