"""A network of its own for each member of a cell, with links that can be cut, and disks that are small.

Everything is in namespaces of this process and its children, so nothing is left when they end, and the machine's own network
is not touched.
"""

import contextlib
import ctypes
import os
import shutil
import subprocess
import threading

import cluster

_NEW_MOUNTS, _NEW_NETWORK = 0x00020000, 0x40000000
_libc = ctypes.CDLL("libc.so.6", use_errno=True)
HUB = "10.99.0.254"
_hub = []


def _ip(*arguments):
    subprocess.run(["ip", *arguments], check=True)


def enter():
    """Puts this process, which must not have any threads yet, into namespaces of its own. Returns why it cannot, or None."""
    if not shutil.which("ip"):
        return "there is no command `ip`"
    if _libc.unshare(_NEW_MOUNTS | _NEW_NETWORK) != 0:
        return f"no namespaces: {os.strerror(ctypes.get_errno())}"
    try:
        subprocess.run(["mount", "--make-rprivate", "/"], check=True, capture_output=True)
        # Without an address of its own, the bridge has that of one of its links, and others lose it when that link is cut.
        bridge = ["hub", "address", "02:00:00:00:00:fe", "type", "bridge"]
        subprocess.run(["ip", "link", "add", *bridge], check=True, capture_output=True)
    except subprocess.CalledProcessError as failure:
        return failure.stderr.decode().strip()
    _ip("link", "set", "lo", "up")
    _ip("addr", "add", f"{HUB}/24", "dev", "hub")
    _ip("link", "set", "hub", "up")
    _hub.append(open("/proc/self/ns/net", "rb"))
    return None


class Place:
    """The network of one member: a single link, which leads to all others."""

    def __init__(self, number):
        self.host, self.link = f"10.99.0.{number}", f"member{number}"
        # The namespace lives as long as a process in it.
        self._keeper = subprocess.Popen(["sleep", "infinity"], preexec_fn=self._begin)
        _ip("link", "add", self.link, "type", "veth", "peer", "name", "uplink", "netns", str(self._keeper.pid))
        with self:
            _ip("link", "set", "lo", "up")
            _ip("addr", "add", f"{self.host}/24", "dev", "uplink")
            _ip("link", "set", "uplink", "up")
        _ip("link", "set", self.link, "up")
        self.join()

    @staticmethod
    def _begin():
        cluster._end_with_parent()
        if _libc.unshare(_NEW_NETWORK) != 0:
            os._exit(1)

    def __enter__(self):
        """This thread, and what it starts, is in the member's network from now on."""
        with open(f"/proc/{self._keeper.pid}/ns/net", "rb") as file:
            self._enter(file)

    def __exit__(self, *_):
        self._enter(_hub[0])

    @staticmethod
    def _enter(file):
        if _libc.setns(file.fileno(), _NEW_NETWORK) != 0:
            raise OSError(ctypes.get_errno(), "setns")

    def cut(self):
        """Nothing gets through any more, and neither end is told."""
        _ip("link", "set", self.link, "nomaster")

    def join(self):
        _ip("link", "set", self.link, "master", "hub")

    @contextlib.contextmanager
    def apart_from(self, other):
        """Two members do not reach each other, but both reach everyone else."""
        for place, host in ((self, other.host), (other, self.host)):
            with place:
                _ip("route", "add", "blackhole", host)
        yield
        for place, host in ((self, other.host), (other, self.host)):
            with place:
                _ip("route", "del", "blackhole", host)


class SmallDisk:
    """A filesystem in memory at a path."""

    def __init__(self, path, megabytes):
        self.path, self.filler = path, os.path.join(path, "filler")
        os.makedirs(path, exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "busbar-test", path], check=True)

    def fill(self, megabytes=0):
        """Leaves so much free; by default, nothing."""
        with open(self.filler, "ab", buffering=0) as file, contextlib.suppress(OSError):
            while not megabytes or self._free() > megabytes:
                file.write(b"\0" * (1 << 20))

    def _free(self):
        figures = os.statvfs(self.path)
        return figures.f_bavail * figures.f_frsize >> 20

    def empty(self):
        os.unlink(self.filler)
