"""Executes each `sh` block of docs/operations/group-recovery.md, with the kit from before the group had its last cell."""

import json
import re
import shutil

import buckets
import cluster
import harness
import installed_group
import namespaces
from harness import A, B, check, equal, part
from installed_hosts import ROOT, WORK
from recovery_scene import bucket_options, eventually, expect, output, refused, send

C, MOVED = "777788889999", "123412341234"
CELLS = installed_group.cell_names(3)
pieces = re.split(r"^##+ (.*)\n", (ROOT / "docs/operations/group-recovery.md").read_text(), flags=re.MULTILINE)
blocks = {title: re.findall(r"^```sh\n(.*?)^```", text, re.MULTILINE | re.DOTALL) for title, text in zip(pieces[1::2], pieces[2::2], strict=True)}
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


def add(account, cell):
    printed = first.run(f"busbar tenant add {account} --json --config /etc/busbar/{cell}.yaml")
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


def hosted(host):
    return {cell: set(re.findall(r"^\d{12}", host.run(f"busbar tenant list --config /etc/busbar/{cell}.yaml"), re.MULTILINE)) for cell in CELLS}


def await_uploads(host):
    """`backup enable` returns when the backups have all earlier changes."""
    host.run(f"busbar backup enable {bucket.url}")


def kits(host):
    return {one["cell"]: [kit["id"] for kit in one["result"]["kits"]] for one in json.loads(host.run("busbar kit list --json"))["cells"]}


first, second, third = installed_group.prepare(3)
bucket = buckets.Fake(page_size=1000, host=namespaces.HUB)
options = bucket_options(bucket)
tenants = {}

part("a group of two cells, whose kit leaves the machine")
first.run(f"busbar init --address {first.place.host} --name {installed_group.NAME} --cells 2 --start")
shutil.move(first.home / "hub.kit", WORK / "hub.kit")
piped = options.replace(f"{WORK}/bucket.secret", "/dev/stdin")
first.run(f"cat {WORK}/bucket.secret | busbar backup enable {bucket.url} {piped} --retention-days 9")
equal(first.run(block("Back up", first)).count(": current"), 4)
add(A, "hub")
add(B, "hub-b")
add(MOVED, "hub-b")

part("a later cell gets the kit and the backup")
first.run("busbar cluster grow --cells 3 --start", 180)
equal(kits(first), dict.fromkeys(CELLS, kits(first)["hub"]))
equal(first.run("busbar config get offsite.retentionDays --config /etc/busbar/hub-c.yaml").strip(), "9")
add(C, "hub-c")
harness.make_queue(client("sqs", C, first, "hub-c"), C, "orders", harness.rule_arn(B, "across"))
cluster.route(client("events", B, first, "hub-b"), B, "default", "across", harness.queue_arn(C, "orders"))
check_forwarding(first)
await_uploads(first)
equal(second.run(f"busbar backup verify {bucket.url} --kit {WORK}/hub.kit {options}").count("is whole"), 3)

registry = first.run("busbar cell registry")
incarnations = [name for name in bucket.objects() if "incarnations/" in name]
printed = second.run(block("Rehearse", second), 180)
check(printed.count("The rehearsal has passed") == 3 and "would not find" not in printed, printed)
equal((first.run("busbar cell registry"), [name for name in bucket.objects() if "incarnations/" in name]), (registry, incarnations))

part("an account moves while only the backup of its new cell works, and then the site is lost")
bucket.faults = lambda operation, name: "deny" if operation == "PUT" and not name.startswith("cells/hub-c/") else None
first.run(f"busbar account move {MOVED} --to hub-c")
keep(first, MOVED, "hub-c", "after the move")
first.run(f"busbar backup enable {bucket.url}/cells/hub-c --config /etc/busbar/hub-c.yaml")
refused(first, "busbar backup --status", "Not successful in hub, hub-b.")
first.kill()
bucket.faults = lambda _operation, _name: None

