"""The root key in a cell: a member with a wrong one, a rotation, and failovers while no member can read its key."""

import base64
import subprocess
from pathlib import Path

from root_key_scene import (
    await_encrypted,
    command,
    data_files,
    expect_message,
    new_key,
    store_message,
    use,
)

# isort: split

import cluster
import harness
from cell_members import Cell
from harness import check, part, until


def await_leader(*members):
    return cell._until("a member serves", lambda: next((m for m in members if m.view().get("serving")), None), 60)


def await_causes(observer, member, *expected):
    def causes():
        found = (m.get("unfit") for m in observer.view().get("members", []) if m["name"] == member.name)
        return [[problem["cause"] for problem in problems] for problems in found if problems is not None]

    cell._until(f"{member.name} has the causes {expected}", lambda: causes() == [list(expected)], 60)


def await_keys():
    for member in cell.members:
        until(f"{member.name} has the key", lambda member=member: member.metrics().get("busbar_root_key_usable") == 1, 60)


cell = Cell()
old, new, wrong = (new_key(name) for name in ("old.key", "new.key", "wrong.key"))
for one in cell.members:
    use(one, old)
leader = await_leader(cell.start().await_whole())
await_encrypted(leader)
store_message(leader)
fit, unfit = cell.others(leader)

part("a member with the wrong key votes, and does not lead")
unfit.kill()
use(unfit, wrong)
unfit.start()
await_causes(leader, unfit, "rootKey")
command(leader, 1, "wrong.key", "doctor")
leader.kill()
expect_message(await_leader(fit))
leader.start()
cell.await_whole()

part("a rotation needs the new key on all members")
for one in (leader, fit):
    use(one, new, old)
command(leader, 1, unfit.name, "encryption", "rotate")
use(unfit, new, old)
command(leader, 0, new["file"], "encryption", "rotate")
await_causes(fit, unfit)

part("a failover during a rotation loses nothing")
for number in range(harness.rounds(0, long=5)):
    for one in cell.members:
        use(one, *((new, old) if number % 2 else (old, new)))
    leader = await_leader(cell.await_whole())
    calls = leader.metrics()["busbar_root_key_calls_total"]
    with subprocess.Popen([cluster.BUSBAR, "encryption", "rotate", "--admin", leader.admin_url]):
        until("the rotation begins", lambda node=leader, calls=calls: node.metrics()["busbar_root_key_calls_total"] > calls)
        leader.kill()
    expect_message(await_leader(*cell.others(leader)))
    leader.start()

part("members that have run keep leading without the key holder")
await_keys()
texts = {key["file"]: Path(key["file"]).read_text().strip() for key in (old, new)}
for path in texts:
    Path(path).unlink()
leader = await_leader(cell.await_whole())
for giver, taker in ((leader, cell.others(leader)[0]), (cell.others(leader)[0], leader)):
    cell.await_whole()
    giver.run("cell", "hand-over", taker.name)
    expect_message(await_leader(taker))

part("no data directory has a root key")
cell.kill()
forms = [form for text in texts.values() for form in (text.encode(), bytes.fromhex(text), base64.b64encode(bytes.fromhex(text)))]
for path in (path for one in cell.members for path in data_files(one)):
    content = path.read_bytes()
    check(not any(form in content for form in forms), path)

part("a cell without a key waits, and serves once one member has it")
for path, text in texts.items():
    Path(path).write_text(text)
for one in cell.members:
    use(one, wrong)
cluster.start_all(cell.members)
waiting = cell._until("a leader waits", lambda: next((m for m in cell.members if m.said("waiting for the root key")), None), 60)
fit = cell.others(waiting)[0]
use(fit, new, old)
expect_message(await_leader(fit))
