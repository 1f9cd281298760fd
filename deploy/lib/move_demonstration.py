"""Runs a command while a producer and a consumer use one address, and checks that they notice nothing.

    move_demonstration.py TENANT_FILE ENDPOINT COMMAND...

TENANT_FILE has the output of `busbar tenant add --json`. The clients are plain boto3, with its default retries.
"""

import json
import pathlib
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import boto3

BATCH = 5
EVENTS_AROUND = 100
PATIENCE_SECONDS = 90


class Traffic:
    """Numbered events that a rule sends to a queue. A failed call or entry ends the run with an exception."""

    def __init__(self, events: Any, sqs: Any) -> None:
        self.events, self.sqs = events, sqs
        self.sent = 0
        self.received: list[int] = []
        self.longest_put = 0.0
        self._source = f"shop-{uuid.uuid4()}"
        self._stop_producer, self._stop_consumer = threading.Event(), threading.Event()
        self._url = sqs.create_queue(QueueName="orders", Attributes={"VisibilityTimeout": "10"})["QueueUrl"]
        arn = sqs.get_queue_attributes(QueueUrl=self._url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
        events.put_rule(Name="orders", EventPattern=json.dumps({"source": [self._source]}))
        events.put_targets(Rule="orders", Targets=[{"Id": "queue", "Arn": arn}])

    def during(self, action: Callable[[], object]) -> None:
        """Sends and receives before, during and after an action, until every event has arrived."""
        with ThreadPoolExecutor() as pool:
            tasks = [pool.submit(self._produce), pool.submit(self._consume)]

            def wait_until(condition: Callable[[], bool]) -> None:
                deadline = time.monotonic() + PATIENCE_SECONDS
                while not condition():
                    for task in tasks:
                        if task.done():
                            task.result()
                    if time.monotonic() > deadline:
                        raise TimeoutError(f"{len(set(self.received))} of {self.sent} events have arrived")
                    threading.Event().wait(0.05)

            try:
                wait_until(lambda: len(self.received) >= EVENTS_AROUND)
                action()
                goal = self.sent + EVENTS_AROUND
                wait_until(lambda: self.sent >= goal)
                self._stop_producer.set()
                tasks[0].result()
                wait_until(lambda: set(self.received) == set(range(self.sent)))
            finally:
                self._stop_producer.set()
                self._stop_consumer.set()
            tasks[1].result()

    def _produce(self) -> None:
        while not self._stop_producer.wait(0.01):
            details = [json.dumps({"number": self.sent + n}) for n in range(BATCH)]
            entries = [{"Source": self._source, "DetailType": "order", "Detail": detail} for detail in details]
            began = time.monotonic()
            response = self.events.put_events(Entries=entries)
            if response["FailedEntryCount"]:
                raise RuntimeError(response["Entries"])
            self.longest_put = max(self.longest_put, time.monotonic() - began)
            self.sent += BATCH

    def _consume(self) -> None:
        while not self._stop_consumer.is_set():
            response = self.sqs.receive_message(QueueUrl=self._url, MaxNumberOfMessages=10, WaitTimeSeconds=1)
            if not (messages := response.get("Messages")):
                continue
            handles = [{"Id": str(n), "ReceiptHandle": m["ReceiptHandle"]} for n, m in enumerate(messages)]
            if failed := self.sqs.delete_message_batch(QueueUrl=self._url, Entries=handles).get("Failed"):
                raise RuntimeError(failed)
            events = [json.loads(message["Body"]) for message in messages]
            self.received += [event["detail"]["number"] for event in events if event["source"] == self._source]


def main() -> None:
    tenant = json.loads(pathlib.Path(sys.argv[1]).read_text())
    session = boto3.Session(tenant["accessKeyId"], tenant["secretAccessKey"], region_name=tenant["region"])
    traffic = Traffic(*(session.client(name, endpoint_url=sys.argv[2]) for name in ("events", "sqs")))
    traffic.during(lambda: subprocess.run(sys.argv[3:], check=True))
    print(f"\n{traffic.sent} events were sent and all arrived, {len(traffic.received) - traffic.sent} of them twice.")
    print(f"No call failed. The slowest PutEvents took {traffic.longest_put:.1f} s.")


if __name__ == "__main__":
    main()
