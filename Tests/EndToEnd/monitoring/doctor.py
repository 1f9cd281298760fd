"""The doctor on a lone node and on an edge, while other cells and the edge fail."""

import json

import cluster
from harness import A, B, bus_arn, check, entry, equal, part, put, until
from operator_commands import busbar, diagnose

# For a warning that `--strict` fails on.
cluster.Node.has_admin_token = False

part("a sound deployment has no errors")
shop = cluster.Node("shop", "shop-1", ["100000000001"]).start()
west = cluster.Node("west", "west-1", [A], gossip={}, cells=[shop.as_cell]).start()
east = cluster.Node("east", "east-1", [B], gossip={"seeds": [west.peer_address]}).start()
edge = cluster.Node("edge", "edge-1", ["100000000002"], peers=False, uplink={"seeds": [west.peer_address]}).start()
until("west knows all", lambda: west.get("/cluster")["edges"] and west.states().get("east-1") == "alive")
report = diagnose(west)
equal((report["nodes"], report["remotes"]), (["west-1"], [f"busbar.local/{name}" for name in ("east", "edge", "shop")]))
equal({finding["check"] for finding in report["findings"]}, {"configuration"}, report)
check("has no authentication" in busbar(west, "doctor", "--strict", status=1))
equal(diagnose(edge)["remotes"], ["busbar.local/west"])

part("on a lone node, the scopes of a drain are the same")
busbar(west, "drain", "--node")
diagnose(west, "error drained west")
busbar(west, "drain", "--cell", "--cancel")
diagnose(west)

part("cells and an edge are gone, without any event on its way")
for node in (shop, east, edge):
    node.kill()
diagnose(west, "error link busbar.local/shop/shop-1", "error gossip busbar.local/east", "warning edge busbar.local/edge/edge-1")

part("events wait for an account that no cell hosts")
events, nowhere = west.client("events", A), bus_arn("100000000009", "default")
cluster.route(events, A, "default", "out", nowhere)
put(events, entry(1))
until("the target is named", lambda: nowhere in busbar(west, "doctor", status=1))

part("an edge has no uplink, and a node does not run")
west.kill()
diagnose(edge.start(), "error uplink edge-1")
diagnose(west, f"error node 127.0.0.1:{west.ports['admin']}")

part("the edge's events wait for the uplink, and `explain` does not blame their target")
events = edge.client("events", "100000000002")
cluster.route(events, "100000000002", "default", "out", bus_arn(A, "default"))
event = events.put_events(Entries=[entry(1)])["Entries"][0]["EventId"]
until("an attempt has failed", lambda: "This edge has no uplink" in edge.run("explain", event))
equal(json.loads(edge.run("explain", event, "--json"))["cause"]["kind"], "cellAway")
