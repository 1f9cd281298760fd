"""Disks of a cell fail or go back in time, and the members notice it."""

import os
import shutil

from cell_members import Cell  # First, because it prepares what the others read.

from bad_disk import BadDisk
from cell_messages import await_messages, await_standbys, fill
from harness import check, equal, page, part, until


def buses(member):
    return {bus["Name"] for bus in member.service("events").list_event_buses()["EventBuses"]}


def await_outside(member):
    until(f"{member.name} waits to be added", lambda: member.view().get("obstacle") == "waiting to be added", 60)


def has_failed_takeover(member):
    """Whether the member was elected, and its store failed before it served."""
    texts = ("this member was elected leader", "the member serves as the leader", "the standby's store failed")
    steps = [text for line in member.log() for text in texts if text in str(line)]
    return (texts[0], texts[2]) in zip(steps, steps[1:])


def await_alone(member, warnings):
    member.is_alone = True
    member.start()
    until(f"{member.name} is ready", lambda: page("/readyz", member.admin_url)[0] == 200, 60)
    equal(member.said("may lack the latest changes"), warnings, "warnings")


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
disk.fail(".sst")
await_standbys(former, standbys)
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
third.stop()
copy(third.data, third.data + ".left")
log, damaged = (os.path.join(third.data, name) for name in ("cell", "cell.damaged"))

part("as a lone node without its log, the third warns")
await_alone(third, warnings=1)
third.stop()

part("the log that was put aside has the lost changes")
copy(third.data + ".left", third.data)
shutil.rmtree(log)
os.rename(damaged, log)
third.go_alone(0, "Start the node")
await_alone(third, warnings=0)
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
await_standbys(third, standbys)
# The former active member may still begin anew, so the cell needs the other one for the first removal.
for member in [active, *cell.others(active, third)]:
    third.run("cell", "remove", member.name)
    member.kill()
third.stop()
check(os.path.isdir(damaged), os.listdir(third.data))
await_alone(third, warnings=0)
