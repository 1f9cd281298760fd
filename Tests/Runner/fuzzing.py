"""Runs the fuzzers of Tests/Fuzz. Each has a folder of inputs with its name."""

import os
import re
import subprocess
import time
from pathlib import Path

from results import Result

PACKAGE: str = "Tests/Fuzz"
BUILD: list[str] = ["build", "debug", "--package-path", PACKAGE]
# An input that takes longer is a finding.
SECONDS_PER_INPUT: int = 10


def names(root: Path) -> list[str]:
    return sorted(path.name for path in (root / PACKAGE / "Inputs").iterdir() if path.is_dir())


def run(root: Path, name: str, seconds: int) -> Result:
    """A failing input is saved among the kept ones, so the ordinary tests fail until the fault is fixed."""
    kept, corpus = root / PACKAGE / "Inputs" / name, root / PACKAGE / ".build/corpus" / name
    corpus.mkdir(parents=True, exist_ok=True)
    limits = [f"-max_total_time={seconds}", f"-timeout={SECONDS_PER_INPUT}", f"-report_slow_units={2 * SECONDS_PER_INPUT}"]
    started = time.monotonic()
    process = subprocess.run(
        [f"{root}/{PACKAGE}/.build/debug/Fuzzer", *limits, f"-artifact_prefix={kept}/", str(corpus), str(kept)],
        env={**os.environ, "BUSBAR_FUZZER": name, "SWIFT_BACKTRACE": "enable=no"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        check=False,
    )
    elapsed = time.monotonic() - started
    done = re.search(r"^#(\d+)\s+DONE\s+cov: (\d+)", process.stdout, re.MULTILINE)
    if done and not process.returncode:
        print(f"ok   {elapsed:6.1f} s  {name}: {int(done[1]):,} executions, {int(done[2]):,} edges covered")
        return Result(name, "passed", seconds=elapsed)
    print(re.sub(r"^#\d+\s.*\n", "", process.stdout, flags=re.MULTILINE), end="")
    print(f"FAIL {elapsed:6.1f} s  {name}")
    saved = re.search(r"Test unit written to (.+)", process.stdout)
    return Result(name, "failed", f"the input is in {saved[1]}" if saved else f"exit status {process.returncode}", elapsed)
