"""Kept letters of an account that moves to another release, or to a cell that would not keep them."""

import json
import random

import cluster
import pytest
from harness import A, entry, put, queue_arn, until
from operator_commands import run
from prerequisites import last_release
from upgrade_scene import two_cells


def kept(node):
    return node.metrics().get(f'busbar_kept_letters{{account="{A}"}}', 0)


def cell_with_letters(program, **settings):
    """The account A has kept letters of over 1 MB in the first cell. The second has this program and these settings."""
    west, _, session = two_cells(program, {}, settings)
    events = session.client("events", endpoint_url=f"http://127.0.0.1:{west.ports['api']}")
    cluster.route(events, A, "default", "r", queue_arn(A, "typo"))
    for number in range(3):
        put(events, entry(number, text=random.Random(number).randbytes(450_000).hex()))
    until("the letters are kept", lambda: kept(west) == 3)
    return west


def refusal(west, *flags):
    result = run(west, "account", "move", A, "--to", "east", *flags)
    assert (result.returncode, kept(west)) == (1, 3), result
    return result.stdout + result.stderr


@pytest.mark.former_release
def test_a_health_record_follows_its_account_to_the_last_release():
    west, east, session = two_cells(last_release(), {}, {})
    events = session.client("events", endpoint_url=f"http://127.0.0.1:{west.ports['api']}")
    cluster.route(events, A, "default", "r", queue_arn(A, "typo"))
    put(events, *map(entry, range(3)))

    def shown_letters():
        targets = json.loads(west.run("top", "--once", "--output", "json"))["targets"]
        return [tally["count"] for target in targets for tally in target.get("health", {}).get("letters", [])]

    until("the record has the letters", lambda: shown_letters() == [3])
    assert "has moved to cell east" in west.run("account", "move", A, "--to", "east")
    assert kept(east) == 3
    until("the record is gone", lambda: shown_letters() == [])
    assert "has moved to cell west" in east.run("account", "move", A, "--to", "west")
    until("the letters are counted again", lambda: shown_letters() == [3])


@pytest.mark.long
def test_a_cell_that_would_delete_kept_letters_refuses_their_account():
    text = refusal(cell_with_letters(cluster.BUSBAR, keptLetters={"enabled": False, "retentionDays": 2, "accountMegabytes": 1}))
    assert "`keptLetters.enabled` is false" in text
    assert "`keptLetters.retentionDays` is 2, and the account's letters have no retention" in text
    assert "`keptLetters.accountMegabytes` is 1 instead of at least" in text
