"""Several cells on the same machines, set up by `init --cells`, `join` and `cluster grow`."""

import pytest


@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(800)
def test_a_group_is_installed_and_joined_with_one_token(workspace):
    workspace.script("group_installation.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.exclusive
@pytest.mark.deadline(1_800)
def test_a_group_loses_a_host_and_gains_a_cell_under_load(workspace):
    workspace.script("group_growth.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(800)
def test_the_cells_of_a_group_share_a_small_disk(workspace):
    workspace.script("group_disk.py")


@pytest.mark.long
@pytest.mark.former_release
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_800)
def test_an_installation_of_the_last_release_becomes_a_group(workspace):
    workspace.script("group_conversion.py")
