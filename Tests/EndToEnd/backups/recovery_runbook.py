"""Executes each `sh` block for one cell in docs/operations/disaster-recovery.md, with the first kit of an installation that has changed since."""

import datetime
import re
import shutil
import threading
import time

import buckets
import cluster
import harness
import installed_hosts
import namespaces
from botocore.exceptions import BotoCoreError, ClientError
from harness import A, check, equal, part
from installed_hosts import ROOT, WORK, Host
from recovery_scene import (
    await_upload,
    bucket_options,
    client,
    eventually,
    expect,
    refused,
    send,
)

SHOP, NAME = "700000000001", "hub.example.com"
pieces = re.split(r"^##+ (.*)\n", (ROOT / "docs/operations/disaster-recovery.md").read_text().split("\n## Cell groups\n")[0], flags=re.MULTILINE)
blocks = {title: re.findall(r"^```sh\n(.*?)^```", text, re.MULTILINE | re.DOTALL) for title, text in zip(pieces[1::2], pieces[2::2], strict=True)}
executed = set()


def follow(title, host, index=0, kit="hub.kit", **more):
    """Runs a block with this scenario's names, and agrees where it would ask."""
    part(f"{title}, on {host.place.host}")
    executed.update({(title, index), ("What have you lost?", 0)})
    text = blocks["What have you lost?"][0] + blocks[title][index]
    for old, new in {
        "https://minio.example.com:9000": bucket.endpoint, "busbar-hub": buckets.KEY_ID, "bucket.secret": f"{WORK}/bucket.secret",
        "s3://backups/hub": bucket.url, "10.1.0.1": host.place.host, "hub-2.kit": f"{WORK}/hub-2.kit --yes", "hub.kit": f"{WORK}/{kit}",
        "--start": "--start --yes", "/mnt/backup": f"{WORK}/backup", "2026-12-22T10:04:00Z": more.get("until", ""),
    }.items():
        text = text.replace(old, new)
    return host.run(f"exec 2>&1\n{text}")


def queues(host):
    return client(tenant, "sqs", f"https://{host.place.host}")


def point_name_at(host):
    for machine in hosts:
        (machine.etc / "hosts").write_text(f"127.0.0.1 localhost\n{host.place.host} {NAME}\n")


def bodies(host, name):
    sqs = queues(host)
    return set(harness.drain(sqs, name, at_least=1))


installed_hosts.prepare("")
first, second, shop, third, fourth = hosts = [Host(namespaces.Place(number)) for number in range(1, 6)]
bucket = buckets.Fake(page_size=1000, host=namespaces.HUB)

part("an installation, of which the machine that wrote the kit and its secrets are then replaced")
point_name_at(first)
first.run(f"busbar init --address {first.place.host} --name {NAME} --kit {WORK}/hub.kit --start")
shutil.copy(first.etc / "busbar/hub.ca.pem", WORK / "clients.pem")
first.run(f"busbar backup enable {bucket.url} {bucket_options(bucket)}")
tenant = first.run(f"busbar tenant add {A}")
second.run(f"busbar join {first.run('busbar cell invite').strip()} --start")
edge = shop.run(f"busbar join {first.run(f'busbar edge invite --account {SHOP} --name shop').strip()} --start")
first.run("busbar cell hand-over hub-2")
eventually(second, "busbar cell remove hub-1; busbar cell revoke hub-1", "are revoked")
first.kill()
point_name_at(second)
second.run("busbar config set maximumHops 7")
second.run(f"busbar rotate root-key --yes\nbusbar rotate node-ca --kit {WORK}/hub.kit --yes --no-wait")
eventually(second, "busbar rotate status", "No rotation is unfinished", seconds=300)
harness.make_queue(queues(second), A, "orders", harness.rule_arn(SHOP, "up"))
events = client(edge, "events", "http://127.0.0.1:8080")
with shop.place:
    cluster.route(events, SHOP, "default", "up", harness.queue_arn(A, "orders"))
