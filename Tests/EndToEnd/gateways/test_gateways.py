"""Tenants of several cells at one address."""


import pytest

WEST = ["west/west-1=111122223333"]


@pytest.mark.sanitized
def test_every_kind_of_request_reaches_its_cell(workspace):
    workspace.script("gateway.py", nodes=WEST)


@pytest.mark.long
@pytest.mark.deadline(720)
def test_standbys_are_gateways_and_hosting_cells_fail_over(workspace):
    workspace.script("gateway_cell.py", nodes=WEST)


@pytest.mark.long
@pytest.mark.deadline(960)
def test_a_call_at_a_standby_takes_one_hop(workspace):
    workspace.script("standby_gateway.py", nodes=WEST)


def test_a_call_whose_response_is_lost_takes_effect_once(workspace):
    workspace.script("lost_responses.py", nodes=WEST)


@pytest.mark.deadline(720)
def test_the_demonstration_moves_a_tenant_under_load(workspace):
    workspace.script("gateway_demonstration.py", nodes=WEST)
