"""The CPU time of a relayed PutEvents at the gateway, beside that at the hosting cell. The target is at most half.

Events of 1.2 KB go to one rule and one queue, as in `deploy/bench put`. The floor is the same call directly at the hosting cell.
"""

import argparse
import importlib
import json
import os
import pathlib
import re
import subprocess
import sys
import time
from typing import Any

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials


def cpu_seconds(node: Any) -> float:
    fields = pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(") ")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def total(node: Any, name: str) -> int:
    return int(sum(value for series, value in node.metrics().items() if series.partition("{")[0] == name))


def load(url: str, key: tuple[str, str], body: pathlib.Path, options: argparse.Namespace) -> None:
    headers = {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": "AWSEvents.PutEvents"}
    request = AWSRequest("POST", url + "/", headers, body.read_bytes())
    SigV4Auth(Credentials(*key), "events", "us-east-1").add_auth(request)
    command = ["h2load", "--h1", "-D", str(options.seconds), "-c", str(options.connections), "-d", str(body)]
    for name, value in request.headers.items():
        command += ["-H", f"{name}: {value}"]
    output = subprocess.check_output([*command, url + "/"], text=True)
    if not re.search(r"status codes: [1-9]\d* 2xx, 0 3xx, 0 4xx, 0 5xx", output):
        raise SystemExit(f"requests failed:\n{output}")


def measure(nodes: list[Any], url: str, key: tuple[str, str], entries: int, options: argparse.Namespace) -> dict[str, float]:
    """`nodes` are the gateway and the hosting cell."""
    host = nodes[1]
    body = pathlib.Path(host.directory, "body.json")
    entry = json.loads(importlib.import_module("bench_put").request_body())["Entries"][0]
    body.write_text(json.dumps({"Entries": [entry] * entries}))
    before, accepted = [cpu_seconds(node) for node in nodes], total(host, "busbar_events_accepted_total")
    load(url, key, body, options)
    while total(host, "busbar_deliveries_waiting"):
        time.sleep(0.1)
    calls = (total(host, "busbar_events_accepted_total") - accepted) / entries
    gateway, cell = ((cpu_seconds(node) - start) * 1e6 / calls for node, start in zip(nodes, before, strict=True))
    return {
        "entries": entries, "calls_per_second": round(calls / options.seconds), "gateway_us": round(gateway, 1),
        "cell_us": round(cell, 1), "ratio": round(gateway / cell, 2),
    }


def main() -> None:
    parser = argparse.ArgumentParser(prog="deploy/bench gateway", description=__doc__)
    parser.add_argument("--busbar", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    parser.add_argument("--seconds", type=int, default=5, help="of each measurement (5)")
    parser.add_argument("--connections", type=int, default=32, help="HTTP/1.1 connections (32)")
    options = parser.parse_args()
    os.environ["BUSBAR_BINARY"] = options.busbar
    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "EndToEnd/lib"))
    scene, cluster, harness = map(importlib.import_module, ("gateway_scene", "cluster", "harness"))
    scene.issue("east/east=*")
    door = scene.start_gateway()
    east = scene.hosting_node("east", [harness.A], gossip={"seeds": [door.peer_address]}, extra={"store": {}})
    new, legacy = scene.add_tenant(east, scene.TENANT), scene.legacy_key(harness.A)
    east.start()
    for account, key in ((scene.TENANT, new), (harness.A, legacy)):
        harness.make_queue(scene.client(door, "sqs", key), account, "bench")
        target = harness.queue_arn(account, "bench")
        cluster.route(scene.client(door, "events", key), account, "default", "bench", target, '{"source":["bench"]}')
    if not options.json:
        print(f"{'path':20}" + "".join(f"{name:>12}" for name in ("entries", "calls/s", "gateway us", "cell us", "ratio")))
    for entries in (10, 1):
        for path, node, key in (("direct (floor)", east, new), ("relayed", door, new), ("relayed, legacy key", door, legacy)):
            found = measure([door, east], scene.url(node), key, entries, options)
            row = f"{path:20}" + "".join(f"{value:12}" for value in found.values())
            print(json.dumps({"benchmark": "gateway", "path": path, **found}) if options.json else row, flush=True)
    door.stop()
    east.stop()


if __name__ == "__main__":
    main()
