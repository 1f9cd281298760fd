"""Gives processes equal shares of a core, each in a cgroup of its own."""

import os
import re
from pathlib import Path

MOUNT: Path = Path("/sys/fs/cgroup")
# With the default of 100 ms, a call would wait that long at each process that has used its quota.
PERIOD_MICROSECONDS: int = 10_000
SMALLEST_CORES: float = 1_000 / PERIOD_MICROSECONDS


def default_parent() -> Path:
    """With cgroups v1, the cgroup of this process. With v2 the root, because no other one can have both processes and children."""
    own = re.search(r"^\d+:(?:\w+,)*cpu(?:,\w+)*:/(.*)", Path("/proc/self/cgroup").read_text(), re.MULTILINE)
    return MOUNT / "cpu" / own[1] if own else MOUNT


class Quotas:
    """Close it after the processes have ended."""

    def __init__(self, parent: Path, cores: float) -> None:
        self.parent: Path = parent
        self.microseconds: int = round(cores * PERIOD_MICROSECONDS)
        self.groups: list[Path] = []

    def limit(self, process: int) -> None:
        group = self.parent / f"busbar-bench-{os.getpid()}-{len(self.groups)}"
        try:
            group.mkdir()
            self.groups.append(group)
            if (group / "cpu.max").exists():
                (group / "cpu.max").write_text(f"{self.microseconds} {PERIOD_MICROSECONDS}")
            else:
                (group / "cpu.cfs_period_us").write_text(str(PERIOD_MICROSECONDS))
                (group / "cpu.cfs_quota_us").write_text(str(self.microseconds))
            (group / "cgroup.procs").write_text(str(process))
        except OSError as error:
            advice = "Run as root, or name a cgroup with --cgroup in which you may make children with the controller cpu"
            raise SystemExit(f"cannot set a CPU quota below {self.parent}: {error}. {advice}") from None

    def close(self) -> None:
        for group in self.groups:
            group.rmdir()
