"""Decides which tests run, and in which process."""

import itertools
import os
import re
from pathlib import Path

# The scenarios are selected like a test target.
END_TO_END: str = "EndToEndTests"
DURATIONS: Path = Path(__file__).with_name("durations.txt")
BATCH_SIZE: int = 60


class SelectionError(Exception):
    """The command line names no tests."""


def swift_targets(root: Path) -> dict[str, Path]:
    """The folder of each Swift test target."""
    folders: list[Path] = [*root.glob("Tests/*Tests"), *root.glob("Tests/*/*Tests")]
    return {folder.name: folder for folder in sorted(folders) if any(folder.rglob("*.swift"))}


def targets_of(module: str, root: Path) -> list[str]:
    """The test targets of a module: MODULETests, or else those that import it, preferably with `@testable`."""
    folders: dict[str, Path] = swift_targets(root)
    targets = sorted(folders)
    for target in [*targets, END_TO_END]:
        if target.lower() in (module.lower(), f"{module.lower()}tests"):
            return [target]
    modules = {path.name for path in root.glob("Sources/*/*") if path.is_dir() and path.parent.name != "busbar"}
    if module not in modules:
        choices = ", ".join(sorted(modules | {target.removesuffix("Tests") for target in [*targets, END_TO_END]}))
        raise SelectionError(f"unknown module '{module}'; choose from: {choices}")
    texts = {
        target: "\n".join(file.read_text(encoding="utf-8") for file in folders[target].rglob("*.swift"))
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


def longest_first(batches: list[list[str]]) -> list[list[str]]:
    """Orders batches so that a run does not end with a single busy process."""
    lines = [line.split() for line in DURATIONS.read_text().splitlines() if line and not line.startswith("#")]

    def seconds(batch: list[str]) -> int:
        return sum(int(cost) for cost, prefix in lines if any(test.startswith(prefix) for test in batch))

    return sorted(batches, key=seconds, reverse=True)


def batches_of(tests: list[str]) -> list[list[str]]:
    """Divides Swift tests into batches, in the order in which they start. A process runs one batch serially."""
    groups: list[list[str]] = [list(members) for _, members in itertools.groupby(sorted(tests), target_of)]
    return longest_first([group[start : start + BATCH_SIZE] for group in groups for start in range(0, len(group), BATCH_SIZE)])


def filter_for(batch: list[str]) -> str:
    """A `--filter` pattern that matches exactly these tests."""
    prefix = os.path.commonprefix(batch)
    return f"^{re.escape(prefix)}(?:{'|'.join(re.escape(test[len(prefix) :]) for test in batch)})$"
