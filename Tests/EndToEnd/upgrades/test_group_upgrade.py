"""The upgrade of a cell group from the last release."""

import pytest
from prerequisites import last_release


@pytest.mark.long
@pytest.mark.former_release
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_a_group_with_an_edge_is_upgraded_under_load_by_the_manual(workspace):
    workspace.script("group_upgrade.py", last_release())
