"""The process itself: memory, signals, a second one on the same data."""

import re
import signal
import subprocess
from pathlib import Path

import pytest
from cluster import BUSBAR


def test_idle_node_is_small(workspace):
    """A release build must stay below 80 MB; these tests mostly run a debug build."""
    node = workspace.development_node(has_certificates=True)
    kilobytes = int(re.search(r"VmRSS:\s*(\d+)", Path(f"/proc/{node.child.process.pid}/status").read_text())[1])
    print(f"idle memory: {kilobytes // 1024} MB")
    assert kilobytes < 150 * 1024


def test_memory_comes_from_jemalloc(workspace):
    """Without the options, a node would keep the memory of a flood."""
    assert "Set conf value: background_thread:true" in workspace.busbar("--version", MALLOC_CONF="confirm_conf:true").errors


@pytest.mark.parametrize(("arguments", "status"), [(["version"], 0), (["serve", "--config", "/nonexistent"], 1)], ids=["version", "serve"])
def test_no_exit_handler_runs(workspace, arguments, status):
    """OpenSSL's exit handler frees its locks, so a thread that still uses it would crash the stopping process."""
    result = workspace.busbar(*arguments, LD_DEBUG="libs")
    assert result.status == status
    assert "calling init" in result.errors
    assert "calling fini" not in result.errors


@pytest.mark.parametrize("name", ["SIGTERM", "SIGINT"])
def test_stops_gracefully(workspace, name):
    """Also when the signal comes as soon as the node has announced itself. Polling would send it too late, so this reads a pipe."""
    command = [BUSBAR, "dev", "--data", workspace.folder(), "--port", "0"]
    node = subprocess.Popen(command, cwd=workspace.path, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    assert any("list-event-buses" in line for line in node.stdout)
    node.send_signal(signal.Signals[name])
    errors = node.communicate()[1]
    assert node.returncode == 0, errors
    assert "stopped" in errors


def test_two_nodes_do_not_share_a_store(workspace, dev):
    assert workspace.busbar("dev", "--data", dev.data, "--port", "0").status != 0
    assert dev.child.status is None


def test_pattern_command_tells_whether_an_event_matches(workspace):
    files = ["--pattern", "pattern", "--event", "event"]
    (workspace.path / "pattern").write_text('{"source": ["shop"]}')
    for source, status, output in [("shop", 0, "match\n"), ("other", 1, "no match\n")]:
        (workspace.path / "event").write_text(f'{{"source": "{source}"}}')
        result = workspace.busbar("pattern", "test", *files)
        assert (result.status, result.output) == (status, output)
    refused = workspace.busbar("pattern", "test", "--strict", *files)
    assert refused.status == 64
    assert "The event has no id, account, time, region, detail-type." in refused.errors
