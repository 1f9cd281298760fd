"""Limits, quotas and budgets of a real process."""

import json
import os
import signal

import defaults
import pytest
from cluster import BUSBAR
from harness import LONG, A, B

WEST = ["west/west-1=111122223333"]
INPUT_MINUTES = int(os.environ.get("BUSBAR_INPUT_MINUTES", "3" if LONG else "0"))


@pytest.mark.deadline(1_800 + 60 * INPUT_MINUTES)
def test_generated_inputs_stay_within_the_budgets(workspace):
    """`BUSBAR_INPUT_MINUTES` turns the slice into a long run."""
    workspace.script("costly_inputs.py", workspace.scripts / "declared_shapes.json", "--minutes", INPUT_MINUTES)


@pytest.mark.deadline(1_800 + 60 * INPUT_MINUTES)
def test_generated_products_cause_no_uncharged_work(workspace):
    script = workspace.script("costly_products.py", workspace.scripts / "declared_shapes.json", "--minutes", INPUT_MINUTES)
    print(script.output)


@pytest.mark.skipif(os.environ.get("BUSBAR_UNOPTIMIZED") == "1", reason="the budgets assume optimized cores")
def test_an_event_stays_within_its_allocations_and_writes(workspace):
    workspace.script("event_cost.py", nodes=WEST)


@pytest.mark.long
@pytest.mark.release_build
@pytest.mark.exclusive
@pytest.mark.deadline(1_800)
@pytest.mark.parametrize("workload", ["batches", "single-entry", "production", "fan-out"])
def test_the_release_build_stays_within_its_budgets(workspace, workload):
    workspace.script("release_cost.py", workload, nodes=WEST)


def test_one_tenant_fills_its_quotas_and_the_other_notices_nothing(workspace):
    def configure(**quotas):
        a = {"id": A, "keys": [{"id": "AKIATESTACCOUNTA", "secret": "an-account-a-secret-of-forty-characters!"}], "quotas": quotas}
        b = {"id": B, "keys": [{"id": "AKIATESTACCOUNTB", "secret": "an-account-b-secret-of-forty-characters!"}]}
        configuration = {
            "data": f"{workspace.path}/data", "listeners": [{"port": 0}], "admin": {"port": 0}, "accounts": [a, b],
            "encryption": defaults.encryption("main"), "store": {"minimumFreeMegabytes": 16}, "log": {"format": "json"},
        }
        (workspace.path / "busbar.yaml").write_text(json.dumps(configuration))

    configure(storedMegabytes=2, queues=1, callsPerSecond=20)
    node = workspace.start(BUSBAR, "serve", "--config", "busbar.yaml")
    api = node.address("serving the API")
    admin = node.address("serving health and metrics")
    script = workspace.start_script("quotas.py", BUSBAR_ENDPOINT=api, BUSBAR_ADMIN=admin, BUSBAR_WORK=workspace.path)
    script.until("its request for more", lambda: "raise" in script.output)
    configure(storedMegabytes=20)
    node.signal(signal.SIGHUP).await_log("are read again")
    script.send("raised")
    script.succeeds()
    node.signal(signal.SIGTERM).succeeds()


@pytest.mark.timed
@pytest.mark.sanitized
def test_attacks_on_a_real_process_cost_it_little(workspace, monkeypatch):
    # AddressSanitizer would hold back 256 MB of freed memory, which counts as the node's.
    monkeypatch.setenv("ASAN_OPTIONS", "quarantine_size_mb=16", prepend=":")
    node = workspace.development_node(has_certificates=True)
    node.script("abuse.py", node.child.process.pid)


@pytest.mark.long
def test_a_node_with_one_gigabyte_serves_others_at_every_limit(workspace):
    workspace.script("tenant_limits.py")


def test_an_edge_stays_within_its_memory_and_its_descriptors(workspace):
    """The generated products also test the memory of floods and pipes."""
    cases = [] if LONG else ["connections", "brake"]
    workspace.script("small_node.py", *cases, nodes=["central/central-1=*", "edge/edge-1=*"])


@pytest.mark.parametrize("name", ["bad_input.py", "shares.py"])
def test_script(dev, name):
    dev.script(name)
