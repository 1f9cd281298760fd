"""The durable intake of an MQTT source beside `mosquitto_sub -q 1` on the same broker. The target is 0.8 of that rate.

Each message becomes an event, which goes to one rule and one queue. mosquitto_sub stores nothing.
"""

import argparse
import importlib
import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from bench_gateway import cpu_seconds
from bench_pipes import Client
from bench_sessions import ACCOUNT
from botocore.credentials import Credentials

# mosquitto_pub ends early if its packet ids wrap around.
LINES_PER_PUBLISHER = 50_000


class Bench:
    def __init__(self, options: argparse.Namespace) -> None:
        modules = ("by_hand", "cluster", "harness", "mosquitto", "source_scene")
        _, cluster, self.harness, mosquitto, scene = map(importlib.import_module, modules)
        self.options, self.runs = options, 0
        self.broker = mosquitto.Broker(f"{self.harness.WORK}/broker", settings=[f"max_inflight_messages {options.in_flight}"]).start()
        grant = {"brokers": [{"url": self.broker.url, "accounts": [ACCOUNT]}]}
        self.node = cluster.Node("west", "west-1", [ACCOUNT], extra={"mqtt": grant, "store": {}}).start()
        self.address = f"127.0.0.1:{self.node.ports['api']}"
        self.tenant = scene.Tenant(f"http://{self.address}")

    def topic(self) -> str:
        self.runs += 1
        return f"run-{self.runs}"

    def publish(self, topic: str) -> None:
        payload = json.dumps({"text": "x" * max(self.options.bytes - 12, 0)})
        for start in range(0, self.options.messages, LINES_PER_PUBLISHER):
            self.broker.publish_lines(topic, [payload] * min(LINES_PER_PUBLISHER, self.options.messages - start))

    def rate(self, case: str, topic: str, process: Any, is_done: Callable[[], bool]) -> float:
        """Messages a second, until the subscriber in `process` has all."""
        self.harness.until("the subscription", lambda: self.broker.subscriptions(topic), 60)
        with ThreadPoolExecutor(1) as pool:
            if case == "backlog":
                process.send_signal(signal.SIGSTOP)
            start, publisher = time.monotonic(), pool.submit(self.publish, topic)
            if case == "backlog":
                publisher.result()
                start = time.monotonic()
                process.send_signal(signal.SIGCONT)
            while not is_done():
                if time.monotonic() > start + 300:
                    raise SystemExit(f"messages are missing after five minutes; the publisher's error: {publisher.exception()}")
                time.sleep(0.01)
            return float(self.options.messages / (time.monotonic() - start))

    def mosquitto_sub(self, case: str, protocol: str) -> float:
        topic = self.topic()
        command = ["mosquitto_sub", *self.broker.client_options(protocol), "-t", topic, "-C", str(self.options.messages)]
        if protocol == "5":
            command += ["-D", "connect", "receive-maximum", str(self.options.in_flight)]
        process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], stdout=subprocess.DEVNULL)
        rate = self.rate(case, topic, process, lambda: process.poll() is not None)
        self.harness.equal(process.returncode, 0, "status of mosquitto_sub")
        return rate

    def source(self, case: str, protocol: str) -> tuple[float, float]:
        """Also the node's microseconds for each message."""
        name, client = self.topic(), Client(self.address, ACCOUNT, Credentials(*self.tenant.key))
        queue = self.tenant.inbox(name, {"source": [f"mqtt.{name}"]})
        self.tenant.source("create", name, "--kind", "mqtt", "--url", self.broker.url, "--protocol", protocol, "--topic", name)
        before = cpu_seconds(self.node)
        rate = self.rate(case, name, self.node.process, lambda: client.size(queue) >= self.options.messages)
        used = cpu_seconds(self.node) - before
        self.harness.equal(client.size(queue), self.options.messages, "events in the queue")
        self.tenant.source("delete", name)
        return rate, used * 1e6 / self.options.messages


def main() -> None:
    parser = argparse.ArgumentParser(prog="deploy/bench mqtt", description=__doc__)
    parser.add_argument("--busbar", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--directory", required=True, help="where the store is; use a real disk")
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    parser.add_argument("--cases", nargs="+", choices=["live", "backlog"], default=["live", "backlog"])
    parser.add_argument("--protocols", nargs="+", choices=["5", "3.1.1"], default=["5", "3.1.1"])
    parser.add_argument("--messages", type=int, default=50_000, help="of each measurement (50000)")
    parser.add_argument("--bytes", type=int, default=100, help="of each payload (100)")
    parser.add_argument("--in-flight", type=int, default=200, help="the broker's max_inflight_messages (200; Mosquitto's default is 20)")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    os.environ["BUSBAR_BINARY"], tempfile.tempdir = options.busbar, options.directory
    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "EndToEnd/lib"))
    bench = Bench(options)
    for case in options.cases:
        for protocol in options.protocols:
            runs = [(bench.mosquitto_sub(case, protocol), *bench.source(case, protocol)) for _ in range(options.rounds)]
            peer, rate, cost = (round(statistics.median(column)) for column in zip(*runs, strict=True))
            ratio = round(statistics.median(run[1] / run[0] for run in runs), 2)
            result = {
                "benchmark": "mqtt", "case": case, "protocol": protocol, "in_flight": options.in_flight,
                "per_second": rate, "mosquitto_sub_per_second": peer, "ratio": ratio, "node_us": cost,
            }
            text = f"{case}, MQTT {protocol}: {rate} messages/s at {cost} us each; mosquitto_sub {peer}/s; ratio {ratio}"
            print(json.dumps(result) if options.json else text, flush=True)
    bench.node.stop()
    bench.broker.stop()


if __name__ == "__main__":
    main()
