"""A webhook with a CA of its own, which keeps its connections open and counts them."""

import pathlib
import socket
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import harness

_NEW_CERTIFICATE: str = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30"


class Authority:
    """A CA, and a server's certificate for the alternative names."""

    def __init__(self, name: str, names: str) -> None:
        folder: pathlib.Path = pathlib.Path(harness.WORK, name)
        folder.mkdir()
        own: list[str] = ["-subj", f"/CN={name}", "-keyout", "ca.key", "-out", "ca.pem"]
        issued: list[str] = [
            "-CA", "ca.pem", "-CAkey", "ca.key", "-subj", "/CN=server", "-keyout", "server.key", "-out", "server.pem",
            "-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName={names}",
        ]
        for options in (own, issued):
            subprocess.run([*_NEW_CERTIFICATE.split(), *options], cwd=folder, check=True, capture_output=True)
        self.file: str = str(folder / "ca.pem")
        self.key: str = str(folder / "ca.key")
        self.context: ssl.SSLContext = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(folder / "server.pem", folder / "server.key")


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "PrivateServer"

    def log_message(self, format: str, *_: object) -> None:
        pass

    def handle(self) -> None:
        self.server.open.add(self.connection)
        try:
            super().handle()
        finally:
            self.server.open.remove(self.connection)

    def do_POST(self) -> None:
        self.server.bodies.append(self.rfile.read(int(self.headers["content-length"])).decode())
        self.send_response(307 if self.path == "/redirect" else 200)
        self.send_header("location", "/elsewhere")
        self.send_header("content-length", "0")
        self.end_headers()


class PrivateServer(ThreadingHTTPServer):
    def __init__(self, host: str, authority: Authority | None = None, port: int = 0) -> None:
        super().__init__((host, port), _Handler)
        self.port: int = self.server_address[1]
        self.bodies: list[str] = []
        self.open: set[socket.socket] = set()
        if authority:
            self.socket = authority.context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def has(self, event: str) -> bool:
        return any(event in body for body in self.bodies)

    def expect(self, event: str) -> None:
        harness.until(f"event {event} arrives", lambda: self.has(event), 60)
