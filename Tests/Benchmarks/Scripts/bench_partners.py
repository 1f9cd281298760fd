"""The CPU time of all nodes for an event of PutPartnerEvents, beside PutEvents to a bus of the same customer.

Calls have ten events of 1 KB, which go to one rule and one queue.
"""

import argparse
import functools
import importlib
import json
import os
import pathlib
import sys
import time
from collections.abc import Callable
from typing import Any

from bench_gateway import cpu_seconds, total

PARTNER, NEAR, FAR = "111122223333", "444455556666", "777788889999"
ENTRIES = 10


def microseconds(nodes: list[Any], call: Callable[[], Any], calls: int) -> float:
    before = sum(map(cpu_seconds, nodes))
    for _ in range(calls):
        if (response := call())["FailedEntryCount"]:
            raise SystemExit(f"entries failed: {response}")
    while any(total(node, "busbar_deliveries_waiting") for node in nodes):
        time.sleep(0.1)
    return round(float(sum(map(cpu_seconds, nodes)) - before) * 1e6 / calls / ENTRIES, 1)


def main() -> None:
    parser = argparse.ArgumentParser(prog="deploy/bench partners", description=__doc__)
    parser.add_argument("--busbar", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    parser.add_argument("--calls", type=int, default=3000, help="of each measurement (3000)")
    options = parser.parse_args()
    os.environ["BUSBAR_BINARY"] = options.busbar
    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "EndToEnd/lib"))
    _, cluster, harness = map(importlib.import_module, ("by_hand", "cluster", "harness"))
    extra = {"partners": [{"domain": "p", "account": PARTNER}], "store": {}}
    west, east = cluster.Node("west", "w", [PARTNER, NEAR], extra=extra), cluster.Node("east", "e", [FAR], extra=extra)
    cluster.issue([west, east])
    west.cells = [east.start().as_cell]
    partner = west.start().client("events", PARTNER)
    entry = {"DetailType": "t", "Detail": json.dumps({"text": "x" * 1000})}
    for path, node, account in (("one cell", west, NEAR), ("two cells", east, FAR)):
        name, customer = f"aws.partner/p/{account}", node.client("events", account)
        partner.create_partner_event_source(Name=name, Account=account)
        customer.create_event_bus(Name=name, EventSourceName=name)
        customer.put_permission(Action="events:PutEvents", Principal=PARTNER, StatementId="p")
        harness.make_queue(node.client("sqs", account), account, "q")
        for bus in ("default", name):
            cluster.route(customer, account, bus, "r", harness.queue_arn(account, "q"), '{"detail-type":["t"]}')
        plain = {**entry, "Source": "s", "EventBusName": harness.bus_arn(account, "default")}
        floor, cost = (
            microseconds([west, east], functools.partial(call, Entries=[one] * ENTRIES), options.calls)
            for call, one in ((partner.put_events, plain), (partner.put_partner_events, {**entry, "Source": name}))
        )
        result = {"benchmark": "partners", "path": path, "put_events_us": floor, "partner_us": cost}
        print(json.dumps(result) if options.json else f"{path}: {cost} us an event; PutEvents {floor} us", flush=True)
    west.stop()
    east.stop()


if __name__ == "__main__":
    main()
