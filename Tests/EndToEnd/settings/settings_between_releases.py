"""A cell with the section `offsite` is upgraded. Its backup goes on under leaders of both releases, and then becomes shared."""

import sys

import by_hand  # noqa: F401

# isort: split

import buckets
import cell_members
import cluster
import settings_tools as tools
from harness import equal, part, until
from settings_tools import ask


def unfit():
    return [view["unfit"] for view in cell.await_active().view().get("members", []) if view.get("unfit")]


def lead(member):
    cell.await_whole()
    if not member.is_active:
        member.run("cell", "hand-over", member.name)
    until(f"{member.name} leads", lambda: member.is_active)
    until("the backup is current", lambda: tools.offsite(member).get("state") == "current")
    cell.await_whole()


def upgrade(member):
    member.stop()
    member.program = cluster.BUSBAR
    member.start()


bucket, cell = buckets.Directory(), cell_members.Cell()
for one in cell.members:
    one.program = sys.argv[1]
    one.extra["offsite"] = bucket.section(retentionDays=3)
first, second, third = cell.members
cell.start().await_active()
lead(third)

part("leaders of both releases upload, and a command names the members that would undo it")
upgrade(first)
lead(first)
ask(first, "config", "set", "maximumHops", "3", status=1, says=f"upgrade {second.name}, {third.name} first")
ask(first, "backup", "disable", "--yes", status=1, says="upgrade")
equal(ask(first, "config", "get", "offsite.retentionDays"), "3\n")
lead(third)
equal(unfit(), [])

part("after the upgrade, one file changes the cell")
upgrade(second)
cell.await_whole()
upgrade(third)
lead(first)
second.extra["offsite"]["retentionDays"] = 5
until("the edit applies", lambda: "offsite.retentionDays: changed" in second.ask_to_reload()[1])
equal(ask(first, "config", "get", "offsite.retentionDays"), "5\n")
ask(first, "config", "set", "offsite.standby", "[dr.example.com]", says="in force")
lead(third)
equal(unfit(), [])
cell.kill()
