"""Remembers the subjects whose scenarios have all passed, so that a release can resume within its longest check.

A subject is a folder of Tests/EndToEnd. Only its own files are watched here; deploy/release deletes the records when anything else changes.
"""

import hashlib
from pathlib import Path

from results import Result


def subject_of(scenario: str) -> str:
    """Empty for a scenario outside the subjects, which always runs."""
    path: str = scenario.partition("::")[0]
    return path.partition("/")[0] if "/" in path else ""


def digest_of(folder: Path) -> str:
    digest = hashlib.sha256()
    for file in sorted(folder.rglob("*")):
        if file.is_file() and "__pycache__" not in file.parts:
            digest.update(f"{file.relative_to(folder)}\0{file.stat().st_size}\0".encode())
            digest.update(file.read_bytes())
    return digest.hexdigest()


class Passes:
    """The records are `SUBJECT-DIGEST.passed`, and `SUBJECT-DIGEST.failed` with the scenarios that have failed with these files."""

    def __init__(self, folder: Path, scenarios_folder: Path, scenarios: list[str]) -> None:
        subjects: set[str] = set(map(subject_of, scenarios)) - {""}
        self._folder: Path = folder
        self._stems: dict[str, str] = {subject: f"{subject}-{digest_of(scenarios_folder / subject)}" for subject in subjects}
        self.reused: list[str] = sorted(subject for subject in subjects if self._file(subject, "passed").exists())
        self.pending: list[str] = [scenario for scenario in scenarios if subject_of(scenario) not in self.reused]

    def _file(self, subject: str, outcome: str) -> Path:
        return self._folder / f"{self._stems[subject]}.{outcome}"

    def record(self, results: list[Result]) -> None:
        """A scenario without a result keeps its subject pending. Unexpected skips must already be failures."""
        statuses: dict[str, str] = {result.name: result.status for result in results}
        self._folder.mkdir(parents=True, exist_ok=True)
        for subject in set(map(subject_of, self.pending)) - {""}:
            own: list[str] = [scenario for scenario in self.pending if subject_of(scenario) == subject]
            if failed := [scenario for scenario in own if statuses.get(scenario) == "failed"]:
                with self._file(subject, "failed").open("a", encoding="utf-8") as file:
                    file.writelines(f"{scenario}\n" for scenario in failed)
            elif all(scenario in statuses for scenario in own):
                self._file(subject, "passed").touch()
