"""The time from PutEvents to an HTTP endpoint, with and without 1 % of events for which the endpoint never responds.

Two nodes get the same load at the same time, so that both see the same noise of the machine. Run by deploy/bench.
"""

import argparse
import asyncio
import contextlib
import json
import os
import re
import time
from typing import Any

import bench_fairness
import bench_targets

# These modules have no type annotations.
fairness: Any = bench_fairness
targets: Any = bench_targets

GOAL: float = 2.0
KEYS: int = 100
# Longer than a timeout, so that retries have begun.
WARMUP_SECONDS: int = 7
GRACE_SECONDS: int = 3


class Endpoint:
    """Notes when each good event first arrives."""

    def __init__(self) -> None:
        self.arrivals: dict[int, float] = {}

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, ConnectionError):
            while True:
                head: bytes = await reader.readuntil(b"\r\n\r\n")
                length: int = int(re.findall(rb"content-length: *(\d+)", head, re.IGNORECASE)[0])
                detail: dict[str, Any] = json.loads(await reader.readexactly(length))["detail"]
                if not detail["poison"]:
                    self.arrivals.setdefault(detail["number"], time.monotonic())
                    writer.write(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")


class Run:
    """One node with its endpoint and its load."""

    def __init__(self, options: argparse.Namespace, stack: contextlib.ExitStack, *, has_poison: bool) -> None:
        self.options: argparse.Namespace = options
        self.endpoint: Endpoint = Endpoint()
        self.stack: contextlib.ExitStack = stack
        key: str = os.path.join(options.directory, "sealing.key")
        with open(key, "w", encoding="ascii") as file:
            file.write("5a" * 32)
        endpoints: dict[str, Any] = {"allowedNetworks": ["127.0.0.1/32"], "sealingKeyFile": key}
        self.node: Any = fairness.Node(options, "poisoned" if has_poison else "control", {}, endpoints=endpoints)
        stack.callback(self.node.stop)
        # A normal stop would wait for the attempts that hang.
        stack.callback(self.node.process.kill)
        count: int = (WARMUP_SECONDS + options.seconds) * options.rate
        self.poison: range = range(0, count if has_poison else 0, 100)
        self.calls: list[Any] = [self.call(number) for number in range(count)]
        self.sent: dict[int, float] = {}

    def call(self, number: int) -> Any:
        is_poison: bool = number in self.poison
        detail: str = json.dumps({"number": number, "poison": is_poison, "key": KEYS + number if is_poison else number % KEYS})
        entry: dict[str, str] = {"Source": "bench", "DetailType": "measured", "Detail": detail}
        return fairness.Call(self.node, targets.ACCOUNT, "events", "PutEvents", {"Entries": [entry]})

    async def prepare(self, *, is_ordered: bool) -> None:
        server: asyncio.Server = await asyncio.start_server(self.endpoint.serve, "127.0.0.1", 0)
        self.stack.callback(server.close)
        pattern: dict[str, list[str]] = {"source": ["bench"]}
        tags: list[dict[str, str]] = [{"Key": "busbar:order-by", "Value": "detail.key" if is_ordered else "none"}]
        await fairness.ask(self.node, targets.ACCOUNT, "events", "PutRule", Name="r", EventPattern=json.dumps(pattern), Tags=tags)
        url: str = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/"
        await targets.make_rule(self.node, await targets.make_connection(self.node), "r", pattern, [url])

    async def put(self, client: Any, number: int) -> None:
        if number >= WARMUP_SECONDS * self.options.rate and number not in self.poison:
            self.sent[number] = time.monotonic()
        status, body = await client.send(self.calls[number])
        if status != 200 or json.loads(body)["FailedEntryCount"]:
            raise SystemExit(f"PutEvents: {status} {body.decode()}")

    async def load(self, start: float) -> None:
        with contextlib.closing(fairness.Client()) as client:
            async with asyncio.TaskGroup() as group:
                for number in range(len(self.calls)):
                    await asyncio.sleep(start + number / self.options.rate - time.monotonic())
                    group.create_task(self.put(client, number))
        await asyncio.sleep(GRACE_SECONDS)

    def p99(self) -> float:
        """In milliseconds. An event that has not arrived counts with its wait so far."""
        now: float = time.monotonic()
        times: list[float] = [self.endpoint.arrivals.get(number, now) - sent for number, sent in self.sent.items()]
        return round(1000 * float(fairness.part_of(times, 99)), 2)

    def missing(self) -> int:
        return len(self.sent.keys() - self.endpoint.arrivals.keys())


async def measure(options: argparse.Namespace, *, is_ordered: bool) -> dict[str, Any]:
    with contextlib.ExitStack() as stack:
        control: Run = Run(options, stack, has_poison=False)
        poisoned: Run = Run(options, stack, has_poison=True)
        for run in (control, poisoned):
            await run.prepare(is_ordered=is_ordered)
        start: float = time.monotonic()
        await asyncio.gather(control.load(start), poisoned.load(start + 0.5 / options.rate))
        return {
            "benchmark": "poison", "rule": "ordered" if is_ordered else "unordered", "p99_ms": control.p99(),
            "poisoned_p99_ms": poisoned.p99(), "ratio": round(poisoned.p99() / control.p99(), 2), "goal": GOAL,
            "missing": control.missing() + poisoned.missing(),
        }


async def main() -> None:
    parser: argparse.ArgumentParser = argparse.ArgumentParser(description=__doc__)
    for name in ("--busbar", "--directory"):
        parser.add_argument(name, required=True)
    parser.add_argument("--rate", type=int, default=100, help="events a second for each node")
    parser.add_argument("--seconds", type=int, default=35, help="measured time for each kind of rule")
    parser.add_argument("--json", action="store_true")
    options: argparse.Namespace = parser.parse_args()
    os.makedirs(options.directory, exist_ok=True)
    text: str = "{rule}: p99 {p99_ms} ms, with poison {poisoned_p99_ms} ms, ratio {ratio} (target: at most {goal}), {missing} missing"
    for is_ordered in (False, True):
        result: dict[str, Any] = await measure(options, is_ordered=is_ordered)
        print(json.dumps(result) if options.json else text.format(**result), flush=True)
    # Lets the endpoints see that their connections have ended.
    await asyncio.sleep(0.1)


if __name__ == "__main__":
    asyncio.run(main())
