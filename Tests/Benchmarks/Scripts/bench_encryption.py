"""Events per second from PutEvents through a queue to a consumer that deletes them, encrypted beside unencrypted.

Each connection puts, receives and deletes batches of ten. The order of the cases alternates, and results are medians of the rounds.
If the client's CPU share is near 1, the client limits the rate: compare the node's CPU time per event instead.
"""

import argparse
import hashlib
import hmac
import json
import pathlib
import random
import re
import secrets
import selectors
import socket
import statistics
import tempfile
import time
from collections.abc import Generator

import boto3
from bench_sessions import ACCOUNT, REGION, ROOT, Node, policy

RECEIPT: re.Pattern[bytes] = re.compile(rb'"ReceiptHandle":"([^"]+)"')
LENGTH: re.Pattern[bytes] = re.compile(rb"content-length: (\d+)", re.IGNORECASE)


class Operation:
    """Builds signed requests. botocore would take more CPU time than the node."""

    def __init__(self, node: Node, service: str, target: str) -> None:
        self.date: str = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        self.scope: str = f"{self.date[:8]}/{REGION}/{service}/aws4_request"
        self.key: bytes = f"AWS4{ROOT.secret_key}".encode()
        for part in self.scope.split("/"):
            self.key = hmac.digest(self.key, part.encode(), "sha256")
        version = "1.0" if service == "sqs" else "1.1"
        self.headers: str = f"content-type:application/x-amz-json-{version}\nhost:{node.address}\nx-amz-date:{self.date}\nx-amz-target:{target}\n"

    def request(self, body: bytes) -> bytes:
        names = "content-type;host;x-amz-date;x-amz-target"
        digest = hashlib.sha256(f"POST\n/\n\n{self.headers}\n{names}\n{hashlib.sha256(body).hexdigest()}".encode()).hexdigest()
        signature = hmac.digest(self.key, f"AWS4-HMAC-SHA256\n{self.date}\n{self.scope}\n{digest}".encode(), "sha256").hex()
        authorization = f"AWS4-HMAC-SHA256 Credential={ROOT.access_key}/{self.scope}, SignedHeaders={names}, Signature={signature}"
        head = f"POST / HTTP/1.1\n{self.headers}authorization:{authorization}\ncontent-length:{len(body)}\n\n"
        return head.replace("\n", "\r\n").encode() + body


def prepare(node: Node) -> str:
    session = boto3.Session(ROOT.access_key, ROOT.secret_key, region_name=REGION)
    sqs, events = (session.client(name, endpoint_url=node.url) for name in ("sqs", "events"))
    rights = policy(Principal={"Service": "events.amazonaws.com"}, Action="sqs:SendMessage", Resource="*")
    url: str = sqs.create_queue(QueueName="q", Attributes={"Policy": rights})["QueueUrl"]
    events.put_rule(Name="all", EventPattern='{"source": ["bench"]}')
    events.put_targets(Rule="all", Targets=[{"Id": "q", "Arn": f"arn:aws:sqs:{REGION}:{ACCOUNT}:q"}])
    return url


