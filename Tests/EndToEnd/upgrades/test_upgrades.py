"""Upgrades from, and peers of, the last release."""

import filecmp

import pytest
from cluster import BUSBAR
from prerequisites import last_release
from workspace import members

WEST = ["west/west-1=111122223333"]
TWO_CELLS = ["west/west-1=*", "east/east-1=*"]
WEST_AND_EAST = ["west/west-1=111122223333", "east/east-1=444455556666"]


@pytest.mark.former_release
def test_the_last_release_keeps_the_order_of_a_group(workspace):
    workspace.script("fifo_between_releases.py", last_release(), nodes=WEST)


@pytest.mark.former_release
def test_targets_in_the_last_release_work(workspace):
    workspace.script("targets_between_releases.py", last_release(), nodes=TWO_CELLS)


@pytest.mark.long
def test_two_cells_are_restarted_one_after_the_other(workspace):
    workspace.script("rolling_upgrade.py", BUSBAR, nodes=WEST_AND_EAST)


@pytest.mark.former_release
def test_two_cells_are_upgraded_from_the_last_release(workspace):
    """`deploy/test --long` builds the last release, unless `BUSBAR_FORMER_BINARY` already names a program."""
    assert not filecmp.cmp(last_release(), BUSBAR, shallow=False)
    workspace.script("rolling_upgrade.py", last_release(), nodes=WEST_AND_EAST)


@pytest.mark.former_release
def test_an_account_moves_from_and_to_the_last_release(workspace):
    workspace.script("move_between_releases.py", last_release(), nodes=TWO_CELLS)


@pytest.mark.former_release
@pytest.mark.deadline(960)
@pytest.mark.parametrize("side", ["cell", "others"])
def test_all_paths_work_with_the_last_release(workspace, side):
    workspace.script("cell_following_releases.py", last_release(), side, nodes=members())


@pytest.mark.former_release
def test_a_cell_of_the_last_release_is_reached(workspace):
    workspace.script("gateway_releases.py", last_release(), nodes=WEST)


@pytest.mark.former_release
@pytest.mark.deadline(960)
def test_a_cell_is_upgraded_from_the_last_release_under_load(workspace):
    workspace.script("cell_upgrade.py", last_release(), nodes=members("*"))


@pytest.mark.long
@pytest.mark.former_release
@pytest.mark.needs("mounts", "networks", "minio")
@pytest.mark.deadline(1_800)
def test_an_installation_of_the_last_release_is_upgraded_and_recovered(workspace):
    workspace.script("installation_upgrade.py")
