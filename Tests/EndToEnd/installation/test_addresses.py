"""Cells that lose their seeds, change their addresses, or are retired."""

import pytest


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_cells_find_each_other_at_new_addresses(workspace):
    workspace.script("addresses.py")
