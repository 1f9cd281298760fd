"""The record of a group's cells, machines and edges."""

import pytest

pytestmark = pytest.mark.needs("mounts", "networks")


@pytest.mark.deadline(600)
def test_one_command_removes_a_cell(workspace):
    workspace.script("group_record.py", "removal")


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_a_machine_with_outdated_files_follows_the_record(workspace):
    workspace.script("group_record.py", "machines")


@pytest.mark.deadline(600)
def test_events_of_a_further_cell_wait_for_a_closed_shop(workspace):
    workspace.script("group_edges.py", "backlog")


@pytest.mark.long
@pytest.mark.deadline(600)
def test_an_edge_brings_its_labels_back_after_a_recovery(workspace):
    workspace.script("group_edges.py", "labels")
