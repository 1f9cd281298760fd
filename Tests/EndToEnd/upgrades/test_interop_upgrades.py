"""The settings that version 0.3.0 lacks, beside members and cells of that version."""

import json
from pathlib import Path

import cluster
import harness
import pytest
from botocore.exceptions import ClientError
from harness import A, entry, fails, put, receive, until
from interop_settings import QUEUE, SETTINGS, Tenant, node_settings, read_all
from mosquitto import Broker
from operator_commands import run
from prerequisites import release
from upgrade_scene import mixed_cell, store_format, two_cells, upgrade

pytestmark = pytest.mark.former_release

# The same settings, for resources that have them from their creation.
CREATED = [setting._replace(name=f"new-{setting.name}") for setting in SETTINGS]
PLAIN = {setting.name: setting.plain for setting in SETTINGS}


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


def unclear_refusals(tenant):
    """Tries each setting in an update and in a creation. Returns the outcomes that do not ask for the upgrade."""
    outcomes = {}
    for setting, change in [(each, each.update) for each in SETTINGS] + [(each, each.create) for each in CREATED]:
        try:
            change(tenant, setting.value)
            outcomes[setting.name] = "accepted"
        except ClientError as failure:
            outcomes[setting.name] = str(failure)
    return {name: text for name, text in outcomes.items() if "upgrade all members of the cell" not in text}


def test_new_settings_are_refused_until_the_last_member_is_upgraded(broker):
    cell, first, second, last = mixed_cell(**node_settings(broker))
    tenant = furnish(Tenant(first, broker))
    upgrade(second)
    assert unclear_refusals(tenant) == {}
    assert read_all(tenant, SETTINGS + CREATED) == PLAIN | {setting.name: None for setting in CREATED}
    with tenant.disabled_key():
        tenant.write_log("log-key", "before the key")
    expect_traffic(tenant)
    assert max(map(store_format, cell.members)) < 5

    upgrade(last)
    leader = cell.await_whole()
    tenant = Tenant(leader, broker)
    for setting in SETTINGS:
        setting.update(tenant, setting.value)
    for setting in CREATED:
        setting.create(tenant, setting.value)
    until("the standbys have format 6, and the leader 5 or 6", lambda: sorted(map(store_format, cell.members)) in ([5, 6, 6], [6, 6, 6]))

    leader.kill()
    tenant = Tenant(cell.await_active(), broker)
    assert read_all(tenant, SETTINGS + CREATED) == {setting.name: setting.value for setting in SETTINGS + CREATED}
    assert tenant.read_log("log-key") == ["before the key"]
    with tenant.disabled_key():
        fails("AccessDeniedException", "disabled", tenant.read_log, group="log-key")
    expect_traffic(tenant)


def test_version_0_3_refuses_an_account_with_any_new_setting(broker):
    settings = node_settings(broker)
    west, east, session = two_cells(release("0.3.0"), settings, settings)
    tenant = furnish(Tenant(west, broker, session))
    tenant.write_log("log-key", "before the key")
    move = ("account", "move", A, "--to", "east")
    for setting in SETTINGS:
        setting.update(tenant, setting.value)
        result = run(west, *move, "--force")
        assert result.returncode == 1, (setting.name, result)
        assert f"lacks the service {setting.service}, which the account uses. Upgrade it first" in result.stdout + result.stderr, setting.name
        assert setting.read(tenant) == setting.value
        expect_traffic(tenant)
        setting.update(tenant, setting.plain)
        until(f"the account can move without {setting.name}", lambda: run(west, *move, "--dry-run").returncode == 0)

    assert "has moved to cell east" in west.run(*move)
    tenant = Tenant(east, broker, session)
    assert tenant.read_log("log-key") == ["before the key"]
    expect_traffic(tenant)
