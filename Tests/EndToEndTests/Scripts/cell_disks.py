"""Disks of a cell fail or go back in time, and the members notice it."""

import os
import shutil

from cell_members import Cell  # First, because it prepares what the others read.

from bad_disk import BadDisk
from cell_messages import await_messages, await_standbys, fill
from harness import check, equal, page, part, until


def buses(member):
    return {bus["Name"] for bus in member.service("events").list_event_buses()["EventBuses"]}


def await_ready(member):
    until(f"{member.name} is ready", lambda: page("/readyz", member.admin_url)[0] == 200, 60)


def await_outside(member):
    until(f"{member.name} waits to be added", lambda: member.view().get("obstacle") == "waiting to be added", 60)


def has_failed_takeover(member):
    """Whether the member was elected, and its store failed before it served."""
    elected = member.said("this member takes over") > member.said("the member is active")
    return elected and any("the standby's store failed" in str(line) for line in member.log())


def copy(source, target):
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target)


disk = BadDisk("tables")
with disk:
    cell = Cell().start()
former = cell.await_active()
standbys = cell.others(former)

part("standbys cannot write their rows when the active member fails")
fill(former)
await_standbys(former, standbys)
disk.fail(".sst")
former.kill()
until("a takeover fails", lambda: any(map(has_failed_takeover, standbys)), 60)
disk.fail("")
await_messages(cell.await_active(standbys))
former.start()

part("two machines start with older copies of their data")
third = cell.await_whole()
standbys = cell.others(third)
for member in standbys:
    member.kill()
    copy(member.data, member.data + ".old")
    member.start()
    await_standbys(third, standbys)
third.service("events").create_event_bus(Name="lost")
cell.kill()
for member in standbys:
    copy(member.data + ".old", member.data)
    member.start()
active = cell.await_active(standbys)
active.service("events").create_event_bus(Name="new")
third.start()
until("the third member leaves", lambda: third.said("other members have lost changes"), 60)
await_outside(third)
check(os.path.isdir(os.path.join(third.data, "cell.damaged")), os.listdir(third.data))
third.stop()

part("as a lone node, the third has the changes, and warns")
copy(third.data, third.data + ".left")
third.is_alone = True
third.start()
await_ready(third)
equal(third.said("may lack the latest changes"), 1, "warnings")
equal(buses(third) & {"lost", "new"}, {"lost"}, "buses of the lone node")
third.stop()

part("added again, the third has the data of the others")
copy(third.data + ".left", third.data)
third.is_alone = False
third.start()
await_outside(third)
active = cell.await_active(standbys)
active.run("cell", "remove", third.name)
active.run("cell", "add", third.name, third.peer_address)
cell.await_whole()
active.run("cell", "hand-over", third.name)
cell.await_active([third])
equal(buses(third) & {"lost", "new"}, {"new"}, "buses of the cell")

part("the log that was put aside does not belong to the new store")
cell.await_whole()
for member in standbys:
    third.run("cell", "remove", member.name)
    member.kill()
third.stop()
third.is_alone = True
third.start()
await_ready(third)
equal(third.said("may lack the latest changes"), 0, "warnings")
