"""No file or backup of an encrypted store contains a payload, and crashes during its conversion lose nothing.

Arguments: `node` or `cell`, then `new` or `converted`. Before a conversion, the same search must find every payload.
"""

import sys
from pathlib import Path

from root_key_scene import ACCOUNT, WORK, await_encrypted, new_key, use

# isort: split

import cluster
from cell_members import Cell
from harness import check, equal, part, until
from marked_payloads import NAMES, SETTINGS, Payloads
from plaintext_search import mark, search

cell = Cell() if sys.argv[1] == "cell" else None
is_converted = sys.argv[2] == "converted"
nodes = cell.members if cell else [cluster.Node("west", "west-1", [ACCOUNT])]
directories = [node.directory for node in nodes]


def await_leader():
    return cell._until("a member serves", lambda: next((m for m in nodes if m.view().get("serving")), None), 60) if cell else nodes[0]


def start():
    (cell or nodes[0]).start()
    return await_leader()


def stop():
    cluster.stop_all(nodes, 60)


def crash(victim):
    """In a cell, another member takes over before the victim returns."""
    victim.kill()
    await_leader()
    victim.start()
    if cell:
        cell.await_whole()
    return await_leader()


def configure_key():
    key = new_key("root.key")
    for node in nodes:
        use(node, key)


def expect_plaintext():
    found, copied = search(NAMES, *directories), search(NAMES, WORK / "plain-backup")
    # Recovery turns the write-ahead log into tables.
    start()
    stop()
    found |= search(NAMES, *directories)
    equal({name for name, _, _ in found}, set(NAMES), "marks in the store")
    equal(set(NAMES) - {name for name, _, _ in copied} - {"excerpt", "deleted"}, set(), "marks missing from the backup")
    equal({form for _, _, form in found | copied}, {"raw", "zstd", "lz4"})
    folders = {Path(path).parent.name for _, path, _ in found}
    check(folders >= {"journal", "rocksdb", "history"} | ({"log"} if cell else set()), folders)


def await_progress(node, has_reached):
    def status():
        found = node.get("/encryption")
        return found if has_reached(found) or found["state"] in ("purging", "on") else None

    return until("the conversion advances", status, 90)


for one in nodes:
    one.extra.update(SETTINGS)
    one.has_root_key = False
if not is_converted:
    configure_key()
leader = start()
payloads = Payloads(leader)
check(mark("excerpt") in leader.run("explain", payloads.unmatched), "explain quotes the event")

if is_converted:
    part("without encryption, the search finds every mark")
    leader.run("backup", str(WORK / "plain-backup"))
    stop()
    expect_plaintext()
    configure_key()
    leader = start()
    payloads.publish(leader)
    leader.run("encryption", "enable", "--no-wait")
    # At once, while rows are rewritten, and during the purge.
    for condition in (lambda _: True, lambda status: status["convertedRows"] > 0, lambda _: False):
        reached = await_progress(leader, condition)
        part(f"SIGKILL in the state {reached['state']}, after {reached['convertedRows']} rows")
        leader = crash(leader)
        payloads.publish(leader)
    await_encrypted(leader)
elif cell:
    part("a member gets a checkpoint, and leads")
    standby = cell.others(leader)[0]
    standby.kill()
    Path(standby.data, "rocksdb/CURRENT").unlink()
    standby.start()
    payloads.publish(leader)
    last = leader.view()["commitIndex"]
    until("the member has caught up", lambda: standby.view().get("appliedIndex", 0) >= last, 60)
    cell.await_whole().run("cell", "hand-over", standby.name)
    cell.await_active([standby])

part("no file has a mark")
(cell or leader).kill()
equal(search(NAMES, *directories), set())

part("everything is delivered, and no backup has a mark")
leader = start()
leader.run("backup", str(WORK / "backup"))
payloads.collect(leader)
stop()
equal(search(NAMES, WORK / "backup", *directories), set())
