"""The faults of the soak test. Each lasts for a `with` block."""

import contextlib
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from soak_machines import ENVIRONMENT


@contextlib.contextmanager
def killed(*machines):
    for machine in machines:
        machine.is_meant_to_run = False
        machine.signal(signal.SIGKILL)
    for machine in machines:
        machine.kill()
    yield
    for machine in machines:
        machine.launch()


@contextlib.contextmanager
def frozen(machine):
    machine.signal(signal.SIGSTOP)
    yield
    machine.signal(signal.SIGCONT)


@contextlib.contextmanager
def partitioned(machine):
    machine.place.cut()
    yield
    machine.place.join()


@contextlib.contextmanager
def bad_link(machine):
    """128 kbit/s in each direction, with a queue so short that packets are lost."""

    def shape(verb, *options):
        subprocess.run(["tc", "qdisc", verb, "dev", machine.place.link, "root", *options], env=ENVIRONMENT, check=True)
        with machine.place:
            subprocess.run(["tc", "qdisc", verb, "dev", "uplink", "root", *options], env=ENVIRONMENT, check=True)

    shape("add", "tbf", "rate", "128kbit", "burst", "4k", "latency", "300ms")
    yield
    shape("del")


@contextlib.contextmanager
def wrong_clock(machine):
    """Steps five minutes ahead, and back at the end."""
    machine.clock.set_ahead(300)
    yield
    machine.clock.set_ahead(0)


@contextlib.contextmanager
def drained(machine):
    machine.run("drain", "--cell", "--wait", "300")
    yield
    machine.run("drain", "--cancel")


@contextlib.contextmanager
def disabled_key(flow):
    flow.client("kms").disable_key(KeyId=flow.key)
    yield
    flow.client("kms").enable_key(KeyId=flow.key)


FAULTS = {"kill": killed, "power": killed, "freeze": frozen, "partition": partitioned, "bad-link": bad_link, "clock": wrong_clock}


class Saboteur:
    """Runs the fault of a step beside its action."""

    def __init__(self, world):
        # A node ends with the thread that has started it, so there is one thread for the whole run.
        self._world, self._thread, self._running = world, ThreadPoolExecutor(1), None

    def begin(self, fault):
        if fault and not self._running:
            self._running = self._thread.submit(self._apply, fault, self._victims(fault.victim))

    def _victims(self, name):
        if name not in ("leader", "standby"):
            return self._world.site(name)
        leader = self._world.leader()
        return [next(member for member in self._world.members if (member is leader) == (name == "leader"))]

    @staticmethod
    def _apply(fault, victims):
        time.sleep(fault.delay)
        with FAULTS[fault.kind](*victims):
            time.sleep(fault.seconds)

    def finish(self):
        """Waits until the fault is over."""
        running, self._running = self._running, None
        if running:
            running.result()
