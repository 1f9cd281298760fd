"""Inspects and ends the processes of a test. `processes.py PID` prints the stacks of PID and its descendants."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

GONE: tuple[type[OSError], ...] = (FileNotFoundError, ProcessLookupError)


def family(leader: int) -> list[int]:
    """A process, its descendants, and the orphans in the session that it leads."""
    parents: dict[int, int] = {}
    found: list[int] = []
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(*GONE, PermissionError):
            state, parent, _, session = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[:4]
            if state == b"Z":
                continue
            if leader in (pid, int(session)):
                found.append(pid)
            else:
                parents[pid] = int(parent)
    generation = found
    while generation := [pid for pid, parent_pid in parents.items() if parent_pid in generation]:
        found = found + generation
    return found


def signal_family(leader: int, number: signal.Signals) -> None:
    for pid in family(leader):
        with contextlib.suppress(*GONE):
            os.kill(pid, number)


def stacks(leader: int) -> str:
    """Where each thread of a family waits in the kernel, and its native stack."""
    lines: list[str] = []
    for pid in family(leader):
        with contextlib.suppress(*GONE):
            command = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " ")
            lines += [f"--- process {pid}: {command[:200]}"]
            for thread in Path(f"/proc/{pid}/task").iterdir():
                with contextlib.suppress(*GONE):
                    lines += [f"thread {thread.name} waits in {(thread / 'wchan').read_text()}"]
            lines += [native_stacks(pid)]
    return "\n".join(lines)


def native_stacks(pid: int) -> str:
    if not shutil.which("gdb"):
        return "Install gdb to see native stacks."
    command = ["gdb", "-nx", "-batch", "-iex", "set debuginfod enabled off", "-iex", "set auto-load off"]
    command += ["-p", str(pid), "-ex", "thread apply all backtrace 40"]
    try:
        trace = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False).stdout
    except subprocess.TimeoutExpired:
        return "gdb did not finish within a minute."
    readable = subprocess.run(["swift", "demangle", "--simplified"], input=trace, capture_output=True, check=False).stdout
    return (readable or trace).decode(errors="replace")


if __name__ == "__main__":
    print(stacks(int(sys.argv[1])))
