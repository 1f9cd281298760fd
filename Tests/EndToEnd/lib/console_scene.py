"""What the console's tests and its benchmark share: a node with the console, and a tenant's calls."""

import json
import re
import threading
import urllib.error
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import boto3
import cluster
import harness
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

ROOT = Path(__file__).resolve().parents[3]
GUIDE = (ROOT / "docs/reference/console.md").read_text()
TOKEN = "console-test-" + "7" * 32
SERVICES = {"inspect": "BusbarInspect", "events": "AWSEvents", "sqs": "AmazonSQS", "sources": "BusbarSources", "eventbridgev2": "AWSEventsV2"}


def configure(node):
    """Turns on the console as the manual says, and admin authentication."""
    section, key, value = re.search(r"```yaml\s+(\w+):\s+(\w+): (\d+)", GUIDE).groups()
    token, sealing = Path(node.directory, "admin.token"), Path(node.directory, "sealing.key")
    for file, text in ((token, TOKEN), (sealing, "ab" * 32)):
        file.write_text(text)
        file.chmod(0o600)
    node.has_admin_token = False
    node.extra[section] = {key: int(value)}
    node.extra["endpoints"] = {**node.extra.get("endpoints", {}), "sealingKeyFile": str(sealing)}
    node.extra["admin"] = {**node.configuration["admin"], "users": [{"name": "olga", "role": "operator", "tokenFile": str(token)}]}
    return node


def start_node(**extra):
    node = configure(cluster.Node("main", "main-1", [harness.A, harness.B], extra=extra))
    cluster.issue([node])
    return node.start()


def fetch(url, body=None, headers=None, method=None):
    """The status, the headers and the text of a response."""
    try:
        with urllib.request.urlopen(urllib.request.Request(url, body, headers or {}, method=method), timeout=60) as response:
            return response.status, response.headers, response.read().decode()
    except urllib.error.HTTPError as failure:
        return failure.code, failure.headers, failure.read().decode()


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


class Webhook:
    """Responds to each path with its status, by default 200, and keeps the events that it has accepted."""

    def __init__(self):
        self.statuses, self.accepted = {}, []
        self.refuses = lambda _: False
        webhook = self

        class Receiver(BaseHTTPRequestHandler):
            def do_POST(self):
                event, status = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), webhook.statuses.get(self.path, 200)
                if webhook.refuses(event):
                    status = 500
                if status == 200:
                    webhook.accepted.append((self.path, event))
                self.send_response(status)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):
                pass

        server = ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{server.server_port}"

    def events(self, path):
        return [event for place, event in list(self.accepted) if place == path]


class Tenant:
    def __init__(self, node, account, key=None):
        self.node, self.account = node, account
        self.origin = f"http://{getattr(node, 'host', '127.0.0.1')}:{node.ports['api']}"
        self.key = key or (f"AKIATEST{account}", f"a-secret-of-forty-characters-{account}")

    def __call__(self, operation, error=None, **fields):
        """Calls `service:Operation`, or an operation of `inspect`. With `error`, it must fail with this text."""
        service, _, name = operation.rpartition(":")
        service, body = service or "inspect", json.dumps(fields).encode()
        version = "1.0" if service == "sqs" else "1.1"
        headers = {"Content-Type": f"application/x-amz-json-{version}", "X-Amz-Target": f"{SERVICES[service]}.{name}"}
        request = AWSRequest("POST", f"{self.origin}/", headers, body)
        SigV4Auth(Credentials(*self.key), "events" if service == "eventbridgev2" else service, harness.REGION).add_auth(request)
        status, _, text = fetch(request.url, body, dict(request.headers))
        harness.check(status != 200 and error in text if error else status == 200, operation, status, text)
        return json.loads(text or "{}")

    def client(self, service):
        return boto3.client(
            service, harness.REGION, endpoint_url=self.origin, aws_access_key_id=self.key[0], aws_secret_access_key=self.key[1]
        )

    def user(self, name, document):
        iam = self.client("iam")
        iam.create_user(UserName=name)
        iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=document)
        key = iam.create_access_key(UserName=name)["AccessKey"]
        return Tenant(self.node, self.account, (key["AccessKeyId"], key["SecretAccessKey"]))

    def reader(self):
        """A user with the read-only policy of the manual."""
        return self.user("reader", re.search(r"```json(.*?)```", GUIDE, re.DOTALL)[1])

    def queue(self, name, **attributes):
        self("sqs:CreateQueue", QueueName=name, Attributes=attributes)
        return harness.queue_arn(self.account, name)

    def rule(self, name, pattern, *arns, bus="default", dead=None, description="", **target):
        self("events:PutRule", Name=name, EventBusName=bus, EventPattern=json.dumps(pattern), Description=description)
        if dead:
            target["DeadLetterConfig"] = {"Arn": dead}
        targets = [{"Id": str(number), "Arn": arn, **target} for number, arn in enumerate(arns, 1)]
        harness.equal(self("events:PutTargets", Rule=name, EventBusName=bus, Targets=targets)["FailedEntryCount"], 0)

    def put(self, source, kind="order", bus="default", copies=1, **detail):
        entry = {"Source": source, "DetailType": kind, "EventBusName": bus, "Detail": json.dumps(detail)}
        return self("events:PutEvents", Entries=[entry] * copies)["Entries"][0]["EventId"]

    def depth(self, queue):
        return self("ListQueueSizes", prefix=queue, limit=1)["queues"][0]["messages"]

    def await_depth(self, queue, count, seconds=20):
        harness.until(f"{count} in {queue}", lambda: self.depth(queue) == count, seconds)

    def schedule(self, name, expression, arn, **fields):
        self.client("scheduler").create_schedule(
            Name=name, ScheduleExpression=expression, FlexibleTimeWindow={"Mode": "OFF"},
            Target={"Arn": arn, "RoleArn": f"arn:aws:iam::{self.account}:role/scheduler"}, **fields,
        )

    def sign_in(self, browser):
        browser.sign_in(self.origin, **dict(zip(("keyId", "secret", "token"), self.key)))
