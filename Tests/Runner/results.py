"""Reads Swift Testing's event stream, and summarizes a run."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal

from selection import name_of


@dataclass
class Result:
    """The outcome of a test, or of a step such as the build."""

    name: str
    status: Literal["passed", "failed", "skipped"]
    reason: str = ""
    seconds: float = 0


def payloads(stream: Path) -> Iterator[dict[str, Any]]:
    """The complete records of an event stream. A crash can truncate the last one."""
    for line in stream.read_bytes().split(b"\n")[:-1]:
        yield json.loads(line)["payload"]


def declared_tests(stream: Path) -> list[str]:
    return [payload["id"] for payload in payloads(stream) if payload["kind"] == "function"]


def read_results(stream: Path, expected: list[str], ending: str) -> list[Result]:
    """One result for each expected test. A test without a verdict fails; `ending` says how its process ended."""
    results = {test: Result(name_of(test), "failed", f"not run: {ending}") for test in expected}
    starts: dict[str, float] = {}
    issues: dict[str, str] = {}
    for event in payloads(stream):
        kind, test = event["kind"], event.get("testID", "")
        text = next((message["text"] for message in event.get("messages", [])), "")
        if kind == "testSkipped":
            for member in expected:
                if member == test or member.startswith(f"{test}/"):
                    results[member] = Result(name_of(member), "skipped", text.partition(" skipped: ")[2].strip('"'))
        elif test not in results:
            continue
        elif kind == "testStarted":
            starts[test] = event["instant"]["absolute"]
            results[test].reason = f"not finished: {ending}"
        elif kind == "issueRecorded" and not event["issue"]["isKnown"]:
            issues.setdefault(test, "\n".join(message["text"] for message in event.get("messages", [])))
        elif kind == "testEnded":
            seconds = event["instant"]["absolute"] - starts[test]
            results[test] = Result(name_of(test), "failed" if test in issues else "passed", issues.get(test, ""), seconds)
    return list(results.values())


def shortened(reason: str) -> str:
    """One line with the start and the end of a reason, because a script's output ends with the cause of its failure."""
    line = " ".join(reason.split())
    return line if len(line) <= 900 else f"{line[:150]} … {line[-750:]}"


@dataclass
class Report:
    results: list[Result] = field(default_factory=list)
    phase_seconds: dict[str, float] = field(default_factory=dict)
    left_out: list[str] = field(default_factory=list)

    def with_status(self, status: str) -> list[Result]:
        return [result for result in self.results if result.status == status]

    def fail_skips(self, allowed: list[str]) -> None:
        """Turns each skip into a failure unless a pattern matches its name or reason."""
        for result in self.with_status("skipped"):
            if not any(re.search(pattern, f"{result.name}: {result.reason}") for pattern in allowed):
                result.status, result.reason = "failed", f"unexpected skip: {result.reason}"

    def summary(self) -> str:
        phases = {**self.phase_seconds, "total": sum(self.phase_seconds.values())}
        slowest = sorted((result for result in self.results if result.seconds), key=lambda result: -result.seconds)
        sections = {
            "Phases": [f"{seconds:7.1f} s  {name}" for name, seconds in phases.items()],
            "Slowest tests": [f"{result.seconds:7.1f} s  {result.name}" for result in slowest[:10]],
            "Left out": [f"  {line}" for line in self.left_out],
        }
        for status in ("skipped", "failed"):
            sections[status.title()] = [f"  {result.name}: {shortened(result.reason)}" for result in self.with_status(status)]
        counts = ", ".join(f"{len(self.with_status(status))} {status}" for status in ("passed", "failed", "skipped"))
        return "\n\n".join(["\n".join([f"==> {title}", *lines]) for title, lines in sections.items() if lines] + [counts])
