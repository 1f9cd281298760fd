"""Commands that change shared settings and the offsite backup."""

import pytest
from prerequisites import release
from workspace import members


def test_a_single_node_keeps_what_commands_have_set(workspace):
    workspace.script("single_settings.py", nodes=["shop/shop-1=111122223333"])


@pytest.mark.long
@pytest.mark.deadline(720)
def test_a_cell_is_configured_by_commands_and_restored_with_an_old_file(workspace):
    workspace.script("cell_settings.py", nodes=members())


@pytest.mark.former_release
def test_a_backup_continues_through_an_upgrade_and_commands_wait_for_it(workspace):
    workspace.script("settings_between_releases.py", release("0.3.0"), nodes=members())
