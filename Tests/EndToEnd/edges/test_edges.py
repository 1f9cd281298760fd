"""Edges: uplinks, enrollment, relays and fleets."""

import os

import pytest
from harness import LONG
from prerequisites import last_release
from workspace import members

CHAIN = ["edge/edge-1=111122223333", "central/central-1=444455556666", "partner/partner-1=777788889999"]


@pytest.mark.core
@pytest.mark.sanitized
def test_an_edge_sends_and_receives_through_what_it_dials(workspace):
    workspace.script("edge.py", nodes=CHAIN)


@pytest.mark.timed
@pytest.mark.long
@pytest.mark.deadline(1_000)
@pytest.mark.parametrize("round_trip", ["1800", "4000"])
def test_a_thin_link_carries_a_large_event_once(workspace, round_trip):
    workspace.script("thin_link.py", "32", round_trip, "250", nodes=CHAIN)


@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(800)
@pytest.mark.long
def test_an_operator_applies_resumes_and_rolls_back(workspace):
    workspace.script("fleet_commands.py")


@pytest.mark.long
def test_tokens_and_revocations_hold_across_failovers(workspace):
    workspace.script("edge_enrollment.py", "failover", nodes=members())


@pytest.mark.long
def test_certificates_are_renewed_also_after_their_expiry(workspace):
    workspace.script("edge_enrollment.py", "expiry", nodes=members())


@pytest.mark.long
def test_wrong_clocks_and_a_replacement_lose_nothing(workspace):
    workspace.script("edge_clock.py", nodes=members())


def test_the_centre_names_and_examines_unhealthy_edges(workspace):
    workspace.script("edge_health.py", nodes=members())


@pytest.mark.deadline(800)
def test_an_edge_takes_its_template_before_its_backlog(workspace):
    workspace.script("edge_agent.py", nodes=members())


@pytest.mark.parametrize("scenario", ["removal", pytest.param("typo", marks=pytest.mark.long)])
def test_a_template_loses_no_waiting_event(workspace, scenario):
    workspace.script("fleet_losses.py", scenario, nodes=members())


@pytest.mark.former_release
def test_templates_pass_between_releases(workspace):
    workspace.script("fleet_losses.py", "releases", last_release(), nodes=members())


@pytest.mark.long
@pytest.mark.deadline(1_800)
def test_a_rollout_converges_through_a_failover(workspace):
    workspace.script("fleet_rollout.py", 30 if LONG else 3, nodes=members())


def test_a_metered_edge_sends_little(workspace):
    workspace.script("metered_edge.py", nodes=members())


@pytest.mark.long
def test_a_restore_takes_no_revocation_back(workspace):
    workspace.script("edge_enrollment.py", "restore", nodes=members())


@pytest.mark.long
def test_a_revoked_edge_loses_its_uplink_and_tunnels(workspace):
    workspace.script("edge_enrollment.py", "tunnel", nodes=members())


@pytest.mark.long
@pytest.mark.parametrize("scenario", ["roots", "clones", "forgotten", "gift"])
def test_an_edge_loses_nothing_in_its_ordinary_life(workspace, scenario):
    workspace.script("edge_enrollment.py", scenario, nodes=members())


@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(800)
def test_a_range_of_accounts_is_reserved_for_edges(workspace):
    workspace.script("edge_range.py", "fresh")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(800)
def test_an_installation_changes_to_a_range_of_edge_accounts(workspace):
    workspace.script("edge_range.py", "changed")


@pytest.mark.long
def test_edges_are_reached_through_relays(workspace):
    """With `BUSBAR_FORMER_BINARY`, a relay and an edge run that release."""
    former = [last_release()] if "BUSBAR_FORMER_BINARY" in os.environ else []
    workspace.script("tunnels.py", *former, nodes=["east/east-1=*"])
