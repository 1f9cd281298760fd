"""Signed calls with bodies that no SDK would send."""

import http.client
import json
import sys

import harness
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

sys.setrecursionlimit(10_000)
PREFIXES = {"events": "AWSEvents", "sqs": "AmazonSQS"}


def nested(depth):
    """Arrays inside each other."""
    return json.loads("[" * depth + "]" * depth)


class RawClient:
    def __init__(self, node, key, secret):
        self.node, self.credentials = node, Credentials(key, secret)

    def call(self, service, operation, **fields):
        """Returns status and response. The operation of a REST service is its method and path."""
        method, path, headers = "POST", "/", {"content-type": "application/x-amz-json-1.1"}
        if service in PREFIXES:
            headers["x-amz-target"] = f"{PREFIXES[service]}.{operation}"
        else:
            method, path = operation.split()
        address = f"127.0.0.1:{self.node.ports['api']}"
        body = json.dumps(fields, separators=(",", ":")).encode() if fields else b""
        request = AWSRequest(method, f"http://{address}{path}", headers, body)
        SigV4Auth(self.credentials, service, harness.REGION).add_auth(request)
        connection = http.client.HTTPConnection(address, timeout=100)
        try:
            connection.request(method, path, body, dict(request.headers))
            response = connection.getresponse()
            return response.status, json.loads(response.read() or "{}")
        finally:
            connection.close()

    def ok(self, service, operation, **fields):
        status, response = self.call(service, operation, **fields)
        harness.check(status < 300, operation, status, str(response)[:500])
        return response

    def refused(self, text, service, operation, **fields):
        status, response = self.call(service, operation, **fields)
        harness.check(400 <= status < 500 and text in str(response), operation, status, str(response)[:500])
