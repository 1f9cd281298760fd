"""One event of account A for several targets in the cell of account B."""

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster as nodes
import harness
from console_scene import Tenant, policy
from harness import A, B, bus_arn, drain, entry, put
from upgrade_scene import add_tenant

SHARED_BYTES = "busbar_forward_shared_bytes_total"
QUEUES = ["first", "second", "direct"]


def prepare(owner, team):
    """The first copy is denied, two go through buses, and one goes straight to a queue."""
    for bus in ("closed", "first", "second"):
        team("events:CreateEventBus", Name=bus)
        team.rule("all", {"source": ["shop"]}, team.queue(bus), bus=bus)
        statement = {"Sid": "s", "Effect": "Deny" if bus == "closed" else "Allow", "Principal": {"AWS": A}, "Action": "events:PutEvents"}
        team("events:PutPermission", EventBusName=bus, Policy=policy(statement | {"Resource": bus_arn(B, bus)}))
    harness.make_queue(team.client("sqs"), B, "direct")
    targets = [bus_arn(B, "closed"), bus_arn(B, "first"), bus_arn(B, "second"), harness.queue_arn(B, "direct")]
    owner.rule("out", {"source": ["shop"]}, *targets, dead=owner.queue("dead"))


def expect_arrival(ids, owner, team):
    for queue in QUEUES:
        bodies = drain(team.client("sqs"), queue, wait=0, at_least=len(ids))
        assert sorted(json.loads(body)["id"] for body in bodies) == sorted(ids), queue
    letters = drain(owner.client("sqs"), "dead", wait=0, at_least=len(ids))
    assert sorted(json.loads(body)["id"] for body in letters) == sorted(ids)
    assert team.depth("closed") == 0


def test_a_body_crosses_the_link_once_and_each_copy_has_its_own_verdict(cluster):
    west, east = cluster
    owner, team = Tenant(west, A), Tenant(east, B)
    events = owner.client("events")
    prepare(owner, team)
    # The response to the first event says that the cell accepts shared frames.
    expect_arrival(put(events, entry(0)), owner, team)

    expect_arrival(put(events, *(entry(number, padding="x" * 1_000) for number in range(10))), owner, team)
    saved = west.metrics()[SHARED_BYTES]
    assert saved > 10_000

    expect_arrival(put(events, entry(0, padding="x" * 1_000_000)), owner, team)
    assert west.metrics()[SHARED_BYTES] > saved + 1_000_000

    ids = []
    for call in range(10):
        ids += put(events, *(entry(number, padding="x" * 1_000) for number in range(10)))
        if call == 5:
            east.kill()
    east.start()
    expect_arrival(ids, owner, team)


def movable_tenants():
    """Returns account A in one cell and B in another. Either cell may host either account."""
    west = nodes.Node("west", "west-1", ["*"], gossip={})
    east = nodes.Node("east", "east-1", ["*"], gossip={"seeds": [west.peer_address]})
    nodes.issue([west, east])
    tenants = []
    for node, account in ((west, A), (east, B)):
        node.accounts = []
        Path(node.directory, "data").mkdir()
        node.extra["identities"] = {"file": f"{node.directory}/data/identities.json", "sealingKeyFile": f"{node.directory}/sealing"}
        key = add_tenant(node, account).get_credentials()
        tenants.append((node, account, (key.access_key, key.secret_key)))
    add_tenant(east, "555566667777")
    nodes.start_all([west, east])
    harness.until("the cells know each other", lambda: west.states().get("east-1") == east.states().get("west-1") == "alive")
    return [Tenant(*tenant) for tenant in tenants]


def test_copies_follow_their_account_when_it_moves_under_load():
    owner, team = movable_tenants()
    west, east = owner.node, team.node
    events = owner.client("events")
    prepare(owner, team)
    expect_arrival(put(events, entry(0)), owner, team)

    def put_batch():
        return put(events, *(entry(number, padding="x" * 1_000) for number in range(10)))

    ids = put_batch()
    with ThreadPoolExecutor(1) as pool:
        move = pool.submit(east.run, "account", "move", B, "--to", "west")
        while not move.done() and len(ids) < 300:
            ids += put_batch()
        assert "has moved to cell west" in move.result()
    ids += put_batch()
    expect_arrival(ids, owner, Tenant(west, B, team.key))
    assert west.metrics()[SHARED_BYTES] > 0
