"""Commands that change shared settings and the offsite backup."""

import pytest
from workspace import members


def test_a_single_node_keeps_what_commands_have_set(workspace):
    workspace.script("single_settings.py", nodes=["shop/shop-1=111122223333"])


@pytest.mark.long
@pytest.mark.deadline(720)
def test_a_cell_is_configured_by_commands_and_restored_with_an_old_file(workspace):
    workspace.script("cell_settings.py", nodes=members())
