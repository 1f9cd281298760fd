"""Stores that earlier releases wrote."""


import pytest
from workspace import members

RELEASES = ["0.3.0", "0.5.0", "0.6.0"]


@pytest.mark.parametrize("name", ["format-1"])
def test_a_store_of_an_earlier_release_opens_whole(workspace, name):
    workspace.script("open_store.py", name)


def test_the_version_command_tells_what_an_upgrade_does(workspace):
    workspace.script("store_version.py", nodes=["shop/shop-1=111122223333"])


def test_a_store_with_schedules_of_an_earlier_release_opens_whole(workspace):
    workspace.script("schedule_store.py")


def test_a_store_with_archives_of_an_earlier_release_opens_whole(workspace):
    workspace.script("archive_store.py")


def test_a_store_with_metrics_of_an_earlier_release_opens_whole(workspace):
    workspace.script("metric_store.py")


def test_a_store_with_groups_of_an_earlier_release_opens_whole(workspace):
    workspace.script("group_store.py")


def test_a_store_with_dead_letters_of_an_earlier_release_opens_whole(workspace):
    workspace.script("letter_store.py")


def test_a_store_with_consumers_opens_whole(workspace):
    workspace.script("consumer_store.py")


def test_a_store_of_format4_opens_whole(workspace):
    workspace.script("log_store.py")


def test_a_store_with_mqtt_and_a_fleet_opens_whole(workspace):
    workspace.script("mqtt_store.py")


def test_a_store_of_format5_opens_whole(workspace):
    workspace.script("kept_letter_store.py")


def test_a_store_of_format6_opens_whole(workspace):
    workspace.script("subscriber_store.py")


def test_a_store_of_format7_opens_whole(workspace):
    workspace.script("keeping_store.py")


def test_a_store_with_a_retained_bus_opens_whole(workspace):
    workspace.script("retained_store.py")


def test_a_store_of_format8_opens_whole(workspace):
    workspace.script("pull_store.py")


@pytest.mark.needs("mounts", "networks")
def test_a_store_with_the_record_of_a_group_opens_whole(workspace):
    workspace.script("record_store.py")


def test_a_store_with_the_settings_of_format5_opens_whole(workspace):
    workspace.script("interop_store.py")


@pytest.mark.needs("networks")
def test_an_installation_of_format5_opens_whole(workspace):
    """The node dials the addresses in its store, which lead nowhere in the test's own network."""
    workspace.script("control_store.py")


@pytest.mark.long
@pytest.mark.needs("networks")
def test_an_installation_of_format5_is_recovered(workspace):
    workspace.script("control_store.py", BUSBAR_RECOVER=1)


@pytest.mark.parametrize("version", RELEASES)
def test_the_installation_of_a_release_opens_whole(workspace, version):
    workspace.script("release_store.py", BUSBAR_RELEASE=version)


@pytest.mark.long
@pytest.mark.needs("networks")
@pytest.mark.parametrize("source", ["bucket", "directory"])
@pytest.mark.parametrize("version", RELEASES)
def test_the_kits_and_backups_of_a_release_are_recovered(workspace, version, source):
    workspace.script("release_store.py", BUSBAR_RELEASE=version, BUSBAR_RECOVER=source)


@pytest.mark.long
@pytest.mark.needs("networks")
def test_an_old_cell_whose_members_are_upgraded_together_has_all_its_data(workspace):
    workspace.script("whole_cell_store.py")


def test_a_store_of_format2_opens_whole(workspace):
    workspace.script("identity_store.py")


def test_a_store_of_format3_opens_whole(workspace):
    workspace.script("encrypted_store.py")


def test_a_store_with_resident_messages_opens_whole(workspace):
    workspace.script("resident_store.py")


def test_the_log_of_a_cell_of_an_earlier_release_opens_whole(workspace):
    workspace.script("cell_store.py", nodes=members())
