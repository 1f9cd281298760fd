"""Machines and cells that are gone for good."""

import pytest

pytestmark = [pytest.mark.long, pytest.mark.needs("mounts", "networks")]


def test_an_edge_finds_a_replaced_machine_by_the_name_of_its_cell(workspace):
    workspace.script("gone_machines.py", "replaced")


def test_a_move_ends_when_its_destination_is_retired(workspace):
    workspace.script("gone_machines.py", "retired")
