"""The console, through its API and in Chromium."""


import pytest
from prerequisites import need

ANY_ACCOUNT = ["west/west-1=*"]


def test_tenants_are_isolated_and_sessions_are_limited(workspace):
    workspace.script("console_api.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_manages_sources_and_shows_functions(workspace):
    workspace.script("console_sources.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_manages_schedules_archives_and_pipes(workspace):
    workspace.script("console_timed.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_routes_an_event_to_a_webhook(workspace):
    workspace.script("console_webhooks.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_finds_and_fixes_a_lost_event(workspace):
    workspace.script("console_browser.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_applies_remedies_makes_rules_and_shares_a_bus(workspace):
    workspace.script("console_remedies.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_shows_a_day_of_traffic(workspace):
    workspace.script("console_day.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
def test_chromium_plots_usage(workspace):
    workspace.script("console_usage.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_tells_a_subscriber_who_repairs_and_redrives_through_a_failover(workspace):
    workspace.script("console_subscriber.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_shows_health_past_events_and_letters_among_many_rules(workspace):
    workspace.script("console_health.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_shares_a_retained_bus_and_pauses_rewinds_and_revokes_a_subscriber(workspace):
    workspace.script("console_retained.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_makes_a_pull_queue_and_asks_before_unread_events_are_lost(workspace):
    workspace.script("console_pull.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_signs_in_through_a_provider_at_a_gateway(workspace):
    workspace.script("console_sign_in.py", need("oidc"), nodes=[f"west/west-{number}=*" for number in (1, 2, 3)])


@pytest.mark.long
@pytest.mark.deadline(1_200)
def test_chromium_finds_a_bus_builds_a_filter_and_hears_of_a_renamed_field(workspace):
    workspace.script("console_catalog.py", nodes=ANY_ACCOUNT)