def conversation(node: Node, url: str, size: int, seed: int, end: float) -> Generator[bytes, bytes, int]:
    """Yields requests and takes their responses. Consumes as many events as it puts, and returns their number."""
    generator = random.Random(seed)
    entries = [{"Source": "bench", "DetailType": "t", "Detail": json.dumps({"n": generator.randbytes(size // 2).hex()})} for _ in range(10)]
    put = Operation(node, "events", "AWSEvents.PutEvents").request(json.dumps({"Entries": entries}).encode())
    receive, delete = (Operation(node, "sqs", f"AmazonSQS.{name}") for name in ("ReceiveMessage", "DeleteMessageBatch"))
    receives = [receive.request(json.dumps({"QueueUrl": url, "MaxNumberOfMessages": n, "WaitTimeSeconds": 10}).encode()) for n in range(11)]
    count = 0
    while time.monotonic() < end:
        if b'"FailedEntryCount":0' not in (response := (yield put)):
            raise SystemExit(response.decode())
        goal = count + 10
        while count < goal:
            if not (receipts := RECEIPT.findall((yield receives[goal - count]))):
                raise SystemExit("accepted events did not arrive")
            batch = b",".join(b'{"Id":"%d","ReceiptHandle":"%s"}' % pair for pair in enumerate(receipts))
            if b'"Code"' in (response := (yield delete.request(b'{"QueueUrl":"%s","Entries":[%s]}' % (url.encode(), batch)))):
                raise SystemExit(response.decode())
            count += len(receipts)
    return count


def read_response(connection: socket.socket) -> bytes:
    data = b""
    while chunk := connection.recv(1 << 16):
        data += chunk
        start = data.find(b"\r\n\r\n") + 4
        if (length := LENGTH.search(data, 0, start)) and len(data) >= start + int(length[1]):
            if data.startswith(b"HTTP/1.1 200"):
                return data
            break
    raise SystemExit(f"unexpected response: {data!r}")


def load(node: Node, url: str, seconds: float, options: argparse.Namespace) -> dict[str, float]:
    host, _, port = node.address.rpartition(":")
    count, start, own, cpu = 0, time.monotonic(), time.process_time(), node.microseconds()
    with selectors.DefaultSelector() as selector:
        for seed in range(options.connections):
            connection = socket.create_connection((host, int(port)))
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            steps = conversation(node, url, options.bytes, seed, time.monotonic() + seconds)
            selector.register(connection, selectors.EVENT_READ, (connection, steps))
            connection.sendall(next(steps))
        while selector.get_map():
            for key, _ in selector.select():
                connection, steps = key.data
                try:
                    connection.sendall(steps.send(read_response(connection)))
                except StopIteration as finished:
                    count += finished.value
                    selector.unregister(connection)
                    connection.close()
    elapsed = time.monotonic() - start
    return {
        "events_per_second": count / elapsed,
        "node_cpu_us_per_event": (node.microseconds() - cpu) / count,
        "client_cpu_share": (time.process_time() - own) / elapsed,
    }


def measure(is_encrypted: bool, options: argparse.Namespace) -> dict[str, float]:
    with tempfile.TemporaryDirectory(dir=options.directory) as name:
        folder = pathlib.Path(name)
        key = folder / "root.key"
        key.write_text(secrets.token_hex(32))
        key.chmod(0o600)
        # The store has its defaults, which include the history.
        settings: dict[str, object] = {"store": {}}
        if is_encrypted:
            settings["encryption"] = {"rootKey": {"file": str(key)}}
        node = Node(options.busbar, folder, settings=settings)
        try:
            url = prepare(node)
            load(node, url, 0.5, options)
            if any(b'"source":"bench"' in path.read_bytes() for path in folder.glob("data/journal/*.segment")) == is_encrypted:
                raise SystemExit("the journal does not match the encryption setting")
            return load(node, url, options.seconds, options)
        finally:
            node.process.kill()
            node.process.wait()


def main() -> None:
    parser = argparse.ArgumentParser(prog="deploy/bench encryption", description=__doc__)
    parser.add_argument("--busbar", required=True)
    parser.add_argument("--directory", help="where the stores are created")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=5)
    parser.add_argument("--connections", type=int, default=32)
    parser.add_argument("--bytes", type=int, default=1_000, help="the size of an event's detail")
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    runs: dict[str, list[dict[str, float]]] = {"unencrypted": [], "encrypted": []}
    for number in range(options.rounds):
        for case in sorted(runs, reverse=number % 2 == 0):
            runs[case].append(measure(case == "encrypted", options))
    runs["ratio"] = [{name: on[name] / off[name] for name in on} for off, on in zip(*runs.values(), strict=True)]
    for case, rounds in runs.items():
        result = {"case": case, **{name: round(statistics.median(one[name] for one in rounds), 2) for name in rounds[0]}}
        print(json.dumps(result) if options.json else "  ".join(f"{name} {value}" for name, value in result.items()))


if __name__ == "__main__":
    main()
