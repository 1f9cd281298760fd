"""A queue that was purged by mistake comes back: from a backup of the cell, and from the log of a node until just before."""

import math
import os
import secrets
import subprocess
import threading
import time
from pathlib import Path

from by_hand import ACCOUNT

import cluster
import harness
from cell_members import Cell
from harness import check, equal, part

BACKUP = os.path.join(harness.WORK, "backup")
MOVED, LATER, REMOVED = "222233334444", "333344445555", "444455556666"


def restore(status, *arguments):
    """Runs the command, which must end with a status; returns what it printed."""
    result = subprocess.run(
        [cluster.BUSBAR, "restore", BACKUP, *arguments], capture_output=True, text=True, timeout=120,
    )
    equal(result.returncode, status, f"restore {arguments}: {result.stdout}{result.stderr}")
    return result.stdout + result.stderr


def url(member):
    return f"{member.api_url}/{ACCOUNT}/kept"


def send(member, name, count):
    """Sends messages in several seconds; returns their bodies."""
    sqs, bodies = member.service("sqs"), [f"{name} {number}" for number in range(count)]
    for body in bodies:
        sqs.send_message(QueueUrl=url(member), MessageBody=body)
        threading.Event().wait(0.1)
    return bodies


def quiet_second():
    """A time after everything so far. Nothing happens until more than a second later."""
    moment = math.ceil(time.time())
    threading.Event().wait(moment + 1.1 - time.time())
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment))


part("a cell with messages, and a backup")
cell = Cell()
sealing = Path(harness.WORK, "sealing")
sealing.touch(0o600)
sealing.write_text(secrets.token_hex(32))
for member in cell.members:
    member.extra["identities"] = {"file": f"{member.directory}/data/identities.json", "sealingKeyFile": str(sealing)}
active = cell.start().await_active()
for account in (MOVED, REMOVED):
    active.run("tenant", "add", account, "--config", active._write_configuration())
active.service("sqs").create_queue(QueueName="kept")
active.service("events").create_event_bus(Name="first")
early = quiet_second()
bodies = send(active, "before the backup", 20)
active.run("backup", BACKUP)

part("more messages and a bus, and then a mistake")
active.service("events").create_event_bus(Name="second")
active.run("tenant", "add", LATER, "--config", active._write_configuration())
bodies += send(active, "after the backup", 30)
moment = quiet_second()
active.service("sqs").purge_queue(QueueUrl=url(active))
active.service("events").delete_event_bus(Name="second")
active.run("tenant", "remove", REMOVED, "--yes", "--config", active._write_configuration())
harness.expect_nothing(active.service("sqs"), url(active))
check("reaches back to 20" in active.run("cell", "status"), "the status tells how far the log reaches")

part("the log of a node that runs is refused")
data = [os.path.join(member.directory, "data") for member in cell.members]
source = data[cell.members.index(active)]
check("belongs to a node that runs" in restore(1, "--data", os.path.join(harness.WORK, "x"), "--log", source))

part("all nodes stop, and one is restored until just before the mistake")
cluster.stop_all(cell.members, 40)
first = active
for member in cell.others(first):
    subprocess.run([cluster.BUSBAR, "restore", "--empty", "--config", member._write_configuration()], check=True, timeout=120)
arguments = ["--config", first._write_configuration()]
check("is before the backup" in restore(1, *arguments, "--until", early))
text = restore(0, *arguments, "--until", moment)
check("The last changes from the log are of " in text and f"not hosted: {REMOVED}" in text, text)
check("no table declares" not in text and f"Moved the former store to {source}/former." in text, text)

part("a second attempt finds the log where the first has put it, also if the directory was moved by hand")
check("The last changes from the log are of " in restore(0, *arguments, "--until", moment))
os.rename(source, source + ".former")
check(f"not hosted: {REMOVED}" in restore(0, *arguments, "--log", source + ".former/former", "--until", moment))

part("a new cell begins with everything but the tenants that were removed after that time, or before its start")
first.run("tenant", "remove", MOVED, "--yes", "--config", first._write_configuration())
cell.start()
equal(cell.await_active().get("/accounts")["accounts"], [ACCOUNT, LATER])
for member in cell.members:
    names = [bus["Name"] for bus in member.service("events").list_event_buses()["EventBuses"]]
    equal(sorted(names), ["default", "first", "second"], f"buses at {member.name}")
equal(sorted(harness.drain(first.service("sqs"), url(first))), sorted(bodies), "messages")
