"""Tenants are added, moved and removed."""


import pytest
from prerequisites import AWS
from workspace import members

TWO_CELLS = ["west/west-1=*", "east/east-1=*"]


def test_a_purge_deletes_a_tenant_on_all_members(workspace):
    workspace.script("tenant_purge.py", nodes=members("*"))


@pytest.mark.long
@pytest.mark.timed
def test_a_tenant_is_added_used_moved_and_removed_by_five_commands(workspace):
    nodes = ["west/west-1=*", "east/east-1=*", "edge/edge-1=111122223333", "other/other-1=*"]
    workspace.script("tenant_life.py", AWS, nodes=nodes)


def test_a_move_needs_the_settings_that_the_account_uses(workspace):
    workspace.script("move_checks.py", nodes=TWO_CELLS)


@pytest.mark.timed
def test_a_tenant_costs_one_command(workspace):
    nodes = ["edge/edge-1=111122223333,222233334444@o-a1b2c3", "central/central-1=*@*"]
    workspace.script("tenants.py", nodes=nodes)


def test_what_is_acknowledged_loads_again_and_moves(workspace):
    workspace.script("round_trip.py", "1", nodes=TWO_CELLS)


@pytest.mark.long
def test_usage_counts_once_and_outlasts_its_tenant(workspace):
    workspace.script("tenant_usage.py", nodes=members("*"))
