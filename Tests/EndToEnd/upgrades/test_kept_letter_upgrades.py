"""Kept letters beside members and cells that cannot keep them."""

import json
import random
from pathlib import Path

import boto3
import cluster
import pytest
from cell_members import Cell
from harness import REGION, A, B, drain, entry, make_queue, put, queue_arn, until
from operator_commands import busbar, run
from prerequisites import earlier_releases


def kept(node):
    return node.metrics().get(f'busbar_kept_letters{{account="{A}"}}', 0)


def received(sqs, url, count):
    return sorted(json.loads(body)["id"] for body in drain(sqs, url, wait=1, at_least=count))


def store_format(member):
    return int(Path(member.data, "format").read_text().split()[-1])


def upgrade(member):
    member.stop()
    member.program = cluster.BUSBAR
    member.start()
    until("the cell is whole", lambda: run(member, "cell", "status").returncode == 0, 60)


@pytest.mark.former_release
def test_undeliverable_events_wait_until_the_last_member_is_upgraded():
    cell = Cell()
    cluster.issue(cell.members)
    for member in cell.members:
        member.program = earlier_releases()[0]
    last = cell.start().await_active()
    first, second = cell.others(last)
    upgrade(first)
    busbar(first, "cell", "hand-over", first.name)
    cell.await_active([first])

    events, sqs = first.service("events"), first.service("sqs")
    cluster.route(events, A, "default", "r", queue_arn(A, "late"))
    failed = put(events, *map(entry, range(5)))
    until("the log says why they wait", lambda: first.said("until they can be kept"))
    until("all are in the retry queue", lambda: first.metrics()["busbar_store_parked_deliveries"] == 5)
    url = make_queue(sqs, A, "late")
    later = put(events, *map(entry, range(5, 10)))
    assert received(sqs, url, 5) == sorted(later)
    upgrade(second)
    assert kept(first) == first.metrics()["busbar_deliveries_lost_total"] == 0
    assert max(map(store_format, cell.members)) < 5

    upgrade(last)
    until("the events are kept", lambda: kept(cell.await_active()) == 5, 120)
    until("all stores have the new format", lambda: set(map(store_format, cell.members)) == {5})
    first.kill()
    leader = cell.await_active()
    leader.run("dlq", "redrive", queue_arn(A, "kept:bus/default"))
    assert received(leader.service("sqs"), url, 5) == sorted(failed)


def add_tenant(node, account):
    words = ["tenant", "add", account, "--json", "--endpoint", "http://127.0.0.1", "--config", node._write_configuration()]
    key = json.loads(busbar(None, *words, executable=node.program))
    return boto3.Session(key["accessKeyId"], key["secretAccessKey"], region_name=REGION)


def two_cells(program, **settings):
    """The account A has kept letters of over 1 MB in the first cell. The second has this program and these settings."""
    west = cluster.Node("west", "west-1", ["*"], gossip={})
    east = cluster.Node("east", "east-1", ["*"], gossip={"seeds": [west.peer_address]}, extra=settings)
    east.program = program
    cluster.issue([west, east])
    for node, resident in ((west, "555566667777"), (east, B)):
        node.accounts = []
        Path(node.directory, "data").mkdir()
        node.extra["identities"] = {"file": f"{node.directory}/data/identities.json", "sealingKeyFile": f"{node.directory}/sealing"}
        add_tenant(node, resident)
    events = add_tenant(west, A).client("events", endpoint_url=f"http://127.0.0.1:{west.ports['api']}")
    cluster.start_all([west, east])
    cluster.route(events, A, "default", "r", queue_arn(A, "typo"))
    for number in range(3):
        put(events, entry(number, text=random.Random(number).randbytes(450_000).hex()))
    until("the letters are kept", lambda: kept(west) == 3)
    until("the cells know each other", lambda: west.states().get("east-1") == east.states().get("west-1") == "alive")
    return west


def refusal(west, *flags):
    result = run(west, "account", "move", A, "--to", "east", *flags)
    assert (result.returncode, kept(west)) == (1, 3), result
    return result.stdout + result.stderr


@pytest.mark.former_release
def test_the_last_release_refuses_an_account_with_kept_letters():
    west = two_cells(earlier_releases()[0])
    text = refusal(west, "--force")
    assert "kept-letters" in text
    assert "upgrade" in text.lower()
    west.run("dlq", "purge", queue_arn(A, "kept:bus/default"), "--yes")
    assert "has moved to cell east" in west.run("account", "move", A, "--to", "east")


@pytest.mark.long
def test_a_cell_that_would_delete_kept_letters_refuses_their_account():
    text = refusal(two_cells(cluster.BUSBAR, keptLetters={"enabled": False, "retentionDays": 2, "accountMegabytes": 1}))
    assert "`keptLetters.enabled` is false" in text
    assert "`keptLetters.retentionDays` is 2 instead of at least 14" in text
    assert "`keptLetters.accountMegabytes` is 1 instead of at least" in text
