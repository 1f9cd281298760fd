"""What was acknowledged survives crashes, stops and bad disks (architecture §2)."""

import os
import re
import time

import pytest
from harness import LONG, timing
from prerequisites import last_release, need
from workspace import members

WORKER_SECONDS = int(os.environ.get("BUSBAR_WORKER_SECONDS", "6"))


@pytest.mark.former_release
def test_the_last_release_loses_no_resident_message(workspace):
    workspace.script("resident_messages.py", last_release())


def test_a_single_node_reports_corruption_and_is_repaired(workspace):
    workspace.script("corruption.py", nodes=members())


@pytest.mark.core
def test_acknowledged_events_survive_repeated_crashes(dev):
    writers = dev.start_script("crash_writers.py")

    def acknowledged():
        return max(map(int, re.findall(r"acknowledged (\d+)", writers.output)), default=0)

    def await_more():
        goal = acknowledged() + 300
        writers.until(f"{goal} acknowledged events", lambda: acknowledged() >= goal)

    for _ in range(10 if LONG else 3):
        await_more()
        dev.kill()
        writers.send("down")
        dev.start()
        writers.send(f"up {dev.endpoint}")
    await_more()
    writers.send("stop")
    writers.succeeds()


@pytest.mark.parametrize("options", [[], ["--encrypted"]], ids=["plain", "encrypted"])
def test_resident_messages_keep_their_state(workspace, options):
    workspace.script("resident_messages.py", *options)


@pytest.mark.needs("mounts")
@pytest.mark.long
def test_refuses_while_full_and_goes_on_afterwards(workspace):
    disk = workspace.folder()
    workspace.run("mount", "-t", "tmpfs", "-o", "size=320m", "busbar-test", disk).succeeds()
    try:
        workspace.script("disk_full.py", disk, nodes=["main/main-1=111122223333,444455556666"])
    finally:
        workspace.run("umount", "--lazy", disk).succeeds()


def test_everything_survives_a_graceful_stop(dev):
    dev.script("restart.py", "before")
    assert "stopped" in dev.stop().errors
    dev.start()
    dev.script("restart.py", "after", "graceful")


@pytest.mark.core
def test_everything_survives_a_crash(dev):
    dev.script("restart.py", "before")
    dev.kill()
    dev.start()
    dev.script("restart.py", "after")


def test_what_came_while_the_clock_was_ahead_is_visible_once_it_is_right(workspace):
    workspace.script("wrong_clock.py")


@pytest.mark.timed
def test_stops_while_a_receive_waits(dev):
    """A receive that waits is answered, or at least let go, and does not hold the process up."""
    script = dev.start_script("waiting_receive.py")
    script.until("the receive waits", lambda: "waiting" in script.output)
    began = time.monotonic()
    dev.stop()
    timing(time.monotonic() - began < 10, "the stop took ten seconds or more")
    script.succeeds()


@pytest.mark.long
@pytest.mark.exclusive
@pytest.mark.deadline(600 + 10 * WORKER_SECONDS)
def test_every_message_is_processed_although_workers_are_killed(dev):
    dev.script("workers.py")


@pytest.mark.long
@pytest.mark.exclusive
@pytest.mark.deadline(600 + 10 * WORKER_SECONDS)
def test_every_task_is_processed_although_celery_workers_are_killed(dev):
    dev.script("workers.py", need("celery"))
