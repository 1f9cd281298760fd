"""Private networks, CAs and limits of public hosts for single accounts."""

import pytest
from workspace import members

WEST = ["west/west-1=111122223333,444455556666"]


@pytest.mark.needs("mounts", "networks")
def test_a_grant_and_a_limit_hold_for_their_accounts_only(workspace):
    workspace.script("private_networks.py", nodes=WEST)


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
def test_brokers_and_a_proxy_follow_the_same_entries(workspace):
    workspace.script("brokers_and_proxy.py", nodes=WEST)


@pytest.mark.long
@pytest.mark.deadline(720)
def test_entries_survive_a_failover_and_a_restore(workspace):
    workspace.script("cell_networks.py", nodes=members())
