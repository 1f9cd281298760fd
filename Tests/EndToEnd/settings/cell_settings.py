"""Commands change a whole cell, and a restored cell has the settings of its backup instead of those of its file."""

import os
import shutil

from by_hand import ACCOUNT

# isort: split

import buckets
import cell_members
import harness
import settings_tools as tools
from harness import check, entry, equal, part, until
from settings_tools import ask, busbar

fifteen = [entry(number) for number in range(15)]


def await_backup(member, url):
    until("the backup is current", lambda: {"url": url, "state": "current"}.items() <= tools.offsite(member).items())


def warnings(member):
    return [finding for finding in member.get("/doctor")["findings"] if finding["check"] == "settings"]


cell = cell_members.Cell()
for member in cell.members:
    member.extra["endpoints"] = tools.sealing()
leader = cell.start().await_active()
cell.await_whole()
standby, other = cell.others(leader)

part("a standby takes commands, and the leader hands over where a setting needs that")
ask(standby, "config", "set", "schedules.missed", "skip", says="is changed, and in force")
check(leader.is_active)
ask(standby, "config", "set", "limits.entriesPerPutEvents", "20", says="hands over")
harness.put(standby.service("events"), *fifteen)
leader = cell.await_active()
cell.await_whole()
standby, other = cell.others(leader)
equal(warnings(leader), [])

part("a member that cannot confirm its access stops the command")
directory, bucket = buckets.Directory(), buckets.Fake()
other.stop()
ask(standby, "backup", "enable", directory.url, status=1, says=f"{other.name}: ")
equal((tools.offsite(leader), directory.objects()), ({}, {}))
other.start()
cell.await_whole()
ask(standby, "backup", "enable", directory.url, says=f"{other.name} can use the bucket")

part("the backup moves to a bucket, and the next leader continues it")
ask(standby, "backup", "enable", bucket.url, *tools.credentials(bucket), "--standby", "dr.example.com", says=": current")
leader.kill()
former, leader = leader, cell.await_active(among=cell.others(leader))
await_backup(leader, bucket.url)
former.start()
cell.await_whole()

part("one member's file adds networks and an account")
old = cell.members[0]
editor = cell.members[1]
editor.extra["endpoints"] = {**tools.sealing(), "allowedNetworks": ["127.0.0.0/8"]}
editor.extra["accounts"] = [{
    "id": ACCOUNT, "keys": [*editor.configuration["accounts"][0]["keys"], {"id": "AKIALATER", "secret": "a-later-secret-of-many-letters"}],
}]
equal(editor.ask_to_reload()[0], 0)
equal(tools.history(old, "endpoints"), [[f"the file of {editor.name}", '["127.0.0.0/8"]']])
backup = os.path.join(harness.WORK, "backup")
ask(cell.await_active(), "backup", backup)
cell.kill()
for member in cell.members:
    equal(tools.has_text(member.directory, buckets.SECRET), [])

part("a cell of one member is restored with the other file")
shutil.rmtree(old.data)
old.everyone = [old]
old.extra["offsite"] = {"suspended": True}
busbar("restore", backup, "--data", old.data)
objects = bucket.objects()
old.start()
until("the restored cell serves", lambda: harness.page("/readyz", old.admin_url)[0] == 200)
equal(ask(old, "config", "get", "endpoints.allowedNetworks"), "[127.0.0.0/8]\n")
equal(ask(old, "config", "get", "offsite.standby"), "[dr.example.com]\n")
harness.put(old.service("events"), *fifteen)
later = harness.patient_session("AKIALATER", "a-later-secret-of-many-letters", region_name=harness.REGION).client("events", endpoint_url=old.api_url)
harness.put(later, entry(1))
check("endpoints.allowedNetworks: only in the cell" in old.get("/cell/state")["differences"])
equal((tools.offsite(old), bucket.objects()), ({}, objects))

part("without a standby, the member begins anew")
ask(old, "config", "unset", "limits.entriesPerPutEvents", says="in force")
harness.fails("ValidationException", "", old.service("events").put_events, Entries=fifteen)
cell.kill()
