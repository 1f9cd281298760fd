"""One kit, one backup and one recovery for the cells of a group."""

import pytest


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_800)
def test_one_kit_brings_back_all_cells(workspace):
    workspace.script("group_recovery.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_a_group_switches_sites_and_recovers_from_directories(workspace):
    workspace.script("group_directories.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_a_lost_cell_comes_back_beside_the_others(workspace):
    workspace.script("group_cell_loss.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_a_group_continues_from_its_last_machine(workspace):
    workspace.script("group_survivor.py")
