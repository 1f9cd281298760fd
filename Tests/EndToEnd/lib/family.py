"""Keeps track of all descendants of this process, also of orphans in other sessions.

As a program, `family.py COMMAND...` runs a command, and kills what is left of its family when it ends or the caller dies.
"""

import contextlib
import ctypes
import os
import signal
import sys

_PR_SET_PDEATHSIG = 1
_PR_SET_CHILD_SUBREAPER = 36
_prctl = ctypes.CDLL(None).prctl


def adopt_orphans():
    _prctl(_PR_SET_CHILD_SUBREAPER, 1)


def end_with_parent(number=signal.SIGKILL):
    _prctl(_PR_SET_PDEATHSIG, number)


def children():
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", "rb") as file:
            if int(file.read().rpartition(b")")[2].split()[1]) == os.getpid():
                found.append(int(pid))
    return found


def kill_descendants():
    """After `adopt_orphans`, the children of a killed process become those of this one, which also inherits their CPU time."""
    while generation := children():
        for pid in generation:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        # Any child: the first process of a PID namespace ends only once the others are reaped.
        with contextlib.suppress(ChildProcessError):
            os.wait()


def keep(command):
    adopt_orphans()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    end_with_parent(signal.SIGTERM)
    try:
        child = os.posix_spawnp(command[0], command, os.environ, setpgroup=0, setsigdef=[signal.SIGPIPE])
        signal.signal(signal.SIGABRT, lambda number, _: os.kill(child, number))
        while True:
            pid, status = os.wait()
            if pid == child:
                code = os.waitstatus_to_exitcode(status)
                return code if code >= 0 else 128 - code
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        kill_descendants()


if __name__ == "__main__":
    sys.exit(keep(sys.argv[1:]))
