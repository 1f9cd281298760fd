"""The fixtures of the end-to-end tests."""

import contextlib
import os
import resource
import signal
import tempfile
from pathlib import Path
from unittest import mock

import cell_members
import cluster as nodes
import defaults
import family
import harness
import isolation
import pytest
import warm_aws
from workspace import Workspace

DEADLINE_SECONDS = 600


def _cpu_seconds():
    return sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))


@contextlib.contextmanager
def _deadline(request, workspace):
    marker = request.node.get_closest_marker("deadline")
    seconds = request.config.getoption("deadline") or (marker.args[0] if marker else DEADLINE_SECONDS) * harness.SLOWDOWN

    def expire(*_):
        workspace.print_stacks()
        pytest.fail(f"the test did not end within {seconds} s")

    signal.signal(signal.SIGALRM, expire)
    signal.alarm(seconds)
    try:
        yield
    finally:
        signal.alarm(0)


@pytest.fixture(autouse=True)
def workspace(request, record_property):
    """Every test has a directory, a network and a deadline, and leaves no process behind."""
    path = Path(harness.WORK)
    before = _cpu_seconds()
    family.adopt_orphans()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.ExitStack() as stack:
        # The libraries read the path when they are imported, so all tests of this process use the same one in turn.
        trash = stack.enter_context(tempfile.TemporaryDirectory(dir=path.parent))
        Path(nodes.CERTS).mkdir(parents=True)
        stack.callback(path.rename, Path(trash, path.name))
        stack.callback(defaults.forget)
        stack.enter_context(mock.patch.dict(os.environ))
        if not request.node.get_closest_marker("host_network"):
            stack.enter_context(isolation.only_loopback())
            for name in isolation.PROXIES:
                del os.environ[name]
        if not request.node.get_closest_marker("core"):
            warm_aws.enable(trash)
        space = stack.enter_context(contextlib.closing(Workspace(path, request.path.parent)))
        with _deadline(request, space):
            yield space
        for child in space.scenarios:
            if child.status == 0:
                print(child.transcript)
    record_property("cpu_seconds", round(_cpu_seconds() - before, 1))


@pytest.fixture
def dev(workspace):
    """A running `busbar dev`."""
    return workspace.development_node()


@pytest.fixture
def node():
    """A running node with the accounts A and B."""
    single = nodes.Node("home", "home-1", [harness.A, harness.B])
    nodes.issue([single])
    return single.start()


@pytest.fixture
def cell():
    """A running cell of three members with the account A, of which any one may fail."""
    three = cell_members.Cell()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    nodes.issue(three.members)
    yield three.start()
    three.kill()


@pytest.fixture
def cluster():
    """Two running cells of one node each, which know each other through gossip. The first has the account A, the second B."""
    west = nodes.Node("west", "west-1", [harness.A], gossip={})
    east = nodes.Node("east", "east-1", [harness.B], gossip={"seeds": [west.peer_address]})
    both = [west, east]
    nodes.issue(both)
    nodes.start_all(both)
    harness.until("the cells know each other", lambda: all(list(one.states().values()) == ["alive"] * 2 for one in both))
    return both
