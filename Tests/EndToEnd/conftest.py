"""Options, markers, order and figures of the end-to-end tests: docs/internals/end-to-end-tests.md."""

import os
import tempfile
from pathlib import Path

import isolation
import pytest
from prerequisites import LIBRARIES, ROOT, need

DURATIONS = Path(__file__).with_name("durations.txt")
# The assumed duration of a long test that the file does not list.
LONG_SECONDS = 200


def pytest_addoption(parser):
    parser.addoption("--busbar", metavar="PATH", help="the program to test; by default BUSBAR_BINARY, or .build/debug/busbar")
    parser.addoption("--deadline", metavar="SECONDS", type=int, help="when a test counts as hung, instead of its own deadline")


def pytest_configure(config):
    deadline = config.getoption("deadline")
    if deadline is not None and deadline <= 0:
        raise pytest.UsageError("--deadline must be a positive number of seconds")
    isolation.clean_environment()
    folder = tempfile.TemporaryDirectory(prefix="busbar-")
    config.add_cleanup(folder.cleanup)
    # Some scenarios start programs as another user.
    os.chmod(folder.name, 0o755)
    program = config.getoption("busbar") or os.environ.get("BUSBAR_BINARY") or ROOT / ".build/debug/busbar"
    os.environ.update(
        BUSBAR_BINARY=os.path.abspath(program),
        BUSBAR_WORK=f"{folder.name}/work",
        BUSBAR_CERTS=f"{folder.name}/work/certs",
        PYTHONPATH=str(LIBRARIES),
        XDG_STATE_HOME=f"{folder.name}/state",
        PYTHONFAULTHANDLER="1",
    )
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    # Several I/O loops, however few cores this machine has. io_threads.py covers a node without any.
    os.environ.setdefault("BUSBAR_IO_THREADS", "2")
    # The libraries read these variables when they are imported.
    config.pluginmanager.import_plugin("node_fixtures")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    """Slow tests start first, so that the workers finish together."""
    lines = [line.split(" ", 1) for line in DURATIONS.read_text().splitlines() if not line.startswith("#")]
    seconds = {name: int(number) for number, name in lines}
    items.sort(key=lambda item: -seconds.get(item.name, LONG_SECONDS if is_long(item) and is_enabled(item) else 0))
    # Each worker begins with two consecutive tests, which must not be the two slowest.
    workers = getattr(config, "workerinput", {}).get("workercount", 0)
    if len(items) >= 2 * workers:
        for number in range(workers):
            items.insert(2 * number + 1, items.pop())


def is_long(item):
    return item.get_closest_marker("long") or item.get_closest_marker("former_release")


def is_enabled(item):
    has_release = item.get_closest_marker("former_release") and "BUSBAR_FORMER_BINARY" in os.environ
    return not is_long(item) or has_release or os.environ.get("BUSBAR_LONG") == "1"


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if not is_enabled(item):
        pytest.skip("runs with deploy/test --long")
    for marker in item.iter_markers("needs"):
        for name in marker.args:
            need(name)
    program = os.environ["BUSBAR_BINARY"]
    if not os.access(program, os.X_OK):
        pytest.fail(f"{program} is no program: build it, or name another one in BUSBAR_BINARY", pytrace=False)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    if report.failed and call.when != "teardown" and "workspace" in item.funcargs:
        report.sections.append(("Processes", item.funcargs["workspace"].transcripts()))
    return report


def pytest_terminal_summary(terminalreporter, config):
    costs = [
        (value, report.nodeid)
        for report in terminalreporter.getreports("")
        for name, value in getattr(report, "user_properties", [])
        if name == "cpu_seconds"
    ]
    if costs:
        terminalreporter.section(f"CPU time: {sum(seconds for seconds, _ in costs):.0f} s")
        for seconds, test in sorted(costs, reverse=True)[: None if config.get_verbosity() > 0 else 10]:
            terminalreporter.line(f"{seconds:6.1f} s  {test}")
