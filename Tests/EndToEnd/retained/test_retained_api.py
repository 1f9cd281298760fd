"""Retained buses with unmodified boto3."""

import pytest


def test_boto3_publishes_subscribes_and_shares(workspace):
    workspace.script("retained_api.py")


def test_calls_and_subscribers_reach_a_bus_of_another_cell(workspace):
    workspace.script("retained_two_cells.py")


def test_messages_in_memory_outlast_a_restore_and_moves(workspace):
    workspace.script("retained_resident.py")


def test_a_stack_has_a_bus_and_a_subscriber(workspace):
    workspace.script("retained_stacks.py")


@pytest.mark.long
@pytest.mark.deadline(3_600)
def test_subscribers_read_a_million_events_through_failovers(workspace):
    workspace.script("retained_backlog.py", "1000000")
