"""The instructions, allocations, copied bytes and system calls of an event from put to delete, by thread, counted with callgrind.

The cases are those of `deploy/bench end-to-end`, with a fixed number of events. In a cell, only the leader is counted.
In the cases `fan-out`, the counts are for a copy: one call at a time puts events for 20 subscribers on the same node.
"""

import argparse
import collections
import contextlib
import json
import mmap
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

from end_to_end_servers import (
    CASES,
    Case,
    Servers,
    build_library,
    build_load,
    leads,
    processor,
    start_busbar,
)
from fan_out_busbar import add_subscribers, configured_subscribers

Counts = collections.Counter[str]
MEASURES: list[str] = ["instructions", "allocations", "copied bytes", "system calls"]
# The events that are counted, and the I/O threads, whose default depends on the machine.
WORKLOADS: dict[str, tuple[int, int]] = {
    "batches": (3_200, 0), "single-entry": (1_600, 0), "production": (2_400, 2), "production-gateway": (2_400, 2),
    "fan-out": (160, 0), "fan-out-single-entry": (40, 0),
}
FAN_OUT: dict[str, Case] = {"fan-out": Case(queues=20), "fan-out-single-entry": Case(queues=20, batch=1)}
# As in slow_time.c. The file that it shares has 64-bit numbers: the count of stages, their origins, and the bytes copied by each thread.
FACTOR: int = 10
CLOCK_IDS: range = range(8)
FIRST_THREAD: int = 1 + 2 * len(CLOCK_IDS)
CALLGRIND: list[str] = [
    "valgrind", "--quiet", "--tool=callgrind", "--instr-atstart=no", "--separate-threads=yes", "--collect-systime=yes", "--fair-sched=yes",
]
ALLOCATORS: re.Pattern[str] = re.compile(r"(malloc|calloc|realloc|mallocx|rallocx|posix_memalign|aligned_alloc|operator new)\b")
# Without valgrind, the vDSO serves these.
CLOCKS: re.Pattern[str] = re.compile(r"_*(clock_gettime|gettimeofday|time|sched_getcpu)(_syscall)?\b")


def read_profile(file: Path) -> Counts:
    """The counts of one thread, without the instructions of slow_time.c."""
    counts, names, current, is_call = Counts(), dict[tuple[str, str], str](), dict[str, str](), False
    for line in file.read_text(errors="replace").splitlines():
        if named := re.match(r"(c?(ob|fn))=\((\d+)\) ?(.*)", line):
            current[named[1]] = names.setdefault((named[2], named[3]), named[4])
        elif line.startswith("calls="):
            is_call = True
            if ALLOCATORS.match(current["cfn"]) and "jemalloc" not in current["ob"]:
                counts["allocations"] += int(line[6:].split()[0])
        elif re.match(r"[-+*\d]", line):
            # The line after a call repeats the costs of the callee.
            if not is_call:
                _, instructions, calls, *_ = *line.split(), "0", "0"
                counts["instructions"] += 0 if current["ob"].endswith("slow_time.so") else int(instructions)
                counts["system calls"] += 0 if CLOCKS.match(current["fn"]) else int(calls)
            is_call = False
    return counts


