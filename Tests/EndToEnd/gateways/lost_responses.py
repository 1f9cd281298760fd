"""Unmodified clients call a node, directly and through a gateway, behind a proxy that drops every other response."""

import http.client
import http.server
import json
import os
import subprocess
import sys
import threading
from typing import Any

import gateway_scene as scene  # First, because it prepares what the others read.

# isort: split
import boto3
import cluster
import harness
from botocore.config import Config
from harness import A, entry, equal, part, queue_arn, until


class Proxy(http.server.BaseHTTPRequestHandler):
    """Passes every request on, and closes the connection instead of the first, third, fifth ... response."""

    port = 0
    requests = 0

    def do_POST(self) -> None:
        upstream = http.client.HTTPConnection("127.0.0.1", Proxy.port, timeout=30)
        upstream.request("POST", self.path, self.rfile.read(int(self.headers["Content-Length"])), dict(self.headers))
        response = upstream.getresponse()
        body = response.read()
        upstream.close()
        Proxy.requests += 1
        if Proxy.requests % 2:
            return
        self.send_response_only(response.status)
        for name, value in response.getheaders():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


def sdk(service: str, mode: str) -> Any:
    return boto3.client(
        service, endpoint_url=url, region_name=harness.REGION, aws_access_key_id=key[0], aws_secret_access_key=key[1],
        config=Config(retries={"mode": mode}),
    )


def command(*words: str) -> Any:
    variables = {**os.environ, "AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1], "AWS_PAGER": ""}
    options = ["--endpoint-url", url, "--region", harness.REGION, "--output", "json"]
    return json.loads(subprocess.check_output([sys.executable, "-m", "awscli", *options, *words], env=variables, timeout=60))


def expect(ids: list[str]) -> None:
    """The queue has exactly the events and messages with these ids."""
    until("every delivery is complete", lambda: east.metrics()["busbar_deliveries_active"] == 0)
    found = []
    while messages := sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=10, VisibilityTimeout=600).get("Messages"):
        found += [m["MessageId"] if m["Body"] == "m" else json.loads(m["Body"])["id"] for m in messages]
    equal(sorted(found), sorted(ids))


scene.issue(f"east/east={A}")
door = scene.start_gateway()
east = cluster.Node("east", "east", [A], gossip={"seeds": [door.peer_address]}).start()
key = scene.legacy_key(A)
sqs = scene.client(east, "sqs", key)
queue = harness.make_queue(sqs, A, "q")
cluster.route(scene.client(east, "events", key), A, "default", "r", queue_arn(A, "q"))
scene.await_route(door, key)
proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
threading.Thread(target=proxy.serve_forever, daemon=True).start()
url = f"http://127.0.0.1:{proxy.server_port}"

for node, mode in [(east, "legacy"), (door, "standard")]:
    part(f"boto3 in {mode} mode at {node.name}")
    Proxy.port = node.ports["api"]
    events, queues = sdk("events", mode), sdk("sqs", mode)
    sent = harness.put(events, entry(1), entry(2)) + harness.put(events, entry(1), entry(2))
    sent.append(queues.send_message(QueueUrl=queue, MessageBody="m")["MessageId"])
    batch = queues.send_message_batch(QueueUrl=queue, Entries=[{"Id": i, "MessageBody": "m"} for i in "ab"])
    expect(sent + [message["MessageId"] for message in batch["Successful"]])

part("the aws command")
expect([command("events", "put-events", "--entries", json.dumps([entry(3)]))["Entries"][0]["EventId"]])
equal((Proxy.requests, east.metrics()["busbar_calls_repeated_total"]), (18, 9))

part("CloudEvents with an Idempotency-Key, through the gateway")


def post(kind: str) -> str:
    headers = ["Idempotency-Key: k", "Content-Type: application/json", "ce-specversion: 1.0", "ce-id: 1", "ce-source: shop"]
    options = [word for header in [*headers, f"ce-type: {kind}"] for word in ("-H", header)]
    signing = ["--aws-sigv4", f"aws:amz:{harness.REGION}:events", "--user", ":".join(key)]
    target = scene.url(door) + "/cloudevents/default"
    return subprocess.check_output(["curl", "-sS", *signing, *options, "-d", "{}", target], text=True, timeout=60)


first = post("order")
equal(post("order"), first)
harness.check("Idempotency-Key was used for another request" in post("refund"))
expect([json.loads(first)["Entries"][0]["EventId"]])
