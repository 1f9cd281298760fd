"""Encryption at rest, root keys and the keys of tenants."""


import pytest
from prerequisites import need
from workspace import members

TWO_CELLS = ["west/west-1=*", "east/east-1=*"]


@pytest.mark.sanitized
def test_a_converted_store_contains_no_payload(workspace):
    workspace.script("at_rest.py", "node", "converted", nodes=members())


@pytest.mark.long
@pytest.mark.deadline(720)
@pytest.mark.parametrize("arguments", [["node", "new"], ["cell", "new"], ["cell", "converted"]], ids="-".join)
def test_no_file_contains_a_payload(workspace, arguments):
    workspace.script("at_rest.py", *arguments, nodes=members())


def test_a_disabled_key_pauses_through_a_crash_and_a_move(workspace):
    workspace.script("tenant_keys.py", nodes=["west/west-1=*", "east/east-1=*", "plain/plain-1=*"])


@pytest.mark.long
def test_pipes_wait_for_remote_keys_and_reports_quote_no_encrypted_data(workspace):
    workspace.script("tenant_keys_reports.py", nodes=TWO_CELLS)


def test_a_store_opens_only_with_its_root_key(workspace):
    workspace.script("root_key.py", nodes=members())


@pytest.mark.long
@pytest.mark.deadline(720)
def test_only_a_member_with_the_root_key_leads(workspace):
    workspace.script("root_key_cell.py", nodes=members())


@pytest.mark.long
def test_kms_holds_the_root_key(workspace):
    workspace.script("root_key_kms.py", need("moto"), nodes=members())


@pytest.mark.long
def test_vault_holds_the_root_key(workspace):
    workspace.script("root_key_vault.py", need("vault"), nodes=members())


@pytest.mark.long
def test_a_disabled_key_pauses_through_a_failover(workspace):
    workspace.script("tenant_keys_cell.py", nodes=members())
