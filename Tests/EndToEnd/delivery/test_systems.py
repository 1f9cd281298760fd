"""Targets on systems that differ from the one of the tests."""

import re
import sys

import pytest
import unit_restrictions
from prerequisites import ROOT

pytestmark = pytest.mark.long
TESTS_OF_TARGETS = ["delivery/test_delivery.py", "delivery/test_destination_settings.py", "mqtt", "functions"]


@pytest.mark.deadline(900)
@pytest.mark.parametrize("tests", TESTS_OF_TARGETS)
def test_targets_work_under_the_restrictions_of_the_unit(workspace, tests):
    command = [sys.executable, "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider", "-m", "not long", ROOT / "Tests/EndToEnd" / tests]
    run = workspace.run(sys.executable, "-B", unit_restrictions.__file__, *command, cwd=ROOT).succeeds()
    assert re.search(r"\d+ passed", run.output), run.output


@pytest.mark.needs("mounts", "networks")
def test_targets_work_without_a_bundle_of_cas_and_without_x25519(workspace):
    workspace.script("system_openssl.py", nodes=["west/west-1=111122223333"])
