"""A proxy that loses responses. A fault seldom strikes between a write and its response, so clients would hardly ever repeat a call."""

import contextlib
import http.client
import itertools
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

from soak_machines import API

LOST_ONE_IN = 5


class Relay(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        with self.server.machine.place, contextlib.closing(http.client.HTTPConnection(urlsplit(API).netloc, timeout=60)) as node:
            node.request("POST", self.path, body, dict(self.headers))
            response = node.getresponse()
            content = response.read()
        if next(self.server.responses) % LOST_ONE_IN:
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                if name.lower() != "connection":
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(content)


class LossyProxy(ThreadingHTTPServer):
    """Listens on the loopback of a machine, in front of its API."""

    def __init__(self, machine):
        with machine.place:
            super().__init__(("127.0.0.1", 0), Relay)
        self.machine, self.responses, self.url = machine, itertools.count(1), f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """The node is down, and the client sees its connection close."""
