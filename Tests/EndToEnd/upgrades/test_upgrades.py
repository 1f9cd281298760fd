"""Upgrades from, and peers of, earlier releases."""

import filecmp

import pytest
from cluster import BUSBAR
from prerequisites import RECENT, earlier_releases, release
from workspace import members

WEST = ["west/west-1=111122223333"]
TWO_CELLS = ["west/west-1=*", "east/east-1=*"]
WEST_AND_EAST = ["west/west-1=111122223333", "east/east-1=444455556666"]


@pytest.mark.former_release
def test_the_last_release_keeps_the_order_of_a_group(workspace):
    for former in earlier_releases():
        workspace.script("fifo_between_releases.py", former, nodes=WEST)


@pytest.mark.former_release
def test_targets_in_the_last_release_work_or_wait(workspace):
    for former in earlier_releases():
        workspace.script("targets_between_releases.py", former, nodes=TWO_CELLS)


@pytest.mark.long
def test_two_cells_are_restarted_one_after_the_other(workspace):
    workspace.script("rolling_upgrade.py", BUSBAR, nodes=WEST_AND_EAST)


@pytest.mark.former_release
def test_two_cells_are_upgraded_from_the_last_release(workspace):
    """`deploy/test --long` builds the last release, unless `BUSBAR_FORMER_BINARY` already names a program."""
    for former in earlier_releases():
        assert not filecmp.cmp(former, BUSBAR, shallow=False)
        workspace.script("rolling_upgrade.py", former, nodes=WEST_AND_EAST)


@pytest.mark.former_release
def test_an_account_moves_from_and_to_the_last_release(workspace):
    for former in earlier_releases():
        workspace.script("move_between_releases.py", former, nodes=TWO_CELLS)


@pytest.mark.former_release
@pytest.mark.deadline(960)
@pytest.mark.parametrize("side", ["cell", "others"])
def test_all_paths_work_with_the_last_release(workspace, side):
    for former in earlier_releases():
        workspace.script("cell_following_releases.py", former, side, nodes=members())


@pytest.mark.former_release
def test_a_cell_of_the_last_release_is_reached_or_named(workspace):
    for former in earlier_releases():
        workspace.script("gateway_releases.py", former, nodes=WEST)


@pytest.mark.former_release
@pytest.mark.deadline(960)
def test_a_cell_is_upgraded_from_the_last_release_under_load(workspace):
    for former in earlier_releases():
        workspace.script("cell_upgrade.py", former, nodes=members("*"))


@pytest.mark.long
@pytest.mark.former_release
@pytest.mark.needs("mounts", "networks", "minio")
@pytest.mark.deadline(1_800)
@pytest.mark.parametrize("version", RECENT)
def test_an_installation_of_an_earlier_release_is_upgraded_and_recovered(workspace, version):
    workspace.script("installation_upgrade.py", BUSBAR_FORMER_BINARY=release(version))
