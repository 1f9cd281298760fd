"""Decides which tests run, in which phase, and in which process."""

import itertools
import os
import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

END_TO_END: str = "EndToEndTests"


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


def plan(tests: list[str]) -> dict[str, list[Lane]]:
    """Assigns each test to one lane of one phase. Phases run in order, and the lanes of a phase run concurrently."""
    cores = len(os.sched_getaffinity(0))
    remaining = set(tests)

    def take(prefix: str, processes: int, size: int, group: Callable[[str], str] = target_of) -> Lane:
        taken = sorted(test for test in remaining if test.startswith(prefix))
        remaining.difference_update(taken)
        groups = [list(members) for _, members in itertools.groupby(taken, group)]
        return Lane(processes, [each[start : start + size] for each in groups for start in range(0, len(each), size)])

    def suite_of(test: str) -> str:
        return name_of(test).rpartition("/")[0]

    timed = [take(f"{END_TO_END}.{suite}/", 1, 10, suite_of) for suite in ("NodeTests", "LightNodeTests")]
    untimed = take(f"{END_TO_END}.", min(2 * cores, 8), 4, suite_of)
    # Deadlines on real sockets must not compete with simulations for the CPU.
    transport = take("TransportTests.", min(2 * cores, 8), 60)
    phases = {
        "unit tests": [take("", cores + 1, 80)],
        "transport tests": [transport],
        "end-to-end tests": [untimed],
        "end-to-end tests with deadlines": timed,
    }
    return {name: lanes for name, lanes in phases.items() if any(lane.batches for lane in lanes)}


def filter_for(batch: list[str]) -> str:
    """A `--filter` pattern that matches exactly these tests."""
    prefix = os.path.commonprefix(batch)
    return f"^{re.escape(prefix)}(?:{'|'.join(re.escape(test[len(prefix) :]) for test in batch)})$"
