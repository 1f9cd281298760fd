"""A cell of three nodes under load, whose members are killed, paused, replaced and restarted. Nothing acknowledged is lost.

`--rounds` says how often the active member is killed, and `--gap` how many seconds may pass from then to the next
acknowledgement. The goal is three seconds. By default there is no limit, because only an idle machine can keep one.
"""

import argparse
import os
import signal
import statistics
import threading

from cell_load import ONCE, Load
from cell_members import Cell
from cluster import stop_all
from harness import check, equal, part, rounds, until

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--rounds", type=int, default=rounds(1, long=5))
parser.add_argument("--gap", type=float, default=float(os.environ.get("BUSBAR_GAP", "inf")))
options = parser.parse_args()


def kill_the_active_member():
    """Returns how long no call was acknowledged."""
    victim = cell.await_active()
    gap = load.gap_after(victim.kill)
    load.await_more()
    victim.start()
    cell.await_whole()
    return gap


def kill_a_standby():
    """Nobody waits for it, and no call fails."""
    failures = load.settled_failures()
    standby = cell.others(cell.await_active())[0]
    gap = load.gap_after(standby.kill)
    load.await_more()
    standby.start()
    cell.await_whole()
    equal(load.settled_failures(), failures, "failed calls while a standby was away")
    return gap


def kill_all():
    """Returns how long it took from the start of the last member until a call was acknowledged."""
    cell.kill()
    for member in cell.members:
        member.launch()
    gap = load.gap_after(lambda: None)
    cell.await_whole()
    return gap


def hand_over():
    """By command, to a member of choice; no call fails. The process of the former active member goes on as a standby."""
    failures = load.settled_failures()
    former = cell.await_active()
    heir = cell.others(former)[0]
    number = former.process.pid
    gap = load.gap_after(lambda: print(" ", former.run("cell", "hand-over", heir.name).strip(), flush=True))
    equal(cell.await_active(cell.others(former)).name, heir.name, "the active member")
    load.await_more()
    cell.await_whole()
    equal((former.process.poll(), former.process.pid), (None, number), "the former active member's process")
    expect_clean(former)
    equal(load.settled_failures(), failures, "failed calls during a hand-over")
    return gap


def open_files(place):
    """What a running process holds open. Descriptors that it closes while they are listed are not held."""
    files = []
    for name in os.listdir(f"{place}/fd"):
        try:
            files.append(os.readlink(f"{place}/fd/{name}"))
        except FileNotFoundError:
            continue
    return files


def expect_clean(member):
    """A process that has begun anew holds each file and each port once, and looks as before."""
    place = f"/proc/{member.process.pid}"
    files = open_files(place)
    # The store may be between removing a file and closing it. A leaked descriptor stays.
    gone = {f for f in files if f.endswith("(deleted)")}
    until(f"the removed files {gone} are closed", lambda: gone.isdisjoint(open_files(place)))
    locks = [f for f in files if f.endswith("/lock")]
    equal(len(locks), len(set(locks)), "locks")
    check(len(files) < 150, f"{len(files)} open files: {files}")
    with open(f"{place}/comm", encoding="ascii") as file:
        equal(file.read().strip(), os.path.basename(member.process.args[0])[:15], "the name of the process")


def pause_the_active_member():
    """A member that was stopped for five seconds must not answer as if it still were active."""
    paused = cell.await_active()
    answers = []
    reader = paused.service("events", ONCE)
    pattern = '{"source":["none"]}'
    reader.put_rule(Name="fresh", EventPattern=pattern, Description="old")

    def read():
        try:
            answers.append(reader.describe_rule(Name="fresh")["Description"])
        except Exception as failure:  # noqa: BLE001 - any refusal is right
            answers.append(type(failure).__name__)

    gap = load.gap_after(lambda: paused.signal(signal.SIGSTOP))
    successor = cell.await_active(cell.others(paused))
    successor.service("events").put_rule(Name="fresh", EventPattern=pattern, Description="new")
    asked = threading.Thread(target=read)
    asked.start()
    threading.Event().wait(max(0, 5 - gap))
    paused.signal(signal.SIGCONT)
    asked.join()
    check(answers != ["old"], "the member that was paused answered with what was there before")
    cell.await_whole()
    print(f"  the paused member answered {answers[0]}", flush=True)
    return gap


def replace_a_standby():
    """A member that lost its disk takes part again once it was removed and added."""
    active = cell.await_active()
    lost, other = cell.others(active)
    lost.kill()
    lost.wipe()
    load.await_more()
    lost.start()
    cell.await_obstacle(lost)
    active.run("cell", "remove", lost.name)
    active.run("cell", "add", lost.name, lost.peer_address)
    cell.await_whole()
    # Only with the new member there is a majority now.
    other.kill()
    load.await_more()
    other.start()
    cell.await_whole()


def damage_a_standby():
    """A damaged store is replaced by a copy of the active member's, and the member can take over afterwards."""
    active = cell.await_active()
    standby = cell.others(active)[0]
    standby.kill()
    data = os.path.join(standby.directory, "data")
    os.remove(os.path.join(data, "rocksdb", "CURRENT"))
    standby.start()
    until("the damaged store is put aside", lambda: os.path.isdir(os.path.join(data, "store.damaged", "rocksdb")), 60)
    load.await_more()
    last = active.view()["commitIndex"]
    until("the member has everything", lambda: standby.view().get("appliedIndex", 0) >= last, 60)
    cell.await_whole()
    active.run("cell", "hand-over", standby.name)
    cell.await_active([standby])
    load.await_more()
    cell.await_whole()


def restart_all():
    """One after the other, as for an upgrade; no call fails."""
    failures = load.settled_failures()
    for member in cell.members:
        load.await_more()
        member.stop()
        load.await_more()
        member.start()
        cell.await_whole()
    equal(load.settled_failures(), failures, "failed calls during a rolling restart")


part("three members, and clients at each address")
cell = Cell().start()
load = Load(cell.members)
load.await_more()

gaps = []
for number in range(options.rounds):
    part(f"round {number + 1}: the active member is killed")
    gaps.append(kill_the_active_member())
    print(f"  the next acknowledgement came after {gaps[-1]:.2f} s", flush=True)
part("a standby is killed")
standby_gap = kill_a_standby()
part("another member takes over by command")
hand_over_gap = hand_over()
part("the active member is paused for five seconds")
pause_gap = pause_the_active_member()
part("a standby loses its disk and is replaced")
replace_a_standby()
part("the store of a standby is damaged")
damage_a_standby()
part("all members are killed at once")
power_gap = kill_all()
part("all members are restarted, one after the other")
restart_all()
part("everything that was acknowledged arrives")
figures = load.finish()
until("one member is active", lambda: sum(m.is_active for m in cell.members) == 1)
part("all members stop at the same time, in an orderly way")
stop_all(cell.members, 40)
print(
    f"figures kills={options.rounds} gap: median={statistics.median(gaps):.2f} longest={max(gaps):.2f} s, "
    f"paused={pause_gap:.2f} s, standby killed={standby_gap:.2f} s, hand-over={hand_over_gap:.2f} s, "
    f"all killed={power_gap:.2f} s, {figures}",
    flush=True,
)
check(max(gaps) <= options.gap, f"{max(gaps):.1f} s passed without an acknowledgement, more than {options.gap}")
