"""Signed calls with bodies that no SDK would send."""

import http.client
import json
import socket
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


def frame(kind, flags, stream, payload):
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


def literal(text):
    """An HPACK string of up to 16 KB."""
    rest = len(text) - 127
    return bytes([len(text)] if rest < 0 else [127, rest % 128 + 128, rest // 128]) + text.encode()


class RawClient:
    def __init__(self, node, key, secret):
        self.node, self.credentials = node, Credentials(key, secret)

    def sign(self, service, operation, fields):
        """Returns method, path, body and headers. The operation of a REST service is its method and path."""
        method, path, headers = "POST", "/", {"content-type": "application/x-amz-json-1.1"}
        if service in PREFIXES:
            headers["x-amz-target"] = f"{PREFIXES[service]}.{operation}"
        else:
            method, path = operation.split()
        address = f"127.0.0.1:{self.node.ports['api']}"
        body = json.dumps(fields, separators=(",", ":")).encode() if fields else b""
        request = AWSRequest(method, f"http://{address}{path}", headers, body)
        SigV4Auth(self.credentials, service, harness.REGION).add_auth(request)
        return method, path, body, {"host": address, **request.headers}

    def begin(self, service, operation, **fields):
        """Sends a request, and returns its connection."""
        connection = http.client.HTTPConnection("127.0.0.1", self.node.ports["api"], timeout=100)
        connection.request(*self.sign(service, operation, fields))
        return connection

    def begin_http2(self, count, service, operation, **fields):
        """Sends a request on several streams whose windows never grow, and returns the socket."""
        method, path, body, headers = self.sign(service, operation, fields)
        head = {":method": method, ":scheme": "http", ":path": path, ":authority": headers.pop("host"), **headers}
        block = b"".join(b"\0" + literal(name.lower()) + literal(value) for name, value in head.items())
        streams = b"".join(frame(1, 4, 2 * n + 1, block) + frame(0, 1, 2 * n + 1, body) for n in range(count))
        connection = socket.create_connection(("127.0.0.1", self.node.ports["api"]), timeout=100)
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + streams)
        return connection

    def call(self, service, operation, **fields):
        """Returns status and response."""
        connection = self.begin(service, operation, **fields)
        try:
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
