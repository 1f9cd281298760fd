"""Schedules and scheduled rules."""


import pytest
from prerequisites import AWS


@pytest.mark.timed
@pytest.mark.deadline(1_800)
def test_no_time_of_a_schedule_is_lost_or_repeated_by_crashes(workspace):
    """`BUSBAR_ROUNDS=50` kills the node 50 times, around several full minutes."""
    workspace.script("schedule_crashes.py")


def test_schedules(dev):
    dev.script("schedules.py", AWS)
