"""Remembers which tests have passed, so that a release repeats only those that a change can affect.

Only the repository's files are watched here. deploy/release deletes the records when the program or a tool changes.
"""

import dataclasses
import json
import subprocess
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from dependencies import digests_of
from results import Result, shortened


@dataclass
class Record:
    """What is known about a test with the files that have this digest."""

    digest: str
    # Where it has passed; empty if it has not.
    commit: str = ""
    seconds: float = 0
    failures: int = 0

    @property
    def outcome(self) -> str:
        if not self.commit:
            return "FAILED" if self.failures else "NOT RUN"
        return f"passed at commit {self.commit} in {self.seconds:.0f} s" + (", after it had FAILED" if self.failures else "")


class Passes:
    """A test is here a scenario, a Swift test target, a fuzzer or a run of the soak test.

    Besides the records, the folder gets two reports on the last run: `results.txt` and `failures.txt`.
    """

    def __init__(self, folder: Path, root: Path) -> None:
        self._folder: Path = folder
        self._root: Path = root
        self._commit: str = subprocess.check_output(["git", "rev-parse", "--short=8", "HEAD"], cwd=root, text=True).strip()
        file: Path = folder / "records.json"
        stored = json.loads(file.read_text()) if file.exists() else {}
        self._records: dict[str, Record] = {name: Record(**fields) for name, fields in stored.items()}
        self._selected: list[str] = []
        # The names of the results that each test of this run must have.
        self._expected: dict[str, list[str]] = {}
        self.reused: list[str] = []

    def pending(self, tests: dict[str, list[str]]) -> list[str]:
        """The tests that must run. Each is given with the names of its results."""
        for name, digest in digests_of(self._root, tests).items():
            if name not in self._records or self._records[name].digest != digest:
                self._records[name] = Record(digest)
            if self._records[name].commit:
                self.reused.append(name)
            else:
                self._expected[name] = tests[name]
        self._selected += tests
        return [name for name in tests if name in self._expected]

    def record(self, results: list[Result], independent: set[str]) -> None:
        """Unexpected skips must already be failures. A failure outside the tests records no pass, unless it is `independent`.

        After a failed installation tests may have checked less, and the report of a sanitizer names no test.
        """
        failed: list[Result] = [result for result in results if result.status == "failed"]
        known: set[str] = independent.union(*self._expected.values())
        is_sound: bool = all(result.name in known for result in failed)
        present: dict[str, str] = digests_of(self._root, self._expected)
        for name, expected in self._expected.items():
            record: Record = self._records[name]
            names: set[str] = set(expected)
            own: list[Result] = [result for result in results if result.name in names]
            if any(result.status == "failed" for result in own):
                record.failures += 1
            elif is_sound and present[name] == record.digest and Counter(result.name for result in own) == Counter(expected):
                record.commit = self._commit
                record.seconds = sum(result.seconds for result in own)
        self._write("records.json", json.dumps({name: dataclasses.asdict(record) for name, record in self._records.items()}))
        self._write("results.txt", "".join(f"{name}: {self._records[name].outcome}\n" for name in sorted(self._selected)))
        self._write("failures.txt", "".join(f"{result.name}: {shortened(result.reason)}\n" for result in failed))

    def _write(self, name: str, text: str) -> None:
        self._folder.mkdir(parents=True, exist_ok=True)
        new: Path = self._folder / f"{name}.new"
        new.write_text(text, encoding="utf-8")
        new.replace(self._folder / name)
