"""One account's hundreds of connections on a node with 1 GB, while another account keeps calling. The argument names the crowd."""

import by_hand  # noqa: F401

# isort: split
import contextlib
import json
import sys
import threading
import time
import urllib.request
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import harness
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from capped_node import CappedNode
from harness import A, B, check, equal, until
from mosquitto import Broker

REGIONS = ["us-east-1", "us-east-2", "us-west-1", "us-west-2", "eu-west-1"]
ROLE = f"arn:aws:iam::{A}:role/crowd"

broker = Broker(Path(harness.WORK, "broker"), tls=True).start()
node = CappedNode("west-1", mqtt={"brokers": [{"url": broker.url, "accounts": [A], "authorities": str(broker.authorities)}]}).start()


def call(target: str, region: str = harness.REGION, account: str = A, **fields: object) -> dict:
    headers = {"x-amz-target": target, "content-type": "application/x-amz-json-1.1"}
    request = AWSRequest("POST", f"http://127.0.0.1:{node.ports['api']}/", headers, json.dumps(fields).encode())
    key = Credentials(f"AKIATEST{account}", f"a-secret-of-forty-characters-{account}")
    SigV4Auth(key, "events" if target.startswith("AWS") else "sources", region).add_auth(request)
    with urllib.request.urlopen(urllib.request.Request(request.url, request.data, dict(request.headers))) as response:
        return json.load(response)


def add_destination(name: str, topic: str, copies: int = 1) -> None:
    call("BusbarSources.CreateDestination", Name=name, Url=broker.url, Topic=topic)
    call("AWSEvents.PutRule", Name=name, EventPattern='{"source": ["crowd"]}')
    arn = f"arn:aws:events:{harness.REGION}:{A}:mqtt-destination/{name}"
    targets = [{"Id": f"t{number}", "Arn": arn, "RoleArn": ROLE} for number in range(copies)]
    equal(call("AWSEvents.PutTargets", Rule=name, Targets=targets)["FailedEntryCount"], 0)


def put(*values: object) -> None:
    entries = [{"Source": "crowd", "DetailType": "t", "Detail": json.dumps({"v": value})} for value in values]
    equal(call("AWSEvents.PutEvents", Entries=entries)["FailedEntryCount"], 0)


def messages(outcome: str) -> float:
    return node.metrics().get(f'busbar_mqtt_messages_total{{outcome="{outcome}"}}', 0)


def shard_seconds() -> float:
    """The CPU time of the node's busiest thread."""
    times = []
    for thread in Path(f"/proc/{node.process.pid}/task").iterdir():
        try:
            times.append(int((thread / "schedstat").read_text().split()[0]))
        except (FileNotFoundError, ProcessLookupError):
            continue  # A short-lived thread has just ended.
    return max(times) / 1e9


def measure(begin: Callable[[], object], is_done: Callable[[], bool]) -> None:
    before = node.peak(node.process) >> 10
    waits = []
    done = threading.Event()

    def keep_calling() -> None:
        while not waits or not done.wait(0.02):
            start = shard_seconds()
            call("AWSEvents.ListRules", account=B)
            waits.append(shard_seconds() - start)

    caller = threading.Thread(target=keep_calling, daemon=True)
    caller.start()
    began = time.monotonic()
    begin()
    until("all has arrived", is_done, 600)
    check(caller.is_alive(), "a call of the other account has failed")
    done.set()
    caller.join()
    peak = node.peak(node.process) >> 10
    print(f"{before} MB grew to {peak} MB in {time.monotonic() - began:.0f} s; the other account waited for {max(waits):.3f} s of CPU time")
    check(peak - before < 200, before, peak)
    check(max(waits) < 2, max(waits))


def sources() -> None:
    for number in range(500):
        call("BusbarSources.CreateSource", REGIONS[number % 5], Name=f"s{number}", Kind="mqtt", Url=broker.url, Settings={"Topics": ["all"]})
    until("all have subscribed", lambda: len(broker.subscriptions("all")) == 500, 120)
    broker.kill()
    measure(broker.start, lambda: len(broker.subscriptions("all")) == 1_000)
    measure(lambda: broker.publish("all", '{"v":"' + "x" * 1_000_000 + '"}'), lambda: messages("accepted") == 500)
    equal(len(broker.subscriptions("all")), 1_000, "subscriptions, of which each new connection makes one")


def echoes() -> None:
    stem = "x" * 1_000
    for number in range(100):
        topics = [f"+/{stem}/{last}/#" for last in range(32)]
        call("BusbarSources.CreateSource", Name=f"s{number}", Kind="mqtt", Url=broker.url, Protocol="3.1.1", Settings={"Topics": topics})
    until("all have subscribed", lambda: node.metrics()['busbar_mqtt_sources{state="subscribed"}'] == 100, 120)
    add_destination("d", f"top/{stem}/{{$.detail.v}}")
    # The last 32 events come back to every source.
    batches = [range(first, first - 10, -1) for first in range(199, 0, -10)]
    measure(lambda: [put(*batch) for batch in batches], lambda: messages("echo") == 3_200)
    equal(messages("accepted"), 0)


def destinations() -> None:
    names = [f"d{number}" for number in range(100)]
    for name in names:
        add_destination(name, "out", copies=5)
    measure(
        lambda: put("x" * 1_000_000),
        lambda: all(call("BusbarSources.DescribeDestination", Name=name)["Published"] == 5 for name in reversed(names)),
    )


def enrichments() -> None:
    """The first response to each pipe lacks its last byte."""
    seen = set()
    repeated = set()
    padding = b" " * 5_000_000

    class Endpoint(BaseHTTPRequestHandler):
        def log_message(self, *_: object) -> None:
            pass

        def do_POST(self) -> None:
            pipe = self.rfile.read(int(self.headers["content-length"]))
            is_first = pipe not in seen
            (seen if is_first else repeated).add(pipe)
            self.send_response(200)
            self.send_header("content-length", str(len(padding) + 1 if is_first else 2))
            self.end_headers()
            with contextlib.suppress(ConnectionError):  # The node has no room, or has given up.
                self.wfile.write(padding if is_first else b"[]")
                self.rfile.read(1)

    ThreadingHTTPServer.request_queue_size = 200
    server = ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    key = {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "secret"}}
    connection = call("AWSEvents.CreateConnection", Name="c", AuthorizationType="API_KEY", AuthParameters=key)["ConnectionArn"]
    url = f"http://127.0.0.1:{server.server_port}/"
    endpoint = call("AWSEvents.CreateApiDestination", Name="e", ConnectionArn=connection, HttpMethod="POST", InvocationEndpoint=url)
    sqs, pipes = node.client("sqs", A), node.client("pipes", A)
    sqs.create_queue(QueueName="out")
    names = [f"p{number}" for number in range(100)]
    for name in names:
        sqs.create_queue(QueueName=name, Attributes={"VisibilityTimeout": "8"})
        pipes.create_pipe(
            Name=name, RoleArn=ROLE, Source=harness.queue_arn(A, name), Target=harness.queue_arn(A, "out"),
            SourceParameters={"SqsQueueParameters": {"BatchSize": 1}},
            Enrichment=endpoint["ApiDestinationArn"], EnrichmentParameters={"InputTemplate": json.dumps({"pipe": name})},
        )
    measure(lambda: [sqs.send_message(QueueUrl=name, MessageBody="m") for name in names], lambda: len(repeated) == 100)


{crowd.__name__: crowd for crowd in (sources, echoes, destinations, enrichments)}[sys.argv[1]]()
