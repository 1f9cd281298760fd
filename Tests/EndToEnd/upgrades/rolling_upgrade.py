"""Two cells forward events to each other under load, and get another program one after the other. Nothing acknowledged is lost.

They begin with the program that the argument names, and end with `BUSBAR_BINARY`.
"""

import collections
import json
import sys
import threading

import cluster
import harness
from harness import bus_arn, check, part, queue_arn, until

FORMER = sys.argv[1]
WEST, EAST = "111122223333", "444455556666"


def make(cell, account, **gossip):
    node = cluster.Node(cell, f"{cell}-1", [account], gossip=gossip)
    node.program = FORMER
    return node.start()


part("two cells of the former version, each with a rule that forwards to the other")
west = make("west", WEST)
east = make("east", EAST, seeds=[west.peer_address])
pairs = [(west, east), (east, west)]
until("they know each other", lambda: all(list(n.states().values()) == ["alive"] * 2 for n in (west, east)), 30)
for source, target in pairs:
    there, account = target.client("events", target.accounts[0]), target.accounts[0]
    there.create_event_bus(Name="in")
    there.put_permission(EventBusName="in", StatementId="s", Action="events:PutEvents", Principal=source.accounts[0])
    harness.make_queue(target.client("sqs", account), account, "in")
    cluster.route(there, account, "in", "keep", queue_arn(account, "in"))
    cluster.route(source.client("events", source.accounts[0]), source.accounts[0], "default", "out", bus_arn(account, "in"))

acknowledged = {node.cell: set() for node in (west, east)}
progress = threading.Condition()
stopped = threading.Event()


def write(node):
    """Puts numbered events; those whose answer came count as acknowledged."""
    events, number = node.client("events", node.accounts[0]), 0
    while not stopped.is_set():
        keys = [f"{node.cell}-{number + n}" for n in range(5)]
        number += 5
        entries = [
            {"Source": "shop", "DetailType": "order", "Detail": json.dumps({"key": key, "filler": "x" * 600})}
            for key in keys
        ]
        try:
            answer = events.put_events(Entries=entries)
        except Exception:  # noqa: BLE001 - the node is being replaced: nothing was acknowledged
            stopped.wait(0.02)
            continue
        with progress:
            acknowledged[node.cell].update(k for k, e in zip(keys, answer["Entries"]) if e.get("EventId"))
            progress.notify_all()
        # All events are received one after the other in the end.
        stopped.wait(0.02)


def await_more(node, count=100):
    """Waits for further events of a cell."""
    with progress:
        goal = len(acknowledged[node.cell]) + count
        more = progress.wait_for(lambda: len(acknowledged[node.cell]) >= goal, timeout=60)
        check(more, f"no {count} further events in cell {node.cell}")


writers = [threading.Thread(target=write, args=(node,), daemon=True) for node in (west, east)]
for writer in writers:
    writer.start()
for node, other in pairs:
    await_more(node)
    part(f"cell {node.cell} gets the other program, while cell {other.cell} goes on")
    node.stop()
    await_more(other)
    node.program = cluster.BUSBAR
    node.start()
    await_more(node)
    await_more(other)
stopped.set()
for writer in writers:
    writer.join()

part("everything that was acknowledged arrives in the other cell")
for source, target in pairs:
    sqs = target.client("sqs", target.accounts[0])
    url = sqs.get_queue_url(QueueName="in")["QueueUrl"]
    counts = collections.Counter()

    def missing():
        counts.update(json.loads(body)["detail"]["key"] for body in harness.drain(sqs, url, wait=1))
        return acknowledged[source.cell] - set(counts)

    until(f"every event of cell {source.cell}", lambda: not missing(), 30)
    repeats = sum(counts.values()) - len(counts)
    print(f"figures cell={source.cell} acknowledged={len(acknowledged[source.cell])} repeats={repeats}")
