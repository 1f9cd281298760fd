"""A cell of five loses two members at a time, and its quorum depends on one that is far behind on a slow link."""

import os
import subprocess

import slow_cell  # First, because it prepares what the others read.

# isort: split

import cluster
import namespaces
from cell_load import Load
from harness import check, equal, page, part, until
from slow_cell import serving, store, stored

STORE_MEGABYTES, MISSED_MEGABYTES, GROWTH_MEGABYTES = 200, 80, 150


def command(member, *arguments):
    result = subprocess.run([cluster.BUSBAR, *arguments, "--admin", member.admin_url], check=False, capture_output=True, text=True, timeout=60)
    return result.stdout + result.stderr


def await_spare(count, seconds=120):
    return cell._until(
        f"{count} members may fail", lambda: next((m for m in cell.members if m.view().get("spareMembers") == count), None), seconds
    )


def purge_obstacle(member):
    return member.get("/encryption").get("obstacle") or ""


def stage(member):
    return member.seen_by(member).get("catchUp", {}).get("stage")


cell = slow_cell.make(5)
small = cell.members[-1]
small.disk = namespaces.SmallDisk(small.data, 1_200)
cell.start()

part("two members fail at once, one of them the leader")
leader = await_spare(2)
load = Load(cell.members)
load.await_more()
lost = [leader, cell.others(leader)[0]]
for member in lost:
    member.kill()
serving(cell, cell.others(*lost))
load.await_more()
for member in lost:
    member.start()
leader = await_spare(2)
load.finish()

part("a purge waits for an absent member, and all others keep their log for it")
if leader is small:
    leader.run("cell", "hand-over")
    leader = serving(cell, cell.others(small))
    await_spare(2)
sent = store(leader, STORE_MEGABYTES)
absent = cell.others(leader, small)[0]
until("the member has everything", lambda: absent.seen_by(leader).get("missingEntries") == 0, 60)
absent.kill()
sent += store(leader, MISSED_MEGABYTES)
# Wrapping the store key again purges the former wrapping, as a new key does.
leader.run("encryption", "rotate", "--force")
until("the purge names the absent member", lambda: f"keep their old log for {absent.name}" in purge_obstacle(leader), 30)

part("the leader and another member are lost, and the absent one restores the quorum from the log")
lost = [leader, cell.others(leader, absent, small)[0]]
for member in lost:
    member.kill()
elected = cell.others(absent, *lost)
absent.limit_link(40)
absent.start()
until("an elected member says whom it awaits", lambda: any(f"{absent.name} is catching up" in m.view()["summary"] for m in elected), 60)
equal(page("/readyz", absent.admin_url)[0], 503, "readiness of a member that is behind")
leader = serving(cell, elected, 120)
until("the member is ready", lambda: page("/readyz", absent.admin_url)[0] == 200, 60)
equal(absent.said("needs a checkpoint"), 0, "checkpoints")
absent.restore_link()
equal(stored(leader), sent)
for member in lost:
    member.start()
leader = await_spare(2)
until("the purge completes", lambda: not purge_obstacle(leader), 120)

part("a forced purge leaves an absent member behind the log")
if leader is small:
    leader.run("cell", "hand-over")
    leader = serving(cell, cell.others(small))
    await_spare(2)
until("the purge is over", lambda: leader.run("cell", "force-purge").strip() == "No purge is in progress.", 30)
last = small.view()["commitIndex"]
small.kill()
sent += store(leader, GROWTH_MEGABYTES)
until("the others have everything", lambda: all(m.seen_by(leader).get("missingEntries") == 0 for m in cell.others(leader, small)), 60)
leader.run("encryption", "rotate", "--force")
check("drop their old log" in leader.run("cell", "force-purge"), "a purge can be forced as soon as it has begun")
until("the logs are truncated", lambda: all(m.view()["firstIndex"] > last + 1 for m in cell.others(small)), 60)
until("the purge waits only for that member's files", lambda: purge_obstacle(leader) == f"old files remain on {small.name}", 60)

part("the quorum needs that member, whose disk has no room for a copy")
lost = [leader, cell.others(leader, small)[0]]
for member in lost:
    member.kill()
elected = cell.others(small, *lost)
small.disk.fill(70)
small.limit_link(200)
small.start()
until("the member waits for space", lambda: stage(small) == "space", 120)
until("the doctor names the cause", lambda: f"while {small.name} needs" in command(elected[0], "doctor"), 60)
check("more free disk space" in command(small, "cell", "status"), command(small, "cell", "status"))
check(os.path.exists(f"{small.data}/rocksdb/CURRENT"), "the store stays while its deletion would not help")

part("with room for one copy, it deletes its outdated store, and resumes after a crash")
os.truncate(small.disk.filler, os.path.getsize(small.disk.filler) - (GROWTH_MEGABYTES + 100 << 20))
until("a part of the copy is there", lambda: small.seen_by(small).get("catchUp", {}).get("doneBytes", 0) > 50 << 20, 120)
equal(small.said("deleting this member's outdated store"), 1, "deletions")
equal(page("/readyz", small.admin_url)[0], 503, "readiness of a member that fetches a copy")
small.kill()
small.start()
leader = serving(cell, [*elected, small], 300)
for member in lost:
    member.start()
leader = await_spare(2)
until("the purge completes", lambda: not purge_obstacle(leader), 120)
leader.run("cell", "hand-over", small.name)
equal(stored(serving(cell, [small])), sent)
scrub = subprocess.run([cluster.BUSBAR, "store", "scrub", "--admin", small.admin_url], check=False, capture_output=True, text=True, timeout=600)
equal(scrub.returncode, 0, scrub.stdout + scrub.stderr)