expect(queues(second), "orders", [send(shop, events)])
queues(second).create_queue(QueueName="kept")
queues(second).send_message(QueueUrl="kept", MessageBody="before the loss")
await_upload(second)

printed = follow("Rehearse", third)
check("has passed" in printed and re.search(f"shop would not find .*unless its uplink.seeds .*{NAME} points there", printed), printed)
check(not [*(third.etc / "busbar").glob("hub*")] and not [*(third.root / "lib/busbar").glob("hub")])
follow("Rehearse", second, 1)
eventually(second, "busbar doctor", "last passed: 20")

second.kill()
waiting = send(shop, events)
printed = follow("Recover from a bucket", third)
point_name_at(third)
equal(bodies(third, "kept"), {"before the loss"})
equal(third.run("busbar config get maximumHops").strip(), "7")
eventually(third, "busbar cell registry", r"hub-2 .*revoked")
expect(queues(third), "orders", [waiting])
eventually(third, "busbar doctor", "No problems found")

part("the lost leader returns, and a client writes during the switch back to it")
second.run("systemctl start busbar@hub")
eventually(second, "busbar doctor", "superseded")
acknowledged, is_done = set(), threading.Event()


def write(sqs):
    while not is_done.wait(0.1):
        try:
            sqs.send_message(QueueUrl="kept", MessageBody=(body := str(time.monotonic())))
            acknowledged.add(body)
        except (BotoCoreError, ClientError):
            continue


writer = threading.Thread(target=write, args=[queues(third)], daemon=True)
writer.start()
printed = follow("Switch sites", second)
is_done.set()
writer.join()
point_name_at(second)
check("Moved the former data" in printed and acknowledged, printed)
equal(acknowledged - bodies(second, "kept"), set(), "lost in the switch")
eventually(third, "busbar doctor", "superseded")
third.kill()
expect(queues(second), "orders", [send(shop, events)])

printed = follow("Replace the kit", second)
equal(printed.rsplit("has replaced all others", 1)[1].count("written at"), 1, printed)
waits = [line for line in printed.rsplit("has replaced all others", 1)[0].splitlines() if line.startswith("Still ")]
equal(len(waits), len(set(waits)), printed)
queues(second).send_message(QueueUrl="kept", MessageBody="before the mistake")
await_upload(second)
moment = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
refused(fourth, f"busbar recover {bucket.url} --kit {WORK}/hub.kit {bucket_options(bucket)} --rehearse",
        "with the kit of hub: the backup does not open. The kit or root key may be that of another cell or edge")
await_upload(second)
second.run("busbar backup /var/lib/busbar-backups/hub/last")
shutil.copytree(second.root / "lib/busbar-backups/hub/last", WORK / "backup")
queues(second).purge_queue(QueueUrl="kept")
await_upload(second)
second.kill()
files = sorted(path.name for path in (second.root / "lib/busbar/hub").iterdir())
refused(second, f"busbar recover {bucket.url} --kit {WORK}/hub-2.kit --address {second.place.host} {bucket_options(bucket)} "
        "--until 2001-01-01T00:00:00Z --set-aside --yes", "before the oldest checkpoint")
equal(sorted(path.name for path in (second.root / "lib/busbar/hub").iterdir()), files, "a mistyped time has set the store aside")
printed = follow("Go back in time", second, kit="hub-2.kit", until=moment)
check(f"The recovery point is {moment}." in printed and "Access and revocations are carried forward" in printed, printed)
equal(bodies(second, "kept"), {"before the mistake"})

await_upload(second)
second.kill()
printed = follow("Recover from a directory", fourth, kit="hub-2.kit")
check("after the backup are undone. If the cell's bucket has later changes, recover from its URL" in printed, printed)
point_name_at(fourth)
equal(bodies(fourth, "kept"), {"before the mistake"})
expect(queues(fourth), "orders", [send(shop, events)])
await_upload(fourth)
equal({(title, index) for title, found in blocks.items() for index in range(len(found))} - executed, set(), "not executed")
