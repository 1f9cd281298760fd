"""`deploy/bench fan-out` works. No figure here depends on the machine's speed."""

import json

import pytest
from cluster import BUSBAR
from prerequisites import PYTHON, ROOT

pytestmark = pytest.mark.long
SCRIPT = ROOT / "Tests/Benchmarks/Scripts/bench_fan_out.py"


def measure(workspace, *options):
    common = ["--busbar", BUSBAR, "--directory", workspace.folder(), "--servers", "busbar", "--rounds", 1, "--seconds", 1, "--json"]
    return map(json.loads, workspace.run(PYTHON, "-B", SCRIPT, *common, *options).succeeds().output.splitlines())


@pytest.mark.parametrize("bus", ["retained", "classic"])
@pytest.mark.parametrize("place", ["same-cell", "other-cell", "edges"])
def test_the_benchmark_of_fan_out_counts_the_bytes_of_each_copy(workspace, bus, place):
    sizes = ["--buses", bus, "--places", place, "--subscribers", 10, "--edges", 2, "--rate", 1_000, "--loads", "paced", "backlog"]
    paced, backlog = measure(workspace, *sizes)
    assert 0 < paced["p50_ms"] <= paced["p99_ms"]
    assert backlog["disk_bytes"] > 1_200
    assert (backlog["link_bytes"] > 0) == (place != "same-cell")
    if place == "other-cell":
        assert backlog["link_bytes"] < 1_000


@pytest.mark.parametrize("receivers", ["pull-100", "pull-10", "queues", "webhooks"])
def test_the_benchmark_of_fan_out_reads_the_present_and_the_past(workspace, receivers):
    sizes = ["--buses", "retained", "--places", "same-cell", "--subscribers", 2, "--events", 1_000, "--receivers", receivers]
    saturated, past, filtered = measure(workspace, *sizes, "--loads", "saturated", "past", "past-filtered")
    assert past["scanned_per_second"] == pytest.approx(past["copies_per_second"])
    assert filtered["scanned_per_second"] == pytest.approx(100 * filtered["copies_per_second"])
    if receivers == "webhooks":
        assert 1 < saturated["events_per_request"] <= 100


def test_the_benchmark_of_fan_out_finds_no_copies_of_pull_queues_on_the_disk(workspace):
    sizes = ["--buses", "retained", "--places", "same-cell", "--subscribers", 10, "--rate", 1_000, "--receivers", "pull-100"]
    paced, backlog = measure(workspace, *sizes, "--loads", "paced", "backlog")
    assert 0 < paced["p50_ms"] <= paced["p99_ms"]
    assert 0 < backlog["disk_bytes"] < 1_200
