"""Configures ThreadSanitizer and AddressSanitizer, and turns their reports into failures."""

import contextlib
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path

from results import Report, Result

KINDS: list[str] = ["thread", "address"]
SUPPRESSIONS: Path = Path(__file__).with_name("thread-suppressions.txt")
LIBRARIES: dict[str, Path] = {"thread": Path(__file__).with_name("mutex.c")}


def folder(kind: str) -> str:
    return f".build-{kind}"


def build_arguments(kind: str) -> list[str]:
    return ["--sanitize", kind, "--scratch-path", folder(kind)]


@contextlib.contextmanager
def watching(kind: str, report: Report) -> Iterator[dict[str, str]]:
    """Yields variables with which every process writes its reports to a file, so that they outlast a kill and a test that passes."""
    with tempfile.TemporaryDirectory(prefix="busbar-reports-") as name:
        logs = Path(name)
        # Some tests start programs as another user.
        logs.chmod(0o1777)
        try:
            yield {
                "TSAN_OPTIONS": f"log_path={logs}/process:suppressions='{SUPPRESSIONS}'",
                # The leak check does not recognize pointers in which Swift keeps an enum's case or flags, so it reports live objects.
                "ASAN_OPTIONS": f"log_path={logs}/process:detect_leaks=0",
                "BUSBAR_SLOWDOWN": "5",
                "BUSBAR_IO_THREADS": "4",
            }
        finally:
            report.results += findings(kind, logs)


def findings(kind: str, logs: Path) -> list[Result]:
    """Prints each distinct report. One that a kill has cut off before its summary counts too."""
    found: dict[str, str] = {}
    for file in sorted(logs.iterdir()):
        for text in re.split(r"^={18,}$", file.read_text(errors="replace"), flags=re.MULTILINE):
            if text := re.sub(r"ThreadSanitizer: reported \d+ warnings", "", text).strip():
                summary = re.search(r"^SUMMARY: (.+)", text, re.MULTILINE)
                found.setdefault(summary[1] if summary else text.splitlines()[0], f"Report of {file.name}:\n{text}\n")
    for text in found.values():
        print(text)
    return [Result(f"{kind} sanitizer", "failed", summary) for summary in found]
