"""The plan that a recovery and its rehearsal share."""

import pytest


@pytest.mark.long
def test_a_recovery_goes_by_the_content_of_its_backup(workspace):
    workspace.script("recovery_plan.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_a_group_goes_back_to_before_a_move(workspace):
    workspace.script("group_going_back.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_a_removed_cell_is_not_recovered(workspace):
    workspace.script("group_removed_cell.py")
