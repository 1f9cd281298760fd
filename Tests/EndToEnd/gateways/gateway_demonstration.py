"""Runs the functions of `deploy/run --cluster` in the test's directory. A long run shows every part, twice on the same data."""

import os
import pathlib
import subprocess
import sys

import gateway_scene as scene  # First, because it prepares what the others read.

# isort: split
import cluster
import harness

SCRIPT = """
set -euo pipefail
for library in common demonstration cluster; do . "$1/deploy/lib/$library.sh"; done
busbar=$2 cluster=$3 etc=$3/etc stop_after=yes
read -ra offsets <<<"$4"
stop_process() { kill -TERM "$1"; }
[ "${BUSBAR_LONG:-}" = 1 ] || show_cells() { await_member partner-1 alive; }
run_cluster
"""

tools = {"BUSBAR_PYTHON": sys.executable}
tools["BUSBAR_AWS"] = os.environ.get("BUSBAR_AWS", str(pathlib.Path(sys.executable).with_name("aws")))
offsets = " ".join(str(2_000 + (os.getpid() + n) % 200 * 100) for n in range(20))
for destination in ("partner", "central") if harness.LONG else ("partner",):
    command = ["bash", "-c", SCRIPT, "run", scene.ROOT, cluster.BUSBAR, f"{harness.WORK}/cluster", offsets]
    result = subprocess.run(command, env=os.environ | tools, capture_output=True, text=True, check=False)
    harness.check(result.returncode == 0, result.stdout, result.stderr)
    for text in (f"has moved to cell {destination}", "all arrived", "No call failed"):
        harness.check(text in result.stdout, text, result.stdout)
