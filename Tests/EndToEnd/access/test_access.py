"""Identities, sessions, certificates, the admin API and the audit log."""


import pytest
from cluster import BUSBAR
from prerequisites import AWS, ROOT
from workspace import members


def test_the_admin_api_authenticates_its_callers(workspace):
    workspace.script("admin_access.py", nodes=members())


def test_a_tenant_cannot_control_the_terminal(dev):
    dev.script("terminal_output.py", BUSBAR)


def test_changes_and_refusals_are_in_the_audit_log(workspace):
    workspace.script("audit.py", AWS)


@pytest.mark.parametrize("script", ["sessions.py", "web_identity.py"])
def test_clients_assume_roles(workspace, script):
    workspace.script(script)


def test_tenants_manage_their_identities(workspace):
    workspace.script("iam.py")


def test_client_certificates_bring_cloud_events(workspace):
    workspace.script("client_certificates.py")


def test_a_development_node_makes_its_own_certificate(workspace):
    workspace.script("own_certificate.py")


def test_a_listeners_certificate_is_replaced_without_a_failure(workspace):
    workspace.development_node(has_certificates=True).script("listener_certificate.py", ROOT / "certs/make-dev-certs")
