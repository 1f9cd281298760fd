"""Targets, their failures and dead letters."""


import pytest
from cluster import BUSBAR
from prerequisites import need

EDGE_AND_CENTRE = ["edge/edge-1=111122223333", "central/central-1=444455556666"]


def test_addresses_that_are_not_allowed_get_no_connection(workspace):
    workspace.script("refused_addresses.py")


def test_a_failing_device_holds_up_only_itself(workspace):
    workspace.script("ordered_webhook.py")


@pytest.mark.core
def test_deliveries_with_certificates(workspace):
    workspace.development_node(has_certificates=True).script("delivery.py")


def test_targets_workers_and_uplinks_use_a_proxy(workspace):
    workspace.script("egress_proxy.py", need("tinyproxy"), nodes=EDGE_AND_CENTRE)


def test_a_cloud_event_keeps_its_id_and_extensions(workspace):
    workspace.script("cloud_events.py", need("cloudevents"), nodes=EDGE_AND_CENTRE)


def test_dead_letters_go_to_their_targets_again_also_after_a_crash(workspace):
    workspace.script("dead_letters.py")


@pytest.mark.timed
@pytest.mark.sanitized
def test_webhooks_and_their_failures(dev):
    secret = "a-password-that-nobody-sees"
    dev.script("endpoints.py", BUSBAR, secret)
    log = dev.stop().errors
    assert "SDK_CLIENT_ERROR" in log and "no luck" not in log
    assert secret not in log


def test_every_service_gets_the_events_of_its_rule(workspace):
    workspace.script("services.py", need("moto"))
