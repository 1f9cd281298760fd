"""Executes the runbooks on backup and recovery for a whole group, with the kit from before it had its last cell."""

import re
import shutil

import cluster
import harness
import installed_group
from group_recovery_scene import (
    CELLS,
    MOVED,
    C,
    add,
    await_uploads,
    block,
    blocks,
    bucket,
    check_forwarding,
    client,
    executed,
    first,
    hosted,
    keep,
    kept,
    kits,
    options,
    recover,
    second,
    third,
)
from harness import A, B, check, equal, part
from installed_hosts import WORK
from recovery_scene import eventually, output, refused

part("a group of two cells, whose kit leaves the machine")
first.run(f"busbar init --address {first.place.host} --name {installed_group.NAME} --cells 2 --start")
shutil.move(first.home / "hub.kit", WORK / "hub.kit")
piped = options.replace(f"{WORK}/bucket.secret", "/dev/stdin")
first.run(f"cat {WORK}/bucket.secret | busbar backup enable {bucket.url} {piped} --retention-days 9")
equal(first.run(block("Back up a cell group", first)).count(": current"), 4)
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
printed = second.run(block("Recover all cells of a group", second), 300)
check("Cell hub is recovered already" in printed and "keeps the name" not in printed, printed)
check(f"Account {MOVED} has left hub-b" in printed, printed)
equal(hosted(second), {"hub": {A}, "hub-b": {B}, "hub-c": {C, MOVED}})
equal(len({installed_group.leader(second, cell) for cell in CELLS}), 1, "the machine has one name")
equal([kept(second, *place) for place in ((A, "hub"), (B, "hub-b"), (C, "hub-c"))], [{"early"}] * 3)
equal(kept(second, MOVED, "hub-c"), {"early", "after the move"})
check(re.search(rf"{MOVED} .* hub-c +covered", printed := second.run("busbar tenant grants")), printed)
check_forwarding(second)
for selection in ("", " --cell hub"):
    check("is recovered already" in output(second, recover(second, f"--start --set-aside{selection}")))

part("the kit is replaced while a cell is down")
second.kill("hub-c")
refused(second, f"busbar kit replace {WORK}/hub-2.kit --from {WORK}/hub.kit --yes", "  - hub-c: ")
second.run("systemctl start busbar@hub-c")
eventually(second, "busbar kit list --config /etc/busbar/hub-c.yaml", "written at")
found = kits(second)
check(found["hub"] == found["hub-b"] != found["hub-c"], found)
check("has replaced all others of hub, hub-b, hub-c" in second.run(block("Replace the kit", second), 180))
equal(kits(second), dict.fromkeys(CELLS, found["hub"]))
await_uploads(second)
refused(third, recover(third, "--rehearse --cell hub-c"), "hub-c, in ")

part("the recovered machine is a group that another one joins")
third.run(f"busbar join {second.run('busbar cell invite').strip()} --start", 180)
equal([len(installed_group.status(third, cell)["members"]) for cell in CELLS], [2] * 3)
# group_cell_loss.py executes the others.
equal({(title, index) for title, found in blocks.items() for index in range(len(found))} - executed, {("Recover one cell of a group", index) for index in (0, 1)})
