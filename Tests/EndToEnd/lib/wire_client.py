"""An HTTP client for a port on loopback that signs and sends any bytes, at a fraction of botocore's CPU time."""

import contextlib
import hashlib
import hmac
import http.client
import re
import selectors
import socket
import time
from urllib.parse import quote

import cbor_json
import harness

ERRORS = (OSError, http.client.HTTPException)


def encoded(text):
    """Surrogates stand for bytes that are no UTF-8."""
    return text if isinstance(text, bytes) else text.encode(errors="surrogateescape")


def message(port, request, key=None, service=None, region=harness.REGION):
    """The bytes of a request, which is unsigned without a key."""
    method, target, body, headers = request
    body, now = encoded(cbor_json.request_body(body, headers)), time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    signed = {"host": f"127.0.0.1:{port}", "x-amz-date": now} | {name: value for name, value in headers.items() if name.startswith("x-amz")}
    if key:
        path, _, query = target.partition("?")
        names, scope = sorted(signed), f"{now[:8]}/{region}/{service}/aws4_request"
        lines = [method, quote(path), "&".join(sorted(query.split("&"), key=lambda pair: pair.split("=")))]
        lines += [*(f"{name}:{signed[name]}" for name in names), "", ";".join(names), hashlib.sha256(body).hexdigest()]
        digest, signature = hashlib.sha256(encoded("\n".join(lines))).hexdigest(), f"AWS4{key.secret_key}".encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{digest}"]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        signed["authorization"] = f"AWS4-HMAC-SHA256 Credential={key.access_key}/{scope}, SignedHeaders={';'.join(names)}, Signature={signature.hex()}"
    head = "".join(f"{name}: {value}\r\n" for name, value in (signed | headers | {"content-length": len(body)}).items())
    return encoded(f"{method} {target} HTTP/1.1\r\n{head}\r\n") + body


class Connection:
    """Keeps its socket between calls that succeed."""

    def __init__(self, port):
        self.port, self.socket = port, None

    def close(self):
        if self.socket:
            self.socket.close()
        self.socket = None

    def send(self, data):
        self.socket = self.socket or socket.create_connection(("127.0.0.1", self.port), timeout=600)
        with contextlib.suppress(ConnectionError):  # The node may refuse a request before its end.
            self.socket.sendall(data)

    def receive(self):
        """Returns status and body. The status is 0 if the node closed the connection."""
        status, head, body = 0, b"", b""
        with contextlib.suppress(ConnectionError), self.socket.makefile("rb") as stream:
            while (line := stream.readline()).strip():
                head += line
            length = re.search(rb"(?i)\ncontent-length: (\d+)", head)
            status, body = int(head[9:12] or 0), stream.read(int(length[1]) if length else 0)
        if not 200 <= status < 300 or b"connection: close" in head.lower():
            self.close()
        return status, cbor_json.response_text(body, b"smithy-protocol" in head.lower())


def send_together(port, messages, goes_on):
    """Sends each message on a connection of its own, and discards the responses, while `goes_on()`. They must have `connection: close`."""
    scratch = bytearray(1 << 20)
    with contextlib.ExitStack() as stack, selectors.DefaultSelector() as selector:
        for data in messages:
            peer = stack.enter_context(socket.create_connection(("127.0.0.1", port)))
            peer.setblocking(False)
            selector.register(peer, selectors.EVENT_WRITE, memoryview(data))
        while selector.get_map() and goes_on():
            for (peer, _, _, rest), _ in selector.select(0.05):
                try:
                    if rest:
                        rest = rest[peer.send(rest):]
                        selector.modify(peer, selectors.EVENT_WRITE if rest else selectors.EVENT_READ, rest)
                    elif not peer.recv_into(scratch):
                        selector.unregister(peer)
                except ConnectionError:  # The node sheds load.
                    selector.unregister(peer)
