"""What the admin commands do on the machines of a cell group."""

import pytest


@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(800)
def test_commands_act_on_all_cells_or_find_theirs(workspace):
    workspace.script("group_commands.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_800)
def test_a_machine_of_a_group_is_drained_moved_and_removed(workspace):
    workspace.script("group_machines.py")
