"""Settings that few accounts have, beside members and cells of the last release."""

import json
from pathlib import Path

import cluster
import harness
import pytest
from harness import A, entry, put, receive, until
from interop_settings import QUEUE, SETTINGS, Tenant, node_settings, read_all
from mosquitto import Broker
from prerequisites import last_release
from upgrade_scene import mixed_cell, store_format, two_cells, upgrade

pytestmark = pytest.mark.former_release

VALUES = {setting.name: setting.value for setting in SETTINGS}


@pytest.fixture
def broker():
    return Broker(Path(harness.WORK, "broker")).start()


def furnish(tenant):
    """Creates the resource of each setting, without that setting."""
    tenant.furnish()
    for setting in SETTINGS:
        setting.create(tenant, setting.plain)
    cluster.route(tenant.events, A, "default", "traffic", QUEUE)
    return tenant


def expect_traffic(tenant):
    (sent,) = put(tenant.events, entry(1))
    assert json.loads(receive(tenant.sqs, "interop")["Body"])["id"] == sent


def test_the_last_release_leads_with_what_an_upgraded_member_has_stored(broker):
    cell, first, second, last = mixed_cell(**node_settings(broker))
    tenant = furnish(Tenant(first, broker))
    for setting in SETTINGS:
        setting.update(tenant, setting.value)
    assert max(map(store_format, cell.members)) == 7, "the newest format that the last release reads"

    first.kill()
    tenant = Tenant(cell.await_active([second, last]), broker)
    assert read_all(tenant, SETTINGS) == VALUES
    expect_traffic(tenant)

    first.start()
    upgrade(second)
    upgrade(last)
    expect_traffic(Tenant(cell.await_whole(), broker))
    until("the standbys have format 8", lambda: sorted(map(store_format, cell.members))[1:] == [8, 8])


def test_an_account_with_all_settings_moves_to_the_last_release_and_back(broker):
    settings = node_settings(broker)
    west, east, session = two_cells(last_release(), settings, settings)
    tenant = furnish(Tenant(west, broker, session))
    for setting in SETTINGS:
        setting.update(tenant, setting.value)
    for source, destination in ((west, east), (east, west)):
        assert f"has moved to cell {destination.cell}" in source.run("account", "move", A, "--to", destination.cell)
        tenant = Tenant(destination, broker, session)
        assert read_all(tenant, SETTINGS) == VALUES
        expect_traffic(tenant)
