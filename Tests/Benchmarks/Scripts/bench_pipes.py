"""A pipe from queue to queue beside a client that receives, sends and deletes, and the cost of idle pipes. Run by deploy/bench."""

import argparse
import http.client
import json
import pathlib
import statistics
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from typing import Any

from bench_sessions import ACCOUNT, REGION, ROOT, Node
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

CONNECTIONS, PROCESSES, BODY, PIPES_PER_ACCOUNT = 16, 2, json.dumps({"text": "m" * 500}), 1_000


class Client:
    """One connection, without the overhead of an SDK's models."""

    def __init__(self, address: str, account: str = ACCOUNT, key: Credentials = ROOT) -> None:
        self.address, self.account, self.key = address, account, key
        self.connection = http.client.HTTPConnection(address)

    def post(self, service: str, path: str, headers: dict[str, str], fields: object) -> Any:
        body = json.dumps(fields).encode()
        request = AWSRequest("POST", f"http://{self.address}{path}", headers, body)
        SigV4Auth(self.key, service, REGION).add_auth(request)
        self.connection.request("POST", path, body, dict(request.headers))
        response = self.connection.getresponse()
        output = json.loads(response.read() or "{}")
        if response.status != 200 or output.get("Failed"):
            raise RuntimeError(output)
        return output

    def sqs(self, operation: str, **fields: object) -> Any:
        return self.post("sqs", "/", {"content-type": "application/x-amz-json-1.0", "x-amz-target": f"AmazonSQS.{operation}"}, fields)

    def batch(self, operation: str, queue: str, field: str, values: list[str]) -> None:
        self.sqs(operation, QueueUrl=queue, Entries=[{"Id": str(index), field: value} for index, value in enumerate(values)])

    def size(self, queue: str) -> int:
        names = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
        return sum(map(int, self.sqs("GetQueueAttributes", QueueUrl=queue, AttributeNames=names)["Attributes"].values()))

    def pipe(self, source: str, target: str) -> None:
        queues = f"arn:aws:sqs:{REGION}:{self.account}:"
        fields = {"Source": queues + source, "Target": queues + target, "RoleArn": f"arn:aws:iam::{self.account}:role/pipe"}
        self.post("pipes", f"/v1/pipes/{source}", {"content-type": "application/json"}, {**fields, "TargetParameters": {"InputTemplate": "<$.body>"}})

    def await_empty(self, queue: str) -> None:
        deadline = time.monotonic() + 120
        while self.size(queue):
            if time.monotonic() > deadline:
                raise RuntimeError(f"messages stay in {queue}")
            time.sleep(0.01)


def relay(address: str, source: str, target: str) -> None:
    """One process of the outside client."""
    def run(_: int) -> None:
        client = Client(address)
        while messages := client.sqs("ReceiveMessage", QueueUrl=source, MaxNumberOfMessages=10).get("Messages"):
            client.batch("SendMessageBatch", target, "MessageBody", [message["Body"] for message in messages])
            client.batch("DeleteMessageBatch", source, "ReceiptHandle", [message["ReceiptHandle"] for message in messages])

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(run, range(CONNECTIONS // PROCESSES)))


def move(node: Node, mover: str, number: int, messages: int) -> tuple[float, float]:
    """Messages a second, and the node's microseconds for each. The latter do not depend on the speed of the client."""
    client, source, target = Client(node.address), f"{mover}-{number}", f"{mover}-{number}-out"
    for name in (source, target):
        client.sqs("CreateQueue", QueueName=name)
    for _ in range(messages // 10):
        client.batch("SendMessageBatch", source, "MessageBody", [BODY] * 10)
    count, start, used = client.size(source), time.monotonic(), node.microseconds()
    if mover == "pipe":
        client.pipe(source, target)
    else:
        with ProcessPoolExecutor(PROCESSES) as pool:
            for future in [pool.submit(relay, node.address, source, target) for _ in range(PROCESSES)]:
                future.result()
    client.await_empty(source)
    result = count / (time.monotonic() - start), (node.microseconds() - used) / count
    if client.size(target) != count:
        raise RuntimeError(f"{client.size(target)} of {count} messages have arrived")
    return result


def rates(node: Node, messages: int, rounds: int) -> list[dict[str, object]]:
    runs = [{mover: move(node, mover, number, messages) for mover in ("client", "pipe")} for number in range(rounds)]
    return [{
        "mover": mover, "messagesPerSecond": round(statistics.median(run[mover][0] for run in runs)),
        "nodeMicroseconds": round(statistics.median(run[mover][1] for run in runs), 1),
    } for mover in runs[0]]


def idle(node: Node, keys: dict[str, Credentials], seconds: int) -> list[dict[str, object]]:
    """The node with a queue for each pipe, before and after the pipes exist."""
    names = [f"q{number}" for number in range(PIPES_PER_ACCOUNT)]

    def create_queues(client: Client) -> None:
        for name in ["out", *names]:
            client.sqs("CreateQueue", QueueName=name)

    def create_pipes(client: Client) -> None:
        for name in names:
            client.pipe(name, "out")
        client.sqs("SendMessage", QueueUrl=names[-1], MessageBody=BODY)
        client.await_empty(names[-1])

    rows: list[dict[str, object]] = []
    for pipes, create in ((0, create_queues), (len(keys) * len(names), create_pipes)):
        with ThreadPoolExecutor(CONNECTIONS) as pool:
            list(pool.map(create, [Client(node.address, account, key) for account, key in keys.items()]))
        time.sleep(3)
        used = node.microseconds()
        time.sleep(seconds)
        percent = round((node.microseconds() - used) / seconds / 1e4, 2)
        rows.append({"idlePipes": pipes, "percentOfCore": percent, "memoryMegabytes": round(node.count("status", "RssAnon") / 1024, 1)})
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--busbar", required=True)
    parser.add_argument("--directory", help="where the stores are; use a real disk")
    parser.add_argument("--messages", type=int, default=20_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--accounts", type=int, default=10, help=f"each has {PIPES_PER_ACCOUNT} idle pipes")
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    keys = {f"9{number:011}": Credentials(f"AKIABENCH{number:011}", ROOT.secret_key) for number in range(options.accounts)}
    for part in ("rates", "idle"):
        with tempfile.TemporaryDirectory(dir=options.directory) as folder:
            node = Node(options.busbar, pathlib.Path(folder), keys)
            try:
                rows = rates(node, options.messages, options.rounds) if part == "rates" else idle(node, keys, options.seconds)
            finally:
                node.process.kill()
                node.process.wait()
        for row in rows:
            print(json.dumps(row) if options.json else "  ".join(f"{name} {value}" for name, value in row.items()), flush=True)


if __name__ == "__main__":
    main()
