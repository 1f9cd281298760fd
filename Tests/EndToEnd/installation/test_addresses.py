"""Cells that lose their seeds, change their addresses, or are retired."""

import pytest
from prerequisites import last_release


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_cells_find_each_other_at_new_addresses(workspace):
    workspace.script("addresses.py")


@pytest.mark.former_release
@pytest.mark.needs("mounts", "networks")
def test_an_edge_of_the_last_release_tries_the_names_of_its_cell(workspace):
    workspace.script("announced_names.py", last_release())
