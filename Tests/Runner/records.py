"""The recorded results of the slices and of CI, which deploy/release requires (docs/internals/releasing.md#slices)."""

import fcntl
import os
import subprocess
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from slices import SLICES, Slice

SLICE_RESULTS: str = "Tests/Runner/slice-results.txt"
FREEZE: str = "Tests/Runner/feature-freeze.txt"
LAST_RELEASE: str = "Tests/Runner/last-release.txt"
CI_PASSES: str = ".build-tools/ci-passes"
HEADING: str = "# SLICE OUTCOME TIME COMMIT SECONDS [SETTINGS]: each slice's last pass, and a failure since. deploy/test --slice writes this file.\n"
# These variables change how programs are built or fetched, and not what a test checks.
NEUTRAL_VARIABLES: set[str] = {"BUSBAR_INCREMENTAL", "BUSBAR_DEBUG_INFO", "BUSBAR_CONDA_CHANNEL", "BUSBAR_DEBIAN_ARCHIVE"}


class RecordError(Exception):
    """A file with results, or with the feature freeze, cannot be used."""


def git(root: Path, *words: str) -> str | None:
    """The output of a command, or None if it fails."""
    try:
        done = subprocess.run(["git", *words], cwd=root, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        return None
    return None if done.returncode else done.stdout.strip()


def is_ancestor(root: Path, earlier: str, later: str) -> bool:
    return git(root, "merge-base", "--is-ancestor", earlier, later) is not None


def clean_commit(root: Path) -> str | None:
    """The commit of the working tree, unless that has other changes than the results of slices."""
    changes: str | None = git(root, "status", "--porcelain", "--", ".", f":!{SLICE_RESULTS}")
    return git(root, "rev-parse", "HEAD") if changes == "" else None


def changed_settings() -> list[str]:
    """The names of the caller's variables that may change what the tests check."""
    names: set[str] = {name for name, value in os.environ.items() if value and name.startswith(("BUSBAR_", "STORE_TEST_", "PYTEST_"))}
    return sorted(names - NEUTRAL_VARIABLES)


@dataclass(frozen=True)
class Outcome:
    has_passed: bool
    time: str
    commit: str
    seconds: int
    # The variables and options with which the run differed from a plain one.
    settings: str = ""

    @classmethod
    def now(cls, has_passed: bool, commit: str, seconds: float, settings: str = "") -> "Outcome":
        return cls(has_passed, datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ"), commit, round(seconds), settings)

    @property
    def occasion(self) -> str:
        return f"on {self.time[:10]} at commit {self.commit[:8]} in {self.seconds} s" + (f", WITH {self.settings}" if self.settings else "")


def record_ci_pass(root: Path, outcome: Outcome) -> None:
    (root / CI_PASSES).mkdir(parents=True, exist_ok=True)
    (root / CI_PASSES / outcome.commit).write_text(f"{outcome.occasion}\n")


def feature_freeze(root: Path) -> str:
    """The commit after which this release got only fixes."""
    advice: str = f"declare it with: git rev-parse HEAD >{FREEZE}"
    if not (root / FREEZE).exists():
        raise RecordError(f"there is no feature freeze; {advice}")
    commit: str = (root / FREEZE).read_text().strip()
    if len(commit) < 8 or commit.strip("0123456789abcdef") or not is_ancestor(root, commit, "HEAD"):
        raise RecordError(f"{FREEZE} names no commit of this branch; in a shallow clone, run git fetch --unshallow")
    if is_ancestor(root, commit, (root / LAST_RELEASE).read_text().strip()):
        raise RecordError(f"the feature freeze is that of the last release; {advice}")
    return commit


class SliceResults:
    def __init__(self, root: Path) -> None:
        self._root: Path = root
        self._passes: dict[str, Outcome] = {}
        self._failures: dict[str, Outcome] = {}
        self._parse((root / SLICE_RESULTS).read_text())

    def _parse(self, text: str) -> None:
        self._passes.clear()
        self._failures.clear()
        for number, line in enumerate(text.splitlines(), 1):
            match line.split():
                case [name, "passed" | "failed" as word, time, commit, seconds, *settings] if seconds.isdecimal():
                    outcome = Outcome(word == "passed", time, commit, int(seconds), " ".join(settings))
                    (self._passes if outcome.has_passed else self._failures)[name] = outcome
                case words if words and not line.startswith("#"):
                    raise RecordError(f"line {number} of {SLICE_RESULTS} is no result of a slice")

    def record(self, part: Slice, outcome: Outcome) -> None:
        """Reads the file again, because another slice may have ended meanwhile."""
        with (self._root / SLICE_RESULTS).open("r+") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            self._parse(file.read())
            self._failures.pop(part.name, None)
            (self._passes if outcome.has_passed else self._failures)[part.name] = outcome
            lines: list[str] = [
                f"{name} {word} {known.time} {known.commit} {known.seconds} {known.settings}".rstrip() + "\n"
                for name in SLICES
                for word, known in (("passed", self._passes.get(name)), ("failed", self._failures.get(name)))
                if known
            ]
            file.seek(0)
            file.write(HEADING + "".join(lines))
            file.truncate()

    def next(self) -> Slice:
        """A slice that has failed, else one without a pass on this branch, else the one with the oldest pass."""

        def urgency(name: str) -> tuple[bool, str]:
            last: Outcome | None = self._passes.get(name)
            return name not in self._failures, last.time if last and is_ancestor(self._root, last.commit, "HEAD") else ""

        return SLICES[min(SLICES, key=urgency)]

    def _state(self, name: str, freeze: str | None) -> tuple[bool, str]:
        """Whether a release may rely on the slice, and why."""
        if failure := self._failures.get(name):
            return False, f"FAILED {failure.occasion}"
        if not (last := self._passes.get(name)):
            return False, "NOT RUN"
        if not is_ancestor(self._root, last.commit, "HEAD"):
            return False, f"passed {last.occasion}, which is NOT ON THIS BRANCH"
        if freeze and not is_ancestor(self._root, freeze, last.commit):
            return False, f"passed {last.occasion}, BEFORE THE FREEZE"
        changes: str | None = git(self._root, "rev-list", "--count", f"{last.commit}..HEAD", "--", "Sources")
        return True, f"passed {last.occasion}; later commits to the sources: {changes}"

    def report(self) -> tuple[bool, str]:
        """Whether every slice has passed since the feature freeze, and the state of each."""
        freeze: str | None = None
        try:
            freeze = feature_freeze(self._root)
            verdict: str = f"Every slice has passed since the feature freeze at commit {freeze[:8]}."
        except RecordError as error:
            verdict = f"Not ready for a release: {error}"
        states: dict[str, tuple[bool, str]] = {name: self._state(name, freeze) for name in SLICES}
        missing: list[str] = [name for name, (is_valid, _) in states.items() if not is_valid]
        if freeze and missing:
            verdict = f"Not ready for a release: no pass since the feature freeze at commit {freeze[:8]} of {' '.join(missing)}"
        lines: list[str] = [f"{name}: {text}" for name, (_, text) in states.items()]
        return bool(freeze) and not missing, "\n".join([*lines, f"Next in turn: {self.next().name}", verdict])
