"""Follows docs/operations/edges.md: the edge `shop` dials a cell of three, and the edge `mill` dials the cell `east`.

With an argument, `east` and `mill` run that program.
"""

import json
import sys

import cell_members  # First, because it prepares what the others read.
import cluster
import harness
from harness import bus_arn, check, entry, equal, part, put, queue_arn, receive, until
from operator_commands import busbar

west = cell_members.Cell()
seeds = [member.peer_address for member in west.members]
east = cluster.Node("east", "east-1", ["444455556666"], gossip={"preset": "lan", "seeds": seeds})
shop = cluster.Node("shop", "shop-1", ["123412341234"], peers=False, uplink={"seeds": seeds})
mill = cluster.Node("mill", "mill-1", ["777788889999"], peers=False)
ends = [east, shop, mill]
if sys.argv[1:]:
    east.program = mill.program = sys.argv[1]
cluster.issue([*west.members, *ends])
west.gossip_with(east)
leader = west.start().await_whole()
mill.uplink = {"seeds": [east.start().peer_address]}
cluster.start_all([shop, mill])


def client(node, service="events"):
    return node.client(service, node.accounts[0])


def inbox(node):
    return bus_arn(node.accounts[0], "in")


def attempt(source, target):
    """The error of a put to the bus of another cell; empty if there is none."""
    return client(source).put_events(Entries=[entry(0, inbox(target), source="probe")])["Entries"][0].get("ErrorMessage", "")


def arrive(node, ids):
    sqs = client(node, "sqs")
    url = sqs.get_queue_url(QueueName="in")["QueueUrl"]
    equal(sorted(json.loads(receive(sqs, url, wait=20)["Body"])["id"] for _ in ids), sorted(ids))


def explain(source, target, status=0):
    question = ["--principal", source.accounts[0], "--action", "events:PutEvents", "--resource", inbox(target)]
    return " ".join(busbar(source, "policy", "explain", *question, status=status).split())


def configure(node, **relay):
    node.extra["relay"] = relay
    return node.ask_to_reload()


for node in ends:
    account, events = node.accounts[0], client(node)
    events.create_event_bus(Name="in")
    for other in ends:
        events.put_permission(EventBusName="in", StatementId=other.cell, Action="events:PutEvents", Principal=other.accounts[0])
    harness.make_queue(client(node, "sqs"), account, "in")
    cluster.route(events, account, "in", "keep", queue_arn(account, "in"))
cluster.route(client(shop), shop.accounts[0], "default", "out", inbox(mill))
cluster.route(client(mill), mill.accounts[0], "default", "out", inbox(shop))

part("no cell relays unless it is configured to, and events wait meanwhile")
waiting = put(client(shop), entry(1))
until("the error names the first relay", lambda: "Cell west does not relay" in attempt(shop, mill))
undecided = explain(shop, mill, status=2)
check("relay.enabled" in undecided, undecided)
status, report = configure(leader, enabled=True, tunnelsPerCell=0)
check(status and "relay.tunnelsPerCell" in report, report)
equal(configure(leader, enabled=True)[0], 0)
until("the error names the second relay", lambda: "Cell east does not relay" in attempt(shop, mill))
equal(configure(east, enabled=True)[0], 0)

part("edge to edge, an edge to a cell that it does not dial, and back")
for source, target in [(shop, mill), (mill, shop), (shop, east), (east, shop)]:
    until("there is a tunnel", lambda pair=(source, target): not attempt(*pair))
    arrive(target, waiting + put(client(source), entry(2, inbox(target), text="x" * 250_000)))
    waiting = []
check("its policy lets the event in" in explain(shop, mill), explain(shop, mill))
check({"node": mill.uri, "relay": leader.uri} in shop.get("/cluster")["tunnels"], shop.get("/cluster"))
check(leader.metrics()["busbar_relay_bytes_total"] > 1_000_000)
equal(leader.metrics()["busbar_peer_entries_received_total"], 0)

part("the next leader relays, although its own file does not say so")
leader.kill()
to_mill, to_shop = put(client(shop), entry(3)), put(client(mill), entry(4))
arrive(mill, to_mill)
arrive(shop, to_shop)

part("a renewed certificate replaces the tunnel, and no call fails")
opened = {node: node.metrics()["busbar_tunnels_opened_total"] for node in (shop, mill)}
cluster.renew([mill])


def is_replaced():
    equal(attempt(shop, mill), "")
    equal(attempt(mill, shop), "")
    return all(node.metrics()["busbar_tunnels_opened_total"] > count for node, count in opened.items())


# Only the new certificate is revoked below, so neither direction may still use the former one.
until("both tunnels are replaced", is_replaced)

part("a revoked certificate ends it")
cluster.revoke(mill)
until("the tunnel is gone", lambda: all(tunnel["node"] != mill.uri for tunnel in shop.get("/cluster")["tunnels"]))
# Each direction has its own tunnel, which checks the certificates on its own timer.
until("the reverse tunnel is gone", lambda: all(tunnel["node"] != shop.uri for tunnel in mill.get("/cluster")["tunnels"]))
check(attempt(shop, mill), "a call reaches the revoked edge")
check(attempt(mill, shop), "a call of the revoked edge is accepted")
