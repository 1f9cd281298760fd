"""A node has as many I/O threads as it is told, and serves concurrent clients alike with and without them."""

import hashlib
import json
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Node, route
from harness import (
    A,
    B,
    entry,
    equal,
    make_queue,
    part,
    put,
    queue_arn,
    rule_arn,
    until,
)


def threads(node):
    names = []
    for task in Path(f"/proc/{node.process.pid}/task").iterdir():
        try:
            names.append((task / "comm").read_text().strip())
        except (FileNotFoundError, ProcessLookupError):
            continue  # A thread of the start has ended meanwhile.
    return sorted(name for name in names if name.startswith("busbar-io-"))


def round_trips(events, sqs, account, name):
    """Returns the URL of the emptied queue."""
    url = make_queue(sqs, account, name, rule_arn(account, name))
    route(events, account, "default", name, queue_arn(account, name), json.dumps({"source": [name]}))
    for size in (1, 3_000, 100):
        entries = [entry(number, source=name, text='é"' * size) for number in range(10)]
        put(events, *entries)
        details = []
        while len(details) < len(entries):
            for message in sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=20)["Messages"]:
                equal(message["MD5OfBody"], hashlib.md5(message["Body"].encode()).hexdigest())
                details.append(json.dumps(json.loads(message["Body"])["detail"]))
                sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
        equal(sorted(details), sorted(json.dumps(json.loads(sent["Detail"])) for sent in entries))
    return url


def serve(settings, count):
    part(f"{settings} gives {count} threads")
    node = Node("west", "west-1", [A, B], extra=settings).start()
    equal(threads(node), [f"busbar-io-{number}" for number in range(count)])
    clients = [
        (node.client("events", account), node.client("sqs", account), account, f"q{count}-{number}")
        for number, account in enumerate([A, B, A])
    ]
    with ThreadPoolExecutor(len(clients)) as pool:
        urls = list(pool.map(lambda client: round_trips(*client), clients))
        poll = pool.submit(clients[0][1].receive_message, QueueUrl=urls[0], WaitTimeSeconds=20)
        until("the long poll waits", lambda: node.metrics().get(f'busbar_account_calls_under_way{{account="{A}"}}'))
        node.stop()
        equal(poll.result().get("Messages"), None, "the response to a long poll at a stop")


serve({"ioThreads": 0}, 0)
# All other end-to-end tests get their threads from this variable.
serve({}, int(os.environ["BUSBAR_IO_THREADS"]))
