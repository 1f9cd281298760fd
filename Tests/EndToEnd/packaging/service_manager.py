"""What a node tells systemd: a socket of this script stands for the one of systemd."""

import os
import shutil
import signal
import socket
import statistics
import subprocess
import time

import cluster
import free_ports
import harness
from harness import A, check, equal, part, until

HERE = os.path.dirname(os.path.abspath(__file__))
BLOCKED = os.path.join(harness.WORK, "blocked")
# Systemd gives up on a process after this time without a sign of life.
WATCHDOG = 0.6


class Manager:
    """The socket, and what came through it."""

    def __init__(self, address):
        self.address = address
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(address.replace("@", "\0"))

    def next(self, seconds=60):
        """The next message as a dictionary; nothing if none comes in time."""
        self.socket.settimeout(seconds)
        try:
            text = self.socket.recv(4096).decode()
        except TimeoutError:
            return {}
        return dict(line.split("=", 1) for line in text.split("\n"))

    def until(self, key, value=None):
        """The next message with a key."""
        while message := self.next():
            if key in message and value in (None, message[key]):
                return message
        raise AssertionError(f"no {key} came")

    def launch(self, node, **variables):
        """Starts a node as systemd does."""
        variables |= {"NOTIFY_SOCKET": self.address, "WATCHDOG_USEC": str(int(WATCHDOG * 1e6))}
        with harness.variables(**variables):
            node.launch()


def library():
    path = os.path.join(harness.WORK, "blocked_loop.so")
    compiler = shutil.which("cc") or shutil.which("clang")
    source = os.path.join(HERE, "blocked_loop.c")
    subprocess.run([compiler, "-shared", "-fPIC", "-Wall", "-Werror", "-o", path, source], check=True)
    return path


def lone_node():
    part("a node gets time to open its store, and is ready when it serves")
    manager = Manager(os.path.join(harness.WORK, "notify"))
    node = cluster.Node("home", "home-1", [A])
    manager.launch(node, LD_PRELOAD=library(), BLOCKED_LOOP=BLOCKED)
    check(int(manager.until("EXTEND_TIMEOUT_USEC")["EXTEND_TIMEOUT_USEC"]) >= 30e6)
    equal(manager.until("READY"), {"READY": "1", "STATUS": "serving"})
    check(node._is_serving(), "a node that is ready serves")
    equal(harness.page("/readyz", node.admin_url)[0], 200)

    part("it shows that it works at least twice within the time of the watchdog")
    times = [manager.until("WATCHDOG") and time.monotonic() for _ in range(10)]
    gap = statistics.median(later - earlier for earlier, later in zip(times, times[1:]))
    check(gap < WATCHDOG, f"a sign of life only every {gap:.2f} s")

    part("it does not while its event loop stands still")
    open(BLOCKED, "w", encoding="ascii").close()
    # Some may have been on their way.
    check(any(not manager.next(3 * WATCHDOG) for _ in range(20)), "the signs of life go on")
    os.remove(BLOCKED)
    manager.until("WATCHDOG")

    part("a reload begins and ends")
    before = time.clock_gettime(time.CLOCK_MONOTONIC)
    node.signal(signal.SIGHUP)
    begun = int(manager.until("RELOADING", "1")["MONOTONIC_USEC"]) / 1e6
    check(before <= begun <= time.clock_gettime(time.CLOCK_MONOTONIC), before, begun)
    equal(manager.until("READY"), {"READY": "1", "STATUS": "serving"})

    part("it tells that it stops")
    node.signal(signal.SIGTERM)
    manager.until("STOPPING", "1")
    equal(node.process.wait(30), 0, "status")


def member():
    part("a member of a cell is ready before the others are there, and says what it waits for")
    manager = Manager(f"@busbar-{os.getpid()}")
    ports = [free_ports.reserve() for _ in range(3)]
    members = {f"home-{n + 1}": f"127.0.0.1:{port}" for n, port in enumerate(ports)}
    node = cluster.Node("home", "home-1", [A], extra={"cell": {"name": "home", "members": members}})
    node.ports["peers"] = ports[0]
    manager.launch(node)
    manager.until("READY", "1")
    manager.until("STATUS", "waiting for the cell to form: no response from home-2, home-3")
    manager.until("WATCHDOG")
    node.signal(signal.SIGTERM)
    manager.until("STOPPING", "1")
    until("the member ends", lambda: node.process.poll() is not None, 40)


make = os.path.join(HERE, "../../../certs/make-cluster-certs")
subprocess.run([make, cluster.CERTS, f"home/home-1={A}"], check=True, stdout=subprocess.DEVNULL)
lone_node()
member()
