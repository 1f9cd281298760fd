"""A tenant with webhook sources, and their senders."""

import gzip
import hmac
import http.client
import json
import os
import subprocess
import sys
from pathlib import Path
from urllib.parse import urlsplit

import cluster
import harness
from harness import A, check, equal


def use_libraries(python):
    """Makes the packages of another virtual environment importable."""
    sys.path.append(subprocess.check_output([python, "-c", "import site; print(site.getsitepackages()[0])"], text=True).strip())


def start_node(**extra):
    node = cluster.Node("west", "west-1", [A], extra=extra)
    key = Path(node.directory, "sealing.key")
    key.write_text("ab" * 32)
    node.extra["endpoints"] = {"sealingKeyFile": str(key), "allowedNetworks": ["127.0.0.1"]}
    node.start()
    return node, Tenant(f"http://127.0.0.1:{node.ports['api']}")


class Tenant:
    def __init__(self, url, account=A, key=(f"AKIATEST{A}", f"a-secret-of-forty-characters-{A}")):
        self.url, self.account, self.key = url, account, key
        self.session = harness.patient_session(*key, region_name=harness.REGION)
        self.events, self.sqs = (self.session.client(name, endpoint_url=url) for name in ("events", "sqs"))

    def source(self, *arguments, fails=None, given=None):
        """Runs `busbar source`, and returns its output. `fails` is a part of the expected error."""
        variables = {"AWS_ACCESS_KEY_ID": self.key[0], "AWS_SECRET_ACCESS_KEY": self.key[1]}
        result = subprocess.run(
            [cluster.BUSBAR, "source", *arguments, "--endpoint", self.url, "--region", harness.REGION],
            env=os.environ | variables, input=given, capture_output=True, text=True, timeout=60, check=False,
        )
        check(result.returncode != 0 and fails in result.stderr if fails else result.returncode == 0, result)
        return result.stdout

    def create(self, *arguments, given=None):
        return json.loads(self.source("create", *arguments, "--json", given=given))

    def inbox(self, name, pattern, bus="default"):
        url = harness.make_queue(self.sqs, self.account, name)
        cluster.route(self.events, self.account, bus, name, harness.queue_arn(self.account, name), json.dumps(pattern))
        return url

    def receive(self, queue):
        return json.loads(harness.receive(self.sqs, queue)["Body"])


def post(url, body, headers=None, status=200, method="POST"):
    """Returns the JSON of the response, or None without a body. It must have this status unless that is None."""
    parts = urlsplit(url)
    connection = http.client.HTTPConnection(parts.netloc, timeout=40)
    try:
        connection.request(method, url.partition(parts.netloc)[2], as_bytes(body), headers or {})
        response = connection.getresponse()
        text = response.read()
    finally:
        connection.close()
    equal(response.status, status or response.status, text)
    return json.loads(text) if text else None


def compress_calls(client):
    """Makes a client of boto3 compress each call before it signs it."""

    def compress(params, **_):
        params["body"] = gzip.compress(params["body"])
        params["headers"]["Content-Encoding"] = "gzip"

    client.meta.events.register("before-call", compress)


def as_bytes(body):
    return body.encode() if isinstance(body, str) else body


def github(secret, body, delivery):
    signature = hmac.digest(secret.encode(), as_bytes(body), "sha256").hex()
    return {"X-Hub-Signature-256": f"sha256={signature}", "X-GitHub-Event": "push", "X-GitHub-Delivery": str(delivery)}
