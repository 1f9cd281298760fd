"""`deploy/bench fan-out` works. No figure here depends on the machine's speed."""

import json

import pytest
from cluster import BUSBAR
from prerequisites import PYTHON, ROOT

pytestmark = pytest.mark.long
SCRIPT = ROOT / "Tests/Benchmarks/Scripts/bench_fan_out.py"


@pytest.mark.parametrize("bus", ["retained", "classic"])
@pytest.mark.parametrize("place", ["same-cell", "other-cell", "edges"])
def test_the_benchmark_of_fan_out_counts_the_bytes_of_each_copy(workspace, bus, place):
    common = ["--busbar", BUSBAR, "--directory", workspace.folder(), "--servers", "busbar", "--rounds", 1, "--seconds", 1, "--json"]
    sizes = ["--buses", bus, "--places", place, "--subscribers", 10, "--edges", 2, "--rate", 1_000, "--loads", "paced", "backlog"]
    paced, backlog = map(json.loads, workspace.run(PYTHON, "-B", SCRIPT, *common, *sizes).succeeds().output.splitlines())
    assert 0 < paced["p50_ms"] <= paced["p99_ms"]
    assert backlog["disk_bytes"] > 1_200
    assert (backlog["link_bytes"] > 0) == (place != "same-cell")
    if place == "other-cell":
        assert backlog["link_bytes"] < 1_000
