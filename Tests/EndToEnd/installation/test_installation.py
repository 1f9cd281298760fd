"""Hosts that are set up as the manual says."""


import pytest
from prerequisites import last_release


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(800)
def test_they_renew_under_load_and_after_their_expiry(workspace):
    workspace.script("node_renewal.py")


@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_the_installation_page_leads_to_a_cell_that_can_be_restored(workspace):
    workspace.script("installation.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_a_cell_is_maintained_and_repaired_as_the_runbooks_say(workspace):
    workspace.script("cell_maintenance.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
@pytest.mark.parametrize("case", ["interrupted", "five", "further"])
def test_a_lone_survivor_continues(workspace, case):
    workspace.script("survivor.py", case)


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(800)
def test_a_gateway_joins_an_installation(workspace):
    workspace.script("installed_gateway.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_cells_speak_only_for_the_accounts_that_they_host(workspace):
    workspace.script("grants.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_every_certificate_of_an_installation_renews_under_load(workspace):
    workspace.script("installation.py", "24")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(800)
def test_tokens_alone_grow_a_cell_and_add_another(workspace):
    workspace.script("joining.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.former_release
@pytest.mark.deadline(1_800)
def test_every_secret_is_rotated_while_events_flow(workspace):
    workspace.script("rotation.py", last_release())


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(800)
def test_cells_and_edges_join_again_with_their_data(workspace):
    workspace.script("joining_again.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_a_recovered_cell_knows_its_former_authorities(workspace):
    workspace.script("recovered_rotation.py")