part("a missing backup changes nothing")
hidden = {name: bucket.read(name) for name in bucket.objects() if name.startswith("cells/hub-b/")}
for name in hidden:
    bucket.remove(name)
refused(second, recover(second, "--start --yes"), "To go on without them, add --cell hub --cell hub-c.")
check(not [*(second.etc / "busbar").glob("hub*")])
for name, content in hidden.items():
    bucket.write(name, content)

part("the recovery stops between two cells, and goes on")
refused(second, recover(second, "--yes"), "Start its node, and run this command again")
check((second.etc / "busbar/hub.yaml").exists() and not (second.etc / "busbar/hub-b.yaml").exists())
printed = second.run(block("Recover all cells", second), 300)
check("Cell hub is recovered already" in printed and "keeps the name" not in printed, printed)
check(f"Account {MOVED} has left hub-b" in printed, printed)
equal(hosted(second), {"hub": {A}, "hub-b": {B}, "hub-c": {C, MOVED}})
equal(len({installed_group.leader(second, cell) for cell in CELLS}), 1, "the machine has one name")
equal([kept(second, *place) for place in ((A, "hub"), (B, "hub-b"), (C, "hub-c"))], [{"early"}] * 3)
equal(kept(second, MOVED, "hub-c"), {"early", "after the move"})
check(re.search(rf"{MOVED} .* hub-c +covered", printed := second.run("busbar tenant grants")), printed)
check_forwarding(second)
check("is recovered already" in output(second, recover(second, "--start --set-aside")))

part("the kit is replaced while a cell is down")
second.kill("hub-c")
refused(second, f"busbar kit replace {WORK}/hub-2.kit --from {WORK}/hub.kit --yes", "  - hub-c: ")
second.run("systemctl start busbar@hub-c")
eventually(second, "busbar kit list --config /etc/busbar/hub-c.yaml", "written at")
found = kits(second)
check(found["hub"] == found["hub-b"] != found["hub-c"], found)
check("has replaced all others of hub, hub-b, hub-c" in second.run(block("Replace the kit", second), 180))
equal(kits(second), dict.fromkeys(CELLS, found["hub"]))
keep(second, B, "hub-b", "before its own loss")
await_uploads(second)
refused(third, recover(third, "--rehearse --cell hub-c"), "hub-c, in ")

part("the recovered machine is a group that another one joins")
third.run(f"busbar join {second.run('busbar cell invite').strip()} --start", 180)
equal([len(installed_group.status(third, cell)["members"]) for cell in CELLS], [2] * 3)

part("a move with working backups, and the loss of its source at once")
# Only the move itself can then bring its steps into this backup.
second.run("busbar config set offsite.intervalSeconds 300 --config /etc/busbar/hub-b.yaml")
second.run(f"busbar account move {MOVED} --to hub-b")
second.run(f"busbar account move {MOVED} --to hub")
second.kill("hub-b")
third.kill("hub-b")
has_waited = not any("lacks the last step of the move" in host.logs("hub-b").read_text() for host in (second, third))
print(f"the move has waited for the backup: {has_waited}")
printed = second.run(block("Recover one cell", second, kit="hub-2.kit"), 180)
check("keeps the name" not in printed and not (has_waited and "has left" in printed), printed)
equal(hosted(second), {"hub": {A, MOVED}, "hub-b": {B}, "hub-c": {C}})
equal(kept(second, B, "hub-b"), {"before its own loss"})
check_forwarding(second)

invite, join = block("Recover one cell", third, 1).replace("hub-2", installed_group.status(third, "hub")["node"]).split("sudo systemctl stop")
token = second.run(invite.replace("exec 2>&1", "")).strip()
third.run("sudo systemctl stop" + join.replace("TOKEN", token).replace(" --yes", ""), 180)
equal(len(installed_group.status(third, "hub-b")["members"]), 2)
equal({(title, index) for title, found in blocks.items() for index in range(len(found))}, executed)
