"""On one machine with two cells, commands act on both, or find the cell of what they name."""

import json
import os
import subprocess
import time

import cluster
import harness
import installed_group
from harness import A, B, check, equal, part, until
from installed_group import client

FIRST_MONTH = time.strftime("%Y-%m", time.gmtime())
[host] = installed_group.install(machines=1, cells=2)
CELLS, C, NETWORKS = ["hub", "hub-b"], "777788889999", "endpoints.allowedNetworks"


def fails(command, text, status=1):
    code, printed, error = host.attempt(f"busbar {command}")
    check(code == status and text in error, command, code, printed, error)
    return printed


def ask(command):
    return json.loads(host.attempt(f"busbar {command} --json")[1])


def drift():
    return [finding["subject"] for finding in ask("doctor")["findings"] if finding["check"] == "drift"]


def usage():
    """The name and the events of each account. A month may end while the test runs."""
    months = sorted({FIRST_MONTH, time.strftime("%Y-%m", time.gmtime())})
    rows = [row for month in months for row in ask(f"tenant usage --month {month}")["accounts"]]
    return {row["account"]: (row.get("name"), sum(one["events"] for one in rows if one["account"] == row["account"])) for row in rows}


def is_up():
    return [part.get("result", {}).get("serving") for part in ask("cell status")["cells"]] == [True, True]


until("both cells serve", is_up, 60)
until("both cells are registered", lambda: "hub-b" in host.attempt("busbar cell registry")[1], 30)

part("tenants are spread, and a repeated command adds only the missing ones")
tenants = installed_group.tenants(host.run(f"busbar tenant add {A}=shop {B} --json"))
equal([tenants[account]["cell"] for account in (A, B)], CELLS)
printed = fails(f"tenant add {A} {B} {C}", f"Account {B} exists already")
equal([line for line in printed.splitlines() if line.startswith("[")], [f"[profile {C}]"])
equal([(row["account"], row["cell"]) for row in ask("tenant list")["tenants"]], [(A, "hub"), (B, "hub-b"), (C, "hub")])

part("a command finds the cell of an account, an event, an archive and a dead-letter queue")
events, sqs = (client(name, tenants[B], host, f"https://{host.place.host}", attempts=10) for name in ("events", "sqs"))
events.create_archive(ArchiveName="past", EventSourceArn=harness.bus_arn(B, "default"))
cluster.route(events, B, "default", "all", harness.queue_arn(B, "missing"))
[event] = harness.put(events, harness.entry(1))
until("the letter is kept", lambda: "hub-b" in host.run("busbar dlq list") and event in host.run("busbar dlq peek kept:bus/default"), 30)
equal(ask(f"explain {event}")["buses"][0]["bus"], harness.bus_arn(B, "default"))
until("the event is archived", lambda: event in host.run("busbar archive export past"), 30)
check("placeholder" in host.run(f"busbar iam list {B}"))
key = host.run(f"busbar key create --principal {B}").split()[2]
host.run(f"busbar key deactivate {key}")
equal([(one["cell"], one["isActive"]) for one in json.loads(host.run("busbar key list --json"))["keys"] if one["id"] == key], [("hub-b", False)])
fails("iam list 000000000001", "no cell of this group")
fails("cluster leave", "--config /etc/busbar/hub-b.yaml", status=64)

part("usage is that of all cells")
equal(usage(), {A: ("shop", 0), B: (None, 1), C: (None, 0)})

part("a setting changes in all cells, and the doctor finds a difference")
host.run("busbar config set quotas.queues 70")
equal(host.run("busbar config get quotas.queues"), "70\n")
host.run("busbar config unset quotas.queues --config /etc/busbar/hub-b.yaml")
equal(drift(), ["quotas.queues"])

part("no cell of the shared address can stop being a gateway")
for command in ("config set gateway.enabled false", "config unset gateway --config /etc/busbar/hub-b.yaml", "cell gateway hub-b --revoke --yes"):
    fails(command, "must stay a gateway")

part("a drain that would stop a cell changes nothing")
fails("drain --machine", "would lose its quorum")
check(not list(host.root.glob("lib/busbar/*/drained")))

if os.environ.get("BUSBAR_LONG"):
    part("a setting that needs a restart, moves, purges and rotations")
    host.run(f"busbar config unset quotas.queues && busbar config set {NETWORKS} '[10.20.0.0/16]' && busbar config reload")
    equal((drift(), host.run(f"busbar config get {NETWORKS}")), ([], "[10.20.0.0/16]\n"))
    for _ in range(2):
        until("the account moves", lambda: host.attempt(f"busbar account move {C} --to hub-b")[0] == 0, 30)
    host.run(f"busbar tenant remove {C} --yes")
    equal(ask(f"tenant add {C}")["cell"], "hub-b")
    host.run(f"busbar tenant remove {C} --yes --purge")
    host.run("busbar rotate admin-token --yes --output token && busbar cluster keys rotate && busbar store scrub")
    tokens = [(host.home / f"token.{cell}").read_text().strip() for cell in CELLS]
    equal(host.run("busbar rotate show admin-token").split(), ["Cell", "hub:", tokens[0], "Cell", "hub-b:", tokens[1]])
    check(tokens[0] != tokens[1] and host.run("busbar rotate show roots").startswith("-----BEGIN"))
    equal([one["cell"].split("/")[1] for one in ask("cluster balance --seconds 1")["cells"]], CELLS)
    check("hub-b" in host.run(f"busbar policy explain --principal {B} --action sqs:ListQueues --resource '*' 2>&1"))
    host.run("busbar drain --cell")
    equal([one["result"]["draining"] for one in ask("cell status")["cells"]], [True, True])
    host.run("busbar drain --cancel && busbar map && busbar edge list && busbar encryption status")

    part("both cells follow the machine to another address")
    with host.place:
        for change in ("del 10.99.0.1/24", "add 10.99.0.11/24"):
            subprocess.run(["ip", "addr", *change.split(), "dev", "uplink"], check=True)
    host.run("busbar cell set-address 10.99.0.11 --restart")
    for port in (7403, 7413):
        equal(client("sts", tenants[B], host, f"https://10.99.0.11:{port}", attempts=10).get_caller_identity()["Account"], B)
    host.run("busbar config set quotas.queues 70")

part("a cell that is down hides nothing of the other, and prevents a drift")
# A crashed member's store lacks its last seconds, which may include the tenants.
host.run("systemctl restart busbar@hub")
until("both cells serve", is_up, 60)
host.kill("hub")
equal([(one["cell"], "result" in one, "error" in one) for one in ask("cell status")["cells"]], [("hub", False, True), ("hub-b", True, False)])
listed = fails("tenant list", "cell hub:")
check(f"{B}" in listed and "unknown" in listed and "hosted" in listed, listed)
equal(fails("tenant usage", "a cell that does not respond: cell hub:"), "")
check("FAILS cell hub:" in fails("top --once", ""))
check("error: hub: " in fails("doctor", ""))
fails("config set quotas.queues 80", "Nothing was changed")
check("80" not in fails("config get quotas.queues", "Not successful in hub."))
