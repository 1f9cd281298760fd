"""One cell of a group loses all its members just after an account has left it, and comes back beside the other one."""

import installed_group
from group_recovery_scene import (
    MOVED,
    add,
    await_uploads,
    block,
    bucket,
    first,
    hosted,
    kept,
    options,
    second,
)
from harness import A, B, check, equal, part
from installed_hosts import WORK

first.run(f"busbar init --address {first.place.host} --name {installed_group.NAME} --cells 2 --kit {WORK}/hub.kit --start")
first.run(f"busbar backup enable {bucket.url} {options}")
add(A, "hub")
add(B, "hub-b")
add(MOVED, "hub-b")
second.run(f"busbar join {first.run('busbar cell invite').strip()} --start", 180)
await_uploads(first)

part("only the move itself can bring its steps into the backup of its source")
first.run("busbar config set offsite.intervalSeconds 300 --config /etc/busbar/hub-b.yaml")
first.run(f"busbar account move {MOVED} --to hub")
for host in (first, second):
    host.kill("hub-b")
# On a busy machine, the wait may end first. The recovery then removes the second copy.
has_waited = not any("lacks the last step of the move" in host.logs("hub-b").read_text() for host in (first, second))
part(f"the move has waited for the backup: {has_waited}")

recovery = block("Recover one cell of a group", first)
printed = first.run(recovery.replace("--cell hub-b", "--cell hub-b --config /etc/busbar/hub.yaml --data /var/lib/busbar/hub"), 180)
check("keeps the name" not in printed and not (has_waited and "has left" in printed), printed)
equal(hosted(first, ["hub", "hub-b"]), {"hub": {A, MOVED}, "hub-b": {B}})
equal([kept(first, B, "hub-b"), kept(first, MOVED, "hub")], [{"early"}] * 2)

part("a cell with one member gets no new tenant")
printed = first.run("busbar tenant add 555566667777 2>&1")
check("no account goes to hub-b" in printed and "555566667777" in hosted(first, ["hub"])["hub"], printed)

invite, join = block("Recover one cell of a group", second, 1).removeprefix("exec 2>&1").split("# on hub-2")
second.run(join.replace("TOKEN", first.run(invite).strip()).replace(" --yes", ""), 180)
equal(len(installed_group.status(second, "hub-b")["members"]), 2)

part("a new machine gets a name that no cell has")
first.run("systemctl stop busbar@hub")
second.run("systemctl stop busbar@hub")
first.run(recovery.replace("hub-b", "hub"), 180)
printed = first.run("busbar cell invite 2>&1")
check("The invitation of hub-" in printed and "of hub-2 " not in printed, printed)
