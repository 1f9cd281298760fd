"""A cell of three nodes, each in a network of its own: links are cut, disks are full, and a disk is slow."""

import pathlib
import secrets
import signal
import statistics
import subprocess
import threading
import time

import cell_members  # First, because it prepares what the others read.
import namespaces
from bad_disk import BadDisk
from botocore.exceptions import BotoCoreError, ClientError
from cell_load import ONCE, Load
from harness import LONG, check, part, until

obstacle = namespaces.enter()
check(not obstacle, obstacle)


class Member(cell_members.Member):
    """A member that starts in its own network, with a small disk that can be slow."""

    def settle(self, number):
        self.place = namespaces.Place(number)
        self.disk = namespaces.SmallDisk(f"{self.directory}/data", 700)
        self.slowness = BadDisk(self.name)

    def launch(self):
        with self.place, self.slowness:
            super().launch()


def fails_inside(member):
    """Whether a client that is cut off together with a member gets no acknowledgement there."""
    found = []

    def put():
        with member.place:
            try:
                member.service("events", ONCE).put_rule(Name="cut-off", EventPattern='{"source":["none"]}')
                found.append("acknowledged")
            except (BotoCoreError, ClientError) as failure:
                found.append(type(failure).__name__)

    thread = threading.Thread(target=put)
    thread.start()
    thread.join(60)
    check(found and found != ["acknowledged"], f"{member.name} is alone: {found or 'no answer'}")


def log_megabytes(member):
    sizes = subprocess.run(["du", "-sm", f"{member.data}/cell"], capture_output=True, text=True, check=False)
    return int(sizes.stdout.split()[0])


def takes_messages():
    try:
        return cell.await_active().service("sqs", ONCE).send_message(QueueUrl="bulk", MessageBody="again")
    except (BotoCoreError, ClientError):
        return False


def cut_off(member):
    """Cuts a member's link and joins it again; returns how long no call was acknowledged."""
    was_active = member is cell.await_active()
    gap = load.gap_after(member.place.cut)
    load.await_more()
    fails_inside(member)
    member.place.join()
    cell.await_whole()
    print(f"  {member.name}, {'active' if was_active else 'standby'}: {gap:.2f} s", flush=True)
    return gap


def time_of_a_call(member, calls=15):
    """The median in seconds."""
    events, times = member.service("events", ONCE), []
    for number in range(calls):
        began = time.monotonic()
        events.put_rule(Name="measured", EventPattern='{"source":["none"]}', Description=str(number))
        times.append(time.monotonic() - began)
    return statistics.median(times)


cell_members.Member = Member
ports = {"api": 8000, "admin": 9000, "peers": 7000}
cell = cell_members.Cell([f"10.99.0.{n}" for n in (1, 2, 3)], ports)
for number, one in enumerate(cell.members):
    one.settle(number + 1)
part("three members, each in a network of its own")
cell.start()
load = Load(cell.members)
load.await_more()

part("members are cut off in turn, last the active one")
gaps = [cut_off(member) for member in (cell.members if LONG else cell.others(cell.await_active())[:1])]
gaps.append(cut_off(cell.await_active()))

part("two members do not reach each other, but the third reaches both")
active = cell.await_active()
first, second = cell.others(active)
for pair in ((active, first), (first, second)):
    with pair[0].place.apart_from(pair[1].place):
        for _ in range(5 if LONG else 3):
            load.await_more(200)
cell.await_whole()

part("the disk of a standby is full")
active = cell.await_active()
standby = cell.others(active)[0]
standby.disk.fill()
load.await_more(1_000)
until("doctor names the disk", lambda: any(
    one["subject"] == standby.name and (one["check"] == "disk" or "the disk is full" in one["problem"])
    for one in active.get("/doctor")["findings"]
))
standby.disk.empty()
load.await_more()
if standby.process.poll() is not None:
    standby.start()
cell.await_whole()

part("the disk of the active member gets full, and another one takes over")
active = cell.await_active()
# The disk counts as full below 18 MB. The log can only go once the store has written its changes, which needs the reserve.
active.disk.fill(17)
until("its log is short", lambda: log_megabytes(active) < 16)
# The log has left some space. The store of a node refuses new data below 16 MB.
active.disk.fill(8)
cell.await_active(cell.others(active))
load.await_more(1_000 if LONG else 200)
active.disk.empty()
cell.await_whole()

part("the disk of a standby is slow, and nobody waits for it")
active = cell.await_active()
standby = cell.others(active)[0]
standby.slowness.delay(2_000)
slow = time_of_a_call(active)
standby.slowness.delay(0)
check(slow < 1.5, f"a call takes {slow:.2f} s")
cell.await_whole()

part("everything that was acknowledged arrives")
print(f"figures longest gap={max(gaps):.2f} s, call beside a slow disk={slow * 1000:.0f} ms, {load.finish()}", flush=True)

part("when all disks are full, the members drop their logs")
sqs = cell.await_active().service("sqs")
sqs.create_queue(QueueName="bulk")
for _ in range(60):
    sqs.send_message(QueueUrl="bulk", MessageBody=secrets.token_hex(400_000))
for member in cell.members:
    until("the log has the messages", lambda member=member: log_megabytes(member) >= 24)
    member.disk.fill(17)
sqs.purge_queue(QueueUrl="bulk")
until("the logs are short", lambda: all(log_megabytes(member) < 16 for member in cell.members))
until("the cell takes data again", takes_messages)

part("another program takes the reserve, too, and the member makes room by itself")
for member in cell.members:
    member.disk.empty()
cell.await_whole()
active = cell.await_active()
standby = cell.others(active)[0]
sqs = active.service("sqs")
# A message takes 400 KB in the log, so they fill two of its files.
for _ in range(400):
    sqs.send_message(QueueUrl="bulk", MessageBody=secrets.token_hex(400_000))
until("the log has the messages", lambda: log_megabytes(standby) >= 128)
state = pathlib.Path(standby.data, "cell/log/state")
former = state.read_bytes()
until("its store is put on disk", lambda: state.read_bytes() != former)
# Its next write then fails before it has looked at the disk.
standby.process.send_signal(signal.SIGSTOP)
standby.disk.fill()
for _ in range(5):
    sqs.send_message(QueueUrl="bulk", MessageBody=secrets.token_hex(400_000))
standby.process.send_signal(signal.SIGCONT)
until("its log is shorter", lambda: log_megabytes(standby) < 128)
committed = active.view()["commitIndex"]
until("it has caught up", lambda: standby.view().get("appliedIndex", 0) >= committed)
cell.await_whole()
