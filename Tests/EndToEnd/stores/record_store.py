"""Opens the first cell of a group in format 6: the record with a removed cell, its usage, and the labels of an edge."""

import store_script

# isort: split
import json
import subprocess
import time
import urllib.request

import clock
import harness
import installed_group
import installed_hosts
import kept_store
import namespaces
from harness import B, equal, until
from installed_group import eventually

NAME = "record-6"


def admin(host, path):
    token = (host.etc / "busbar/hub.admin.token").read_text().strip()
    request = urllib.request.Request(f"http://127.0.0.1:9090{path}", headers={"Authorization": f"Bearer {token}"})
    with host.place, urllib.request.urlopen(request, timeout=30) as response:
        return json.load(response)


def answers(host, month):
    return {
        "group": admin(host, "/group"),
        "usage": admin(host, f"/usage?month={month}&cell=hub-b&daily=true")["accounts"],
        "labels": {entry["name"]: entry["labels"] for entry in admin(host, "/registry")["entries"] if entry["role"] == "edge"},
    }


def make():
    (host,) = installed_group.prepare(1)
    host.run(f"busbar init --address {host.place.host} --name {installed_group.NAME} --cells 3")
    for file in (host.etc / "busbar").glob("hub*.yaml"):
        file.write_text(file.read_text() + "store: {journalSegmentMegabytes: 4}\n")
    host.run("systemctl start busbar@hub busbar@hub-b busbar@hub-c")
    eventually("all cells serve", lambda: host.attempt("busbar tenant usage")[0])
    tenant = installed_group.tenants(host.run(f"busbar tenant add {B} --json --config /etc/busbar/hub-b.yaml"))[B]
    harness.put(installed_group.client("events", tenant, host, installed_group.own_url(host, "hub-b")), harness.entry(1))
    token = host.run("busbar edge invite --account 777788889999 --name shop --label kind=shop").strip()
    installed_group.Host(namespaces.Place(2)).run(f"busbar join {token}")
    host.run("busbar cell retire hub-b --yes", 240)
    eventually("the first cell serves", lambda: host.attempt("busbar tenant usage")[0])
    month = time.strftime("%Y-%m", time.gmtime())
    noted = {"month": month, "answers": answers(host, month)}
    host.run("systemctl stop busbar@hub busbar@hub-c")
    equal((host.root / "lib/busbar/hub/format").read_text(), "busbar embedded store, format 6\n")
    files = [f"etc/busbar/{file.name}" for file in sorted((host.etc / "busbar").glob("hub.*"))]
    kept_store.write(NAME, host.root, noted | {"time": int(time.time())}, [*files, "lib/busbar/hub"])


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 3_600)
    (host,) = installed_group.prepare(1)
    kept_store.unpack(NAME, host.root)
    subprocess.run(["chown", "-R", f"{installed_hosts.USER}:{installed_hosts.USER}", host.etc / "busbar", host.root / "lib/busbar"], check=True)
    host.run("systemctl start busbar@hub")
    until("the cell serves", lambda: host.attempt("busbar cell registry --config /etc/busbar/hub.yaml")[0] == 0, 60)
    equal(answers(host, noted["month"]), noted["answers"])
    equal([cell["state"] for cell in noted["answers"]["group"]["record"]["cells"]], ["active", "removed", "active"])
    equal([account["events"] for account in noted["answers"]["usage"]], [1])
    equal([finding for finding in installed_group.findings(host, "hub") if finding["check"] == "group" and finding["subject"] == "hub"], [])


store_script.run(make, compare)
