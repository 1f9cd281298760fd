"""Two tenants of one node: a fills its storage and floods the node with calls, and b never gets an error."""

import os
import sys
import threading

import boto3

import harness
from harness import A, B, check, entry, fails, part, queue_arn

keys = {"a": "AKIATESTACCOUNTA", "b": "AKIATESTACCOUNTB"}


def client(service, name):
    """A client that does not retry."""
    return boto3.client(
        service, endpoint_url=harness.ENDPOINT, region_name=harness.REGION, aws_access_key_id=keys[name],
        aws_secret_access_key=f"an-account-{name}-secret-of-forty-characters!", config=harness._once,
    )


def refusal(text):
    return f"Account {A} has reached its quota: {text}."


class Neighbour(threading.Thread):
    """Account b puts events and receives them, and notes what fails."""

    def __init__(self):
        super().__init__(daemon=True)
        self.events, self.sqs = client("events", "b"), client("sqs", "b")
        self.url = harness.make_queue(self.sqs, B, "orders")
        self.events.put_rule(Name="all", EventPattern='{"source":["shop"]}')
        self.events.put_targets(Rule="all", Targets=[{"Id": "q", "Arn": queue_arn(B, "orders")}])
        self.rounds, self.failure, self.ends = 0, None, threading.Event()

    def run(self):
        try:
            while not self.ends.is_set():
                harness.put(self.events, entry(self.rounds))
                harness.receive(self.sqs, self.url)
                self.rounds += 1
        except Exception as failure:
            self.failure = failure


part("a fills its storage")
sqs, events = client("sqs", "a"), client("events", "a")
url = harness.make_queue(sqs, A, "full", policy=False)
events.put_rule(Name="all", EventPattern='{"source":["shop"]}')
events.put_targets(Rule="all", Targets=[{"Id": "q", "Arn": queue_arn(A, "full")}])
neighbour = Neighbour()
neighbour.start()
message = "x" * 500_000
for _ in range(4):
    sqs.send_message(QueueUrl=url, MessageBody=message)
failure = fails("RequestThrottled", refusal("storedMegabytes is 2"), sqs.send_message, QueueUrl=url, MessageBody=message)
check(harness.WORK not in str(failure), failure)
large = entry(1, filling="x" * 200_000)
fails("ThrottlingException", refusal("storedMegabytes is 2"), events.put_events, Entries=[large])
fails("OverLimit", refusal("queues is 1"), sqs.create_queue, QueueName="more")

part("a floods the node")
refused = []


def flood():
    own = client("sqs", "a")
    for _ in range(200):
        try:
            own.list_queues()
        except harness.ClientError as error:
            refused.append(error.response["Error"])


threads = [threading.Thread(target=flood) for _ in range(4)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
check(refused, "800 calls were not too many")
for error in refused:
    harness.equal((error["Code"], error["Message"]), ("RequestThrottled", refusal("callsPerSecond is 20")))

part("the quotas are raised")
print("raise", flush=True)
sys.stdin.readline()
sqs.send_message(QueueUrl=url, MessageBody=message)
harness.put(events, large)
sqs.create_queue(QueueName="more")

part("b has noticed nothing")
neighbour.ends.set()
neighbour.join()
check(neighbour.failure is None and neighbour.rounds > 0, neighbour.rounds, neighbour.failure)
metrics = harness.metrics(os.environ["BUSBAR_ADMIN"])
check(metrics[f'busbar_quota_refusals_total{{account="{A}",quota="storedMegabytes"}}'] == 2, "refusals are counted")
check(not any("refusals" in series and B in series for series in metrics), "b was refused something")
labels = f'{{account="{A}",region="{harness.REGION}",queue="full"}}'
harness.until("the event arrives", lambda: harness.metrics(os.environ["BUSBAR_ADMIN"])[f"busbar_queue_messages{labels}"] == 6)
check(metrics[f"busbar_queue_bytes{labels}"] > 2_500_000, "the messages have bytes")
print(f"{neighbour.rounds} events of b, {len(refused)} refused calls of a", flush=True)
