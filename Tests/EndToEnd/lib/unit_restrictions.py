"""Applies RestrictAddressFamilies of the shipped systemd unit with a seccomp filter, as systemd does.

As a program, it runs its arguments under the filter.
"""

import ctypes
import errno
import os
import platform
import re
import socket
import struct
import sys

from prerequisites import ROOT

LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
ALLOW, REFUSE = 0x7FFF0000, 0x50000 | errno.EAFNOSUPPORT
SET_SECCOMP, SET_NO_NEW_PRIVILEGES, FILTER = 22, 38, 2


def apply():
    """Restricts this thread, and the processes that it starts from now on."""
    unit = (ROOT / "deploy/systemd/busbar@.service").read_text()
    families = [getattr(socket, name) for name in re.search(r"^RestrictAddressFamilies=(.*)", unit, re.MULTILINE)[1].split()]
    call = {"x86_64": 41, "aarch64": 198}[platform.machine()]
    steps = [(LOAD, 0, 0, 0), (JUMP_IF_EQUAL, 0, len(families) + 2, call), (LOAD, 0, 0, 16)]
    steps += [(JUMP_IF_EQUAL, len(families) - index, 0, family) for index, family in enumerate(families)]
    steps += [(RETURN, 0, 0, REFUSE), (RETURN, 0, 0, ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    libc = ctypes.CDLL(None)
    assert libc.prctl(SET_NO_NEW_PRIVILEGES, 1, 0, 0, 0) == 0
    assert libc.prctl(SET_SECCOMP, FILTER, struct.pack("HP", len(steps), ctypes.addressof(code))) == 0


if __name__ == "__main__":
    apply()
    os.execv(sys.argv[1], sys.argv[1:])
