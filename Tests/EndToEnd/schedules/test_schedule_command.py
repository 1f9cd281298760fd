"""`busbar schedule next`, which needs no node."""

import functools
import shutil

import pytest
from prerequisites import ROOT

OPTIONS = ["--zone", "Europe/Berlin", "--after", "2027-03-27T00:00", "--count", "2"]


@pytest.fixture
def next_times(workspace):
    """The command with the time zone of the tests, so that the machine needs no database."""
    zones = workspace.folder()
    (zones / "Europe").mkdir()
    shutil.copy(ROOT / "Tests/Fuzz/Inputs/ScheduleFuzzer/Europe-Berlin", zones / "Europe/Berlin")
    return functools.partial(workspace.busbar, "schedule", "next", TZDIR=zones)


def test_prints_the_next_times(next_times):
    assert next_times("cron(30 2 * * ? *)", *OPTIONS).succeeds().output == (
        "Europe/Berlin                  UTC\n"
        "Sat 2027-03-27T02:30:00+01:00  2027-03-27T01:30:00Z\n"
        "Mon 2027-03-29T02:30:00+02:00  2027-03-29T00:30:00Z\n"
        "02:30 does not exist on 2027-03-28 in Europe/Berlin: no occurrence\n"
    )


def test_explains_mistakes(next_times):
    year = next_times("cron(0 9 * * MON-FRI)", *OPTIONS)
    assert year.status != 0
    assert "the year is missing. Write: cron(0 9 ? * MON-FRI *)" in year.errors
    zone = next_times("cron(0 9 * * ? *)", "--zone", "europe/berlin")
    assert zone.status != 0
    assert "There is no time zone 'europe/berlin'. Write: Europe/Berlin" in zone.errors
