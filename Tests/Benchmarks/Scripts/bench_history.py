"""The time of the first page of past events, while the history grows. GetLetterKeeping is the floor. Run by deploy/bench."""

import argparse
import http.client
import json
import pathlib
import statistics
import tempfile
import time
from collections.abc import Iterator
from typing import Any

from bench_sessions import ACCOUNT, REGION, ROOT, Node

PAGE, CALLS = 50, 15


def measure(node: Node, events: int) -> Iterator[dict[str, float]]:
    connection = http.client.HTTPConnection(node.address)

    def call(service: str, target: str, times: int = 1, **fields: object) -> Any:
        body, version = json.dumps(fields).encode(), "1.0" if service == "sqs" else "1.1"
        headers = node.sign(ROOT, service, {"content-type": f"application/x-amz-json-{version}", "x-amz-target": target}, body)
        for _ in range(times):
            connection.request("POST", "/", body, headers)
            response = connection.getresponse()
            answer = json.loads(response.read())
            if response.status != 200 or answer.get("FailedEntryCount"):
                raise SystemExit(str(answer))
        return answer

    def cost(name: str, operation: str) -> dict[str, float]:
        times, cpu = [], node.microseconds()
        for _ in range(CALLS):
            start = time.perf_counter()
            call("inspect", f"BusbarInspect.{operation}")
            times.append((time.perf_counter() - start) * 1e3)
        figures = {"median": statistics.median(times), "longest": max(times), "cpu": (node.microseconds() - cpu) / CALLS / 1e3}
        return {f"{name}_{kind}_ms": round(value, 1) for kind, value in figures.items()}

    call("sqs", "AmazonSQS.CreateQueue", QueueName="q")
    call("events", "AWSEvents.PutRule", Name="r", EventPattern='{"source": ["bench"], "detail": {"n": [{"exists": true}]}}')
    call("events", "AWSEvents.PutTargets", Rule="r", Targets=[{"Id": "t", "Arn": f"arn:aws:sqs:{REGION}:{ACCOUNT}:q"}])
    entries = [{"Source": "bench", "DetailType": "t", "Detail": json.dumps({"n": number})} for number in range(10)]
    count = 0
    for goal in (events // 100, events // 10, events // 2, events):
        while count < goal:
            call("events", "AWSEvents.PutEvents", times=100, Entries=entries)
            count += 1_000
        yield {"events": count} | cost("page", "ListEvents") | cost("floor", "GetLetterKeeping")
        if len(call("inspect", "BusbarInspect.ListEvents")["events"]) != PAGE:
            raise SystemExit("the page is not full")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--busbar", required=True)
    parser.add_argument("--events", type=int, default=1_000_000)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        node = Node(options.busbar, pathlib.Path(folder), settings={"store": {"historyMegabytes": 1_024}})
        try:
            for result in measure(node, options.events):
                print(json.dumps(result) if options.json else "  ".join(f"{name} {value}" for name, value in result.items()), flush=True)
        finally:
            node.process.kill()
            node.process.wait()


if __name__ == "__main__":
    main()
