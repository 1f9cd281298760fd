"""What the tests of outgoing calls share: a server that records requests, rules that send to it, and commands."""

import json
import os
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import harness

os.environ["SEALING_KEY"] = "05" * 32
ENDPOINTS = {"allowedNetworks": ["127.0.0.1/32"], "sealingKeyEnvironment": "SEALING_KEY"}


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        status = self.server.status
        self.server.requests.append({"path": self.path, "headers": dict(self.headers), "body": body.decode(), "status": status})
        self.send_response(status)
        self.send_header("content-length", str(len(self.server.response)))
        self.end_headers()
        self.wfile.write(self.server.response)


class Webhook(ThreadingHTTPServer):
    def __init__(self, certificate=None):
        """`certificate` is the path of the files for TLS, without .pem and .key."""
        super().__init__(("127.0.0.1", 0), Handler)
        self.port, self.status, self.requests = self.server_address[1], 200, []
        self.response = b""
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate + ".pem", certificate + ".key")
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def take(self, path, status=200):
        """Waits for a request that got this status, and removes it."""
        found = harness.until(path, lambda: [r for r in self.requests if (r["path"], r["status"]) == (path, status)], 60)
        self.requests.remove(found[0])
        return found[0]


def route(events, account, name, url, source=None, **target):
    """Sends the events of a source to a URL, with the dead-letter queue `dead`."""
    key = {"ApiKeyAuthParameters": {"ApiKeyName": "x-key", "ApiKeyValue": "api-secret"}}
    connection = events.create_connection(Name=name, AuthorizationType="API_KEY", AuthParameters=key)["ConnectionArn"]
    destination = events.create_api_destination(Name=name, ConnectionArn=connection, InvocationEndpoint=url, HttpMethod="POST")
    events.put_rule(Name=name, EventPattern=json.dumps({"source": [source or name]}))
    target.update(
        Id="t", Arn=destination["ApiDestinationArn"], RoleArn=f"arn:aws:iam::{account}:role/hooks",
        DeadLetterConfig={"Arn": harness.queue_arn(account, "dead")},
    )
    harness.equal(events.put_targets(Rule=name, Targets=[target])["FailedEntryCount"], 0)


def credentials(account):
    """The environment of a command that signs for an account of cluster.py."""
    return dict(
        os.environ, AWS_ACCESS_KEY_ID=f"AKIATEST{account}", AWS_SECRET_ACCESS_KEY=f"a-secret-of-forty-characters-{account}",
        AWS_REGION=harness.REGION, HOME=harness.WORK,
    )


def spawn(command, **options):
    """Starts a program that ends with this script."""
    return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], **options)
