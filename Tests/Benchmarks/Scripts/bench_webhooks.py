"""The node's CPU time for a signed webhook, beside that for a PutEvents call with the same event as its one entry.

Every webhook has an id of its own, so each is remembered. Both kinds go through one rule to one queue. Run by deploy/bench.
"""

import argparse
import contextlib
import hmac
import json
import os
import socket
import statistics
import subprocess
import time
from typing import Any
from urllib.parse import urlsplit

import bench_put

# That module has no type annotations.
baseline: Any = bench_put


def message(url: str, headers: dict[str, str], body: bytes) -> bytes:
    parts = urlsplit(url)
    fields = {"host": parts.netloc, "content-length": str(len(body)), **headers}
    lines = [f"POST {parts.path or '/'} HTTP/1.1", *(f"{name}: {value}" for name, value in fields.items()), "", ""]
    return "\r\n".join(lines).encode() + body


def send(url: str, template: bytes, numbers: range, connections: int) -> None:
    """Sends a request for each number, one at a time on each connection."""
    parts = urlsplit(url)
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_connection((parts.hostname, parts.port or 80))) for _ in range(connections)]
        for start in range(0, len(numbers), connections):
            wave = list(zip(sockets, numbers[start : start + connections], strict=False))
            for connection, number in wave:
                connection.sendall(template.replace(b"@ID@", b"%036d" % number))
            for connection, _ in wave:
                response = b""
                while not response.endswith(b"}") and (data := connection.recv(4096)):
                    response += data
                if not response.startswith(b"HTTP/1.1 200"):
                    raise SystemExit(f"a request failed: {response!r}")


def measure(options: argparse.Namespace, kind: str) -> float:
    """Microseconds of CPU time for a request, on a fresh node."""
    node = baseline.Node(options)
    try:
        node.make_route()
        entry = json.loads(baseline.request_body())["Entries"][0]
        if kind == "put":
            body = json.dumps({"Entries": [entry]}, separators=(",", ":")).encode()
            template = message(node.http, baseline.signed_headers(node, node.http, body), body)
        else:
            create = ["source", "create", "--kind", "github", "--source", "bench", "--json", "--profile", "a"]
            source = json.loads(subprocess.check_output([options.busbar, *create, "--endpoint", node.http]))
            body = entry["Detail"].encode()
            headers = {
                "content-type": "application/json", "x-github-event": "measured", "x-github-delivery": "@ID@",
                "x-hub-signature-256": "sha256=" + hmac.digest(source["Secret"].encode(), body, "sha256").hex(),
            }
            template = message(source["Url"], headers, body)
        warm = options.requests // 10
        send(node.http, template, range(warm), options.connections)
        before = node.cpu_seconds()
        send(node.http, template, range(warm, warm + options.requests), options.connections)
        # Deliveries and receipts are written shortly after the responses.
        time.sleep(1)
        used = node.cpu_seconds() - before
        if node.metrics()["busbar_events_accepted_total"] != warm + options.requests:
            raise SystemExit("not every request made an event")
        return float(used / options.requests * 1e6)
    finally:
        node.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("--busbar", "--certs", "--directory"):
        parser.add_argument(name, required=True)
    parser.add_argument("--requests", type=int, default=120_000)
    parser.add_argument("--connections", type=int, default=64)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    os.makedirs(options.directory, exist_ok=True)
    rounds = [(measure(options, "put"), measure(options, "webhook")) for _ in range(options.rounds)]
    put, webhook = (statistics.median(times) for times in zip(*rounds, strict=True))
    if options.json:
        print(json.dumps({"benchmark": "webhooks", "put_cpu_us": put, "webhook_cpu_us": webhook, "ratio": webhook / put}))
    else:
        print(f"CPU time: PutEvents {put:.1f} µs, webhook {webhook:.1f} µs, ratio {webhook / put:.2f} (target: at most 1.2)")


if __name__ == "__main__":
    main()
