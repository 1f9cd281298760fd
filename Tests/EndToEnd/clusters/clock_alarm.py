"""Three nodes gossip, and the clock of one is set while it runs: every node names it as wrong, until it is right again."""

import time

import clock
import cluster
from harness import check, part, until

right = cluster.Node("cell-0", "node-0", ["100000000000"], gossip={}).start()
own = clock.Own()
others = [
    cluster.Node(f"cell-{n}", f"node-{n}", [f"10000000000{n}"], gossip={"seeds": [right.peer_address]}) for n in (1, 2)
]
shifted = others[1]
others[0].launch()
own.launch(shifted)
nodes = [right, *others]


def clocks(node):
    """How far each clock is ahead, in seconds, and the nodes whose clocks are wrong, both as the node sees them."""
    series = {}
    for key, value in node.metrics().items():
        name, _, label = key.partition('{node="')
        series.setdefault(name, {})[label.partition('"')[0]] = value
    leads = {uri: round(lead / 1000) for uri, lead in series.get("busbar_clock_ahead_milliseconds", {}).items()}
    return leads, set(series.get("busbar_clock_wrong", {}))


def alarms(node):
    events = node.get("/cluster/events?after=0")["events"]
    return [e["text"] for e in events if e["kind"] == "alarm"]


def all_say(lead, wrong):
    """Whether every node sees that the shifted clock is so far ahead, and whether it is wrong."""
    views = [clocks(node) for node in nodes]
    return all(leads.get(shifted.uri, 0) == lead and found == wrong for leads, found in views)


for node in others:
    until(f"{node.name} serves", node._is_serving, 60)
alive = {node.name: "alive" for node in nodes}
until("everyone is alive in every view", lambda: all(node.states() == alive for node in nodes))

part("eight seconds are no alarm")
own.set_ahead(8)
until("every node knows how far the clock is ahead", lambda: all_say(8, set()))

part("twelve seconds are one, within two rounds of probes and five seconds")
own.set_ahead(12)
began = time.monotonic()
until("the series names the node", lambda: all_say(12, {shifted.uri}), 10)
series = time.monotonic() - began
until("every node raises the alarm", lambda: all(alarms(node) for node in nodes), 10)
print(f"figures clock in the metrics of all after {series:.1f} s, alarms after {time.monotonic() - began:.1f} s")
for node in (right, others[0]):
    [text] = alarms(node)
    check(shifted.uri in text, node.name, text)

part("the clock is right again")
own.set_ahead(0)
until("no node calls a clock wrong", lambda: all_say(0, set()), 10)
