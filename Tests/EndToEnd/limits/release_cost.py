"""Compares the counts of `deploy/bench cost` for one case with their budgets."""

import json
import os
import subprocess
import sys
from pathlib import Path

import harness

MEASURES = ("instructions", "allocations", "copied bytes", "system calls")
# For an event on the release build, with a twentieth to spare, and a fifth for system calls, which vary more.
# Lower a budget when a change saves more than that.
BUDGETS = {
    "batches": ("total", (169_000, 40, 18_500, 1.1)),
    "single-entry": ("total", (599_000, 224, 64_000, 9.5)),
    "production": ("busbar-shard", (103_000, 31, 13_200, 0.35)),
    "fan-out": ("total", (136_000, 46, 17_400, 1.0)),
}

case = sys.argv[1]
thread, budgets = BUDGETS[case]
program = os.environ.get("BUSBAR_RELEASE_BINARY")
harness.check(program, "BUSBAR_RELEASE_BINARY is not set: deploy/test --long builds that program")
script = Path(__file__).resolve().parents[2] / "Benchmarks/Scripts/bench_cost.py"
command = [sys.executable, script, "--busbar", program, "--directory", harness.WORK, "--cases", case, "--json"]
costs = json.loads(subprocess.check_output(command))["threads"][thread]
print(costs)
for measure, budget in zip(MEASURES, budgets, strict=True):
    harness.check(0 < costs[measure] <= budget, f"{case}, {thread}: an event costs {costs[measure]:.2f} {measure}, but may cost {budget}")
