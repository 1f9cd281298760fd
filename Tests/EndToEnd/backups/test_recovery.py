"""`busbar recover`, its rehearsal, and the recovery kit."""


import pytest
from prerequisites import need
from workspace import members


def test_a_rehearsal_changes_nothing_and_the_recovery_then_works(workspace):
    workspace.script("rehearsal.py")


@pytest.mark.long
def test_going_back_in_time_loses_no_deny(workspace):
    workspace.script("restored_denies.py")


@pytest.mark.long
@pytest.mark.long
def test_going_back_in_time_revives_no_access(workspace):
    workspace.script("later_revocations.py")


def test_a_replaced_kit_and_a_forgotten_node_are_shut_out(workspace):
    workspace.script("replaced_kit.py")


@pytest.mark.long
def test_a_standby_and_a_directory_are_recovered(workspace):
    workspace.script("rehearsal.py", "copies")


@pytest.mark.long
def test_a_root_key_in_vault_stays_required(workspace):
    workspace.script("recovery_vault.py", need("vault"), nodes=members())


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_800)
def test_the_runbook_brings_back_whatever_is_lost(workspace):
    workspace.script("recovery_runbook.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_a_cell_and_an_edge_recover_with_their_credentials(workspace):
    workspace.script("recovery_enrolled.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_500)
def test_an_old_token_and_backup_find_the_new_leader_and_root(workspace):
    workspace.script("recovery_outdated.py")
