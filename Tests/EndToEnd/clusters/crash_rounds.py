"""Three cells in a row under load; any of their processes is killed, again and again. No acknowledged event is lost.

Events go edge -> centre -> partner. Each node is killed once. Which are next, and after how many further events, comes from the seed.
"""

import collections
import json
import os
import random
import sys
import threading

import cluster
import harness
from harness import bus_arn, check, queue_arn, until

ROUNDS = harness.rounds(3, long=20)
SEED = int(os.environ.get("BUSBAR_SEED", str(random.SystemRandom().randrange(1 << 32))))
EDGE, CENTRE, PARTNER = "111122223333", "444455556666", "777788889999"
print(f"seed {SEED}, rounds {ROUNDS}", file=sys.stderr)
dice = random.Random(SEED)

centre = cluster.Node("central", "central-1", [CENTRE], gossip={})
centre.start()
gossip = {"seeds": [centre.peer_address]}
partner = cluster.Node("partner", "partner-1", [PARTNER], gossip=gossip).start()
edge = cluster.Node("edge", "edge-1", [EDGE], gossip=gossip).start()
nodes = [edge, centre, partner]
until("everyone knows everyone", lambda: all(list(n.states().values()) == ["alive"] * 3 for n in nodes), 30)

harness.part("buses, policies and rules")
for node, account, source in ((centre, CENTRE, EDGE), (partner, PARTNER, CENTRE)):
    events = node.client("events", account)
    events.create_event_bus(Name="in")
    events.put_permission(EventBusName="in", StatementId="s", Action="events:PutEvents", Principal=source)
cluster.route(edge.client("events", EDGE), EDGE, "default", "out", bus_arn(CENTRE, "in"))
cluster.route(centre.client("events", CENTRE), CENTRE, "in", "out", bus_arn(PARTNER, "in"))
harness.make_queue(partner.client("sqs", PARTNER), PARTNER, "in")
cluster.route(partner.client("events", PARTNER), PARTNER, "in", "keep", queue_arn(PARTNER, "in"))

acknowledged = set()
progress = threading.Condition()
stopped = False


def write(writer):
    """Puts numbered events; those whose answer came count as acknowledged."""
    number = 0
    events = edge.client("events", EDGE)
    while not stopped:
        keys = [f"{writer}-{number + n}" for n in range(5)]
        number += 5
        entries = [
            {"Source": "shop", "DetailType": "order", "Detail": json.dumps({"key": key, "filler": "x" * 600})}
            for key in keys
        ]
        try:
            answer = events.put_events(Entries=entries)
        except Exception:  # noqa: BLE001 - the node is gone, or refuses: nothing was acknowledged
            threading.Event().wait(0.02)
            continue
        good = [k for k, e in zip(keys, answer["Entries"]) if e.get("EventId")]
        with progress:
            acknowledged.update(good)
            progress.notify_all()


writers = [threading.Thread(target=write, args=(n,), daemon=True) for n in range(2)]
for writer in writers:
    writer.start()


def await_more(count):
    with progress:
        goal = len(acknowledged) + count
        check(progress.wait_for(lambda: len(acknowledged) >= goal, timeout=60), f"no {count} further events")


for number in range(ROUNDS):
    await_more(dice.randrange(20, 120))
    victim = nodes[number] if number < len(nodes) else dice.choice(nodes)
    harness.part(f"round {number + 1}: {victim.name} is killed")
    victim.kill()
    if victim is not edge:
        await_more(dice.randrange(20, 120))
    victim.start()
await_more(50)
stopped = True
for writer in writers:
    writer.join()

harness.part("everything that was acknowledged arrives")
sqs = partner.client("sqs", PARTNER)
url = sqs.get_queue_url(QueueName="in")["QueueUrl"]
counts = collections.Counter()


def all_arrived():
    for body in harness.drain(sqs, url, wait=1):
        counts[json.loads(body)["detail"]["key"]] += 1
    return acknowledged <= set(counts)


try:
    # A target that failed is tried again after growing waits; the last kill may have been seen as several failures.
    until("every acknowledged event", all_arrived, 7)
except AssertionError:
    missing = sorted(acknowledged - set(counts))
    for node in nodes:
        figures = {k: v for k, v in node.metrics().items() if v and ("deliveries_" in k or "forward_" in k)}
        print(node.name, node.states(), json.dumps(figures, indent=1))
    check(False, f"seed {SEED}: {len(missing)} of {len(acknowledged)} events are missing, e.g. {missing[:5]}")
repeats = sum(counts.values()) - len(counts)
print(f"figures acknowledged={len(acknowledged)} received={len(counts)} repeats={repeats} kills={ROUNDS} seed={SEED}")