class CountedServers(Servers):
    """Runs the leader under callgrind. Time passes 10 times slower while the nodes start, and 100 times slower under load."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.required_leader = "n0"
        self.pid: int = 0
        self.origins: list[int] = []
        self.copied: list[collections.Counter[int]] = []
        with (folder / "time").open("w+b") as file:
            file.truncate(8 * (FIRST_THREAD + (1 << 22)))
            self.shared: memoryview = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
        self.environment |= {"LD_PRELOAD": build_library(Path(__file__).with_name("slow_time.c"), folder), "SLOW_TIME": file.name}

    def start(self, name: str, command: list[str], configuration: dict[str, Any]) -> None:
        if name != self.required_leader:
            return super().start(name, command, configuration)
        # Not earlier, or the certificates would not be valid yet.
        self.add_stage([time.clock_gettime_ns(clock) for clock in CLOCK_IDS])
        super().start(name, [*CALLGRIND, f"--callgrind-out-file={self.folder}/callgrind", *command], configuration)
        self.pid = self.processes[name].pid

    def add_stage(self, origins: list[int]) -> None:
        for origin in origins:
            self.origins.append(origin)
            self.shared[len(self.origins)] = origin
        self.shared[0] += 1

    def instrument(self) -> None:
        # The stage begins in a second, so that no clock runs backwards.
        self.add_stage([origin + (time.clock_gettime_ns(clock) + 10**9 - origin) // FACTOR for clock, origin in enumerate(self.origins)])
        self.command("instrumentation", "on")

    def command(self, *words: str) -> str:
        done = subprocess.run(["vgdb", f"--pid={self.pid}", *words], check=False, capture_output=True, text=True, timeout=300)
        if done.returncode:
            raise SystemExit(f"callgrind does not respond: {done.stderr}\n{(self.folder / 'servers.log').read_text()}")
        return done.stdout

    def names(self) -> dict[int, str]:
        names = {}
        for thread in Path(f"/proc/{self.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
                names[int(thread.name)] = (thread / "comm").read_text().strip()
        return names

    def dump(self) -> None:
        """Ends a part. The command `zero` would keep the system calls of the warm-up."""
        self.command("dump")
        self.copied.append(collections.Counter({thread: self.shared[FIRST_THREAD + thread] for thread in self.names()}))

    def result(self, prefix: str | None) -> dict[str, Counts]:
        """The counts of the second part by thread name. Copies its profiles to PREFIX.THREAD."""
        names, copied = self.names(), self.copied[1] - self.copied[0]
        found, seen = collections.defaultdict[str, Counts](Counts), Counts()
        for number, thread in re.findall(r"Thread (\d+): status = \S+ .*?\(lwpid (\d+)\)", self.command("v.info", "scheduler")):
            file = self.folder / f"callgrind.2-{int(number):02}"
            if not file.exists():
                continue
            name = names.get(int(thread), "ended")
            found[name] += read_profile(file) + Counts({"copied bytes": copied[int(thread)]})
            seen[name] += 1
            if prefix:
                shutil.copy(file, f"{prefix}.{name}" + (f".{seen[name]}" if seen[name] > 1 else ""))
        return found


def measure(program: str, name: str, prefix: str | None, options: argparse.Namespace) -> dict[str, dict[str, float]]:
    """The counts for an event by thread name, and their `total`."""
    events, io_threads = WORKLOADS[name]
    events = options.events or events
    with tempfile.TemporaryDirectory(dir=options.directory) as folder, contextlib.closing(CountedServers(Path(folder).resolve())) as servers:
        # Debian 12's valgrind aborts on the DWARF 5 of a release build. The symbols stay.
        subprocess.run(["strip", "--strip-debug", "-o", servers.folder / "busbar", program], check=True)
        case = (CASES | FAN_OUT)[name]
        settings = {"ioThreads": io_threads} | options.settings
        if name in FAN_OUT:
            start_busbar(servers, str(servers.folder / "busbar"), Case(queues=0), True, configured_subscribers(case.queues) | settings)
            add_subscribers(servers, case.queues)
        else:
            start_busbar(servers, str(servers.folder / "busbar"), case, True, settings)
        servers.instrument()
        warm_up = case.batch * (4 if name in FAN_OUT else 96)
        limits = {"outstanding": case.batch, "consumers": case.queues} if name in FAN_OUT else {}
        servers.run_load(options.load, case, servers.dump, warmup=warm_up, events=warm_up + events, **limits)
        if name in FAN_OUT:
            events *= case.queues
        if not leads(servers.admin_port, case):
            raise SystemExit("the node that is counted is no longer the leader")
        threads = servers.result(prefix)
    threads["total"] = sum(threads.values(), Counts())
    ordered = sorted(threads.items(), key=lambda item: -item[1]["instructions"])
    return {thread: {key: counts[key] / events for key in MEASURES} for thread, counts in ordered if counts["instructions"] >= 10 * events}


def report(case: str, threads: dict[str, dict[str, float]], baseline: dict[str, dict[str, float]], as_json: bool) -> None:
    if as_json:
        result: dict[str, Any] = {"case": case, "processor": processor(), "threads": threads}
        print(json.dumps(result | ({"baseline": baseline} if baseline else {})), flush=True)
        return
    for thread in threads | baseline:
        cells = []
        for key, digits in zip(MEASURES, (0, 1, 0, 2), strict=True):
            count, former = (side.get(thread, {}).get(key, 0) for side in (threads, baseline))
            cells.append(f"{count:,.{digits}f}" + (f" ({count / former:.2f} of {former:,.{digits}f})" if former else ""))
        print(f"| {case} | {thread} | {' | '.join(cells)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="deploy/bench cost", description=__doc__)
    for name in ("--busbar", "--directory"):
        parser.add_argument(name, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--cases", nargs="+", choices=WORKLOADS, default=["batches", "single-entry", "production"])
    parser.add_argument("--baseline", metavar="PROGRAM", help="another release build to count, with the same settings")
    parser.add_argument("--settings", type=json.loads, default={}, help="a JSON object that is added to the configuration")
    parser.add_argument("--events", type=int, help="how many to count instead of the case's number, a multiple of 10")
    parser.add_argument("--profiles", metavar="DIRECTORY", type=Path, help="keep callgrind's files there, as CASE.THREAD and baseline.CASE.THREAD")
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    if options.events is not None and (options.events <= 0 or options.events % 10):
        parser.error("--events must be a positive multiple of 10")
    options.load = build_load(Path(options.directory))
    if options.profiles:
        options.profiles.mkdir(parents=True, exist_ok=True)
    if not options.json:
        print(f"Counts for an event on {processor()}\n\n| case | thread | {' | '.join(MEASURES)} |\n" + "|---" * 6 + "|")
    for case in options.cases:
        threads, baseline = (
            measure(program, case, options.profiles and f"{options.profiles}/{label}{case}", options) if program else {}
            for program, label in ((options.busbar, ""), (options.baseline, "baseline."))
        )
        report(case, threads, baseline, options.json)


if __name__ == "__main__":
    main()
