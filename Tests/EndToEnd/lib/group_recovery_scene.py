"""Three hosts and a bucket, for the scenarios that execute the runbooks for the recovery of a group. Importing it enters the namespaces."""

import json
import re

import buckets
import harness
import installed_group
import namespaces
import pages
from harness import B, part
from installed_hosts import WORK
from recovery_scene import bucket_options, expect, send

C, MOVED = "777788889999", "123412341234"
CELLS = installed_group.cell_names(3)
sections = pages.sections("docs/operations/backup.md", "docs/operations/disaster-recovery.md")
found = {title: re.findall(r"^```sh\n(.*?)^```", text, re.MULTILINE | re.DOTALL) for title, text in sections.items()}
# A group rehearses and replaces its kit with the commands of a single cell.
blocks = {title: found[title] for title in found if "group" in title} | {title: found[title][:1] for title in ("Rehearse", "Replace the kit")}
executed = set()


def block(title, host, index=0, kit="hub.kit"):
    """A block with this scenario's names, which agrees where it would ask."""
    part(f"{title}, on {host.place.host}")
    executed.add((title, index))
    text = blocks[title][index]
    for old, new in {
        "$BUCKET": options, "s3://backups/hub": bucket.url, "10.1.0.1": host.place.host, "hub-2.kit": f"{WORK}/hub-2.kit --yes",
        "hub.kit": f"{WORK}/{kit}", "--start": "--start --yes",
        # A cell of one member cannot lose one.
        "sudo busbar cell status": "sudo busbar cell status || true",
    }.items():
        text = text.replace(old, new)
    return f"exec 2>&1\n{text}"


def recover(host, more, kit="hub.kit"):
    return f"busbar recover {bucket.url} --kit {WORK}/{kit} --address {host.place.host} {options} {more}"


def add(account, cell, more=""):
    printed = first.run(f"busbar tenant add {account} {more} --json --config /etc/busbar/{cell}.yaml")
    tenants.update(installed_group.tenants(printed))
    keep(first, account, cell, "early")


def client(service, account, host, cell):
    return installed_group.client(service, tenants[account], first, installed_group.own_url(host, cell))


def keep(host, account, cell, body):
    sqs = client("sqs", account, host, cell)
    sqs.send_message(QueueUrl=sqs.create_queue(QueueName="kept")["QueueUrl"], MessageBody=body)


def kept(host, account, cell):
    return set(harness.drain(client("sqs", account, host, cell), "kept", wait=1, at_least=1))


def check_forwarding(host):
    expect(client("sqs", C, host, "hub-c"), "orders", [send(host, client("events", B, host, "hub-b"))])


def hosted(host, cells=CELLS):
    return {cell: set(re.findall(r"^\d{12}", host.run(f"busbar tenant list --config /etc/busbar/{cell}.yaml"), re.MULTILINE)) for cell in cells}


def await_uploads(host):
    """`backup enable` returns when the backups have all earlier changes."""
    host.run(f"busbar backup enable {bucket.url}")


def kits(host):
    return {one["cell"]: [kit["id"] for kit in one["result"]["kits"]] for one in json.loads(host.run("busbar kit list --json"))["cells"]}


first, second, third = installed_group.prepare(3)
bucket = buckets.Fake(page_size=1000, host=namespaces.HUB)
options = bucket_options(bucket)
tenants = {}
