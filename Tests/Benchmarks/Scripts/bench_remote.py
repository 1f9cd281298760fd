"""Events of 1.2 KB from PutEvents to a queue of another cell, beside a local queue and the way through a bus of that cell."""

import argparse
import importlib
import json
import os
import pathlib
import sys
import time
from typing import Any

from bench_gateway import cpu_seconds, load, total


def measure(nodes: list[Any], key: tuple[str, str], options: argparse.Namespace) -> dict[str, float]:
    """`nodes` are the sending and the receiving cell. The time includes the delivery of the backlog."""
    sender = nodes[0]
    body = pathlib.Path(sender.directory, "body.json")
    body.write_text(json.dumps(json.loads(importlib.import_module("bench_put").request_body())))
    before, accepted = [cpu_seconds(node) for node in nodes], total(sender, "busbar_events_accepted_total")
    began = time.monotonic()
    load(f"http://127.0.0.1:{sender.ports['api']}", key, body, options)
    while any(total(node, "busbar_deliveries_waiting") for node in nodes):
        time.sleep(0.05)
    events = total(sender, "busbar_events_accepted_total") - accepted
    sending, receiving = ((cpu_seconds(node) - start) * 1e6 / events for node, start in zip(nodes, before, strict=True))
    return {
        "events": events, "events_per_second": round(events / (time.monotonic() - began)),
        "sender_us": round(sending, 1), "receiver_us": round(receiving, 1),
    }


def main() -> None:
    parser = argparse.ArgumentParser(prog="deploy/bench remote", description=__doc__)
    parser.add_argument("--busbar", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    parser.add_argument("--seconds", type=int, default=3, help="of each measurement (3)")
    parser.add_argument("--connections", type=int, default=8, help="HTTP/1.1 connections (8)")
    options = parser.parse_args()
    os.environ["BUSBAR_BINARY"] = options.busbar
    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "EndToEnd/lib"))
    scene, cluster, harness = map(importlib.import_module, ("gateway_scene", "cluster", "harness"))
    a, b, pattern = harness.A, harness.B, '{"source":["bench"]}'
    scene.issue(f"west/west={a}", f"east/east={b}")
    east = cluster.Node("east", "east", [b], extra={"store": {}}).start()
    west = cluster.Node("west", "west", [a], cells=[east.as_cell], extra={"store": {}}).start()
    cluster.route(east.client("events", b), b, "default", "bench", harness.queue_arn(b, "remote-bus"), pattern)
    east.client("events", b).put_permission(Action="events:PutEvents", Principal=a, StatementId="a")
    events = west.client("events", a)
    events.put_rule(Name="bench", EventPattern=pattern)
    if not options.json:
        print(f"{'path':16}" + "".join(f"{name:>13}" for name in ("events", "events/s", "sender us", "receiver us")))
    for name in ("local-queue", "remote-bus", "remote-queue", "remote.fifo"):
        node, owner = (west, a) if name == "local-queue" else (east, b)
        sqs, is_fifo = node.client("sqs", owner), name.endswith(".fifo")
        url = harness.make_queue(sqs, owner, name, **({"FifoQueue": "true"} if is_fifo else {}))
        target = {"Id": "t", "Arn": harness.bus_arn(b, "default") if name == "remote-bus" else harness.queue_arn(owner, name)}
        if is_fifo:
            target["SqsParameters"] = {"MessageGroupId": "g"}
        events.put_targets(Rule="bench", Targets=[target])
        found = measure([west, east], scene.legacy_key(a), options)
        stored = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]["ApproximateNumberOfMessages"]
        harness.equal(int(stored), found["events"], "messages")
        row = f"{name:16}" + "".join(f"{value:13}" for value in found.values())
        print(json.dumps({"benchmark": "remote", "path": name, **found}) if options.json else row, flush=True)
    west.stop()
    east.stop()


if __name__ == "__main__":
    main()
