"""Ports that stay free for this script, also while their server is down.

A port that the kernel chose can go to any other socket as soon as it is closed. These lie outside the range from which the kernel
chooses, and concurrent scripts lock them with abstract Unix sockets, which end with their process.
"""

import itertools
import os
import pathlib
import socket

_LOW, _HIGH = map(int, pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split())
_PORTS = [port for port in range(10_000, 65_536) if not _LOW <= port <= _HIGH]
# Scripts begin at different ports, so that the clients of one that has just ended do not reach the servers of the next.
_START = os.getpid() * 50 % max(len(_PORTS), 1)
_candidates = itertools.chain(_PORTS[_START:], _PORTS[:_START])
_locks = []


def reserve():
    """A port that is free for TCP and UDP at every address."""
    for port in _candidates:
        lock = socket.socket(socket.AF_UNIX)
        try:
            lock.bind(f"\0busbar-test-port-{port}")
            for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                with socket.socket(type=kind) as probe:
                    probe.bind(("", port))
        except OSError:
            lock.close()
            continue
        _locks.append(lock)
        return port
    raise AssertionError(f"no port is free outside net.ipv4.ip_local_port_range ({_LOW} to {_HIGH})")


def reserve_all(names):
    return {name: reserve() for name in names}
