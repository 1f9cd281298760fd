"""Decides which tests run, in which phase, and in which process."""

import itertools
import os
import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

END_TO_END: str = "EndToEndTests"
DURATIONS: Path = Path(__file__).with_name("durations.txt")
# Tests that may get no CPU time for minutes, and do not delay the fsyncs of others: no time limit, real clock, socket or store.
WITHOUT_DEADLINES: str = (
    r"(AWSAPI|AccessPolicy|Accounting|Archiving|Brokers|Cluster|Consensus|Delivery|Explain|Functions|Gateway|HTTPTargets|Membership"
    r"|MQTT|Peer|PeerProtocol|Queue|Replication|Repository|Router|Scheduler|Simulation)Tests\.(?!MembershipFuzzInputTests)"
)


class SelectionError(Exception):
    """The command line names no tests."""


def targets_of(module: str, root: Path) -> list[str]:
    """The test targets of a module: MODULETests, or else those that import it, preferably with `@testable`."""
    targets = sorted(path.name for path in root.glob("Tests/*Tests") if path.is_dir())
    for target in targets:
        if target.lower() in (module.lower(), f"{module.lower()}tests"):
            return [target]
    modules = {path.name for path in root.glob("Sources/*/*") if path.is_dir() and path.parent.name != "busbar"}
    if module not in modules:
        choices = ", ".join(sorted(modules | {target.removesuffix("Tests") for target in targets}))
        raise SelectionError(f"unknown module '{module}'; choose from: {choices}")
    texts = {
        target: "\n".join(file.read_text(encoding="utf-8") for file in (root / "Tests" / target).rglob("*.swift"))
        for target in targets
    }
    for prefix in ("@testable ", ""):
        statement = re.compile(rf"^{prefix}import {re.escape(module)}$", re.MULTILINE)
        if importers := [target for target in targets if statement.search(texts[target])]:
            return importers
    raise SelectionError(f"no test target imports '{module}'; name a module that uses it")


def target_of(test: str) -> str:
    """The target in a test ID, which has the form `Target.Suite/function()/File.swift:LINE:COLUMN`."""
    return test.partition(".")[0]


def name_of(test: str) -> str:
    """A test ID without its source location."""
    return re.sub(r"/[^/]+\.swift:\d+:\d+$", "", test)


def matching(tests: list[str], filters: list[str], skips: list[str]) -> list[str]:
    """Applies `--filter` and `--skip` as `swift test` does."""
    return [
        test
        for test in tests
        if (not filters or any(re.search(pattern, test) for pattern in filters))
        and not any(re.search(pattern, test) for pattern in skips)
    ]


@dataclass(frozen=True)
class Lane:
    """Batches of tests that share a number of processes. Each process runs one batch serially."""

    processes: int
    batches: list[list[str]]
    # Whether the processes get only the CPU time that other lanes leave.
    is_background: bool = False


def suite_of(test: str) -> str:
    return name_of(test).rpartition("/")[0]


def longest_first(batches: list[list[str]]) -> list[list[str]]:
    """Orders batches so that a phase does not end with a single busy process."""
    lines = [line.split() for line in DURATIONS.read_text().splitlines() if line and not line.startswith("#")]

    def seconds(batch: list[str]) -> int:
        return sum(int(cost) for cost, prefix in lines if any(test.startswith(prefix) for test in batch))

    return sorted(batches, key=seconds, reverse=True)


def plan(tests: list[str]) -> dict[str, list[Lane]]:
    """Assigns each test to one lane of one phase. Phases run in order, and the lanes of a phase run concurrently."""
    cores = len(os.sched_getaffinity(0))
    remaining = set(tests)

    def take(pattern: str, size: int, group: Callable[[str], str] = target_of) -> list[list[str]]:
        taken = sorted(test for test in remaining if re.match(pattern, test))
        remaining.difference_update(taken)
        groups = [list(members) for _, members in itertools.groupby(taken, group)]
        return [each[start : start + size] for each in groups for start in range(0, len(each), size)]

    timed = [Lane(1, take(rf"{END_TO_END}\.{suite}/", 10, suite_of)) for suite in ("NodeTests", "LightNodeTests")]
    if any(lane.batches for lane in timed):
        timed.append(Lane(cores, longest_first(take(WITHOUT_DEADLINES, 80)), is_background=True))
    # Deadlines on real sockets must not compete with simulations for the CPU.
    transport = take(r"TransportTests\.", 60)
    others = take(rf"{END_TO_END}\.", 4, suite_of) + take("", 80)
    phases = {
        "end-to-end tests with deadlines, beside tests in memory": timed,
        "transport tests": [Lane(min(2 * cores, 8), transport)],
        "other tests": [Lane(max(min(2 * cores, 8), cores + 1), longest_first(others))],
    }
    return {name: lanes for name, lanes in phases.items() if any(lane.batches for lane in lanes)}


def filter_for(batch: list[str]) -> str:
    """A `--filter` pattern that matches exactly these tests."""
    prefix = os.path.commonprefix(batch)
    return f"^{re.escape(prefix)}(?:{'|'.join(re.escape(test[len(prefix) :]) for test in batch)})$"
