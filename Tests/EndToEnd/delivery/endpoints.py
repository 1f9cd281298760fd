"""Rules that send to HTTP endpoints of this script: webhooks with Basic authentication, OAuth and CloudEvents, and every failure.

Arguments: the busbar program, and a secret that the node's log may not have.
"""

import base64
import email.utils
import json
import os
import socket
import struct
import subprocess
import sys
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import harness
from harness import A, check, client, entry, equal, fails, part, put, queue_arn, receive, until

SECRET = sys.argv[2]
ROLE = f"arn:aws:iam::{A}:role/webhooks"
calls = []
tokens = []


class Endpoint(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        kind = self.path.split("?")[0].strip("/")
        calls.append((kind, time.time(), dict(self.headers.items()), body, self.path))
        getattr(self, f"answer_{kind}", self.answer_ok)(body)

    def send(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def answer_ok(self, _):
        self.send(200)

    def answer_token(self, body):
        check(base64.b64decode(self.headers["authorization"].removeprefix("Basic ")).endswith(f":{SECRET}".encode()))
        check(SECRET.encode() not in body and b"grant_type=client_credentials" in body, body)
        tokens.append(f"token-{len(tokens) + 1}")
        answer = {"access_token": tokens[-1], "token_type": "Bearer", "expires_in": 3600}
        self.send(200, json.dumps(answer).encode(), content_type="application/json")

    def answer_oauth(self, _):
        # The first token is refused, as if it had been revoked.
        self.send(200 if self.headers["authorization"] == "Bearer token-2" else 401)

    def answer_seconds(self, _):
        seen = sum(kind == "seconds" for kind, *_ in calls)
        self.send(200) if seen > 1 else self.send(429, retry_after="2")

    def answer_date(self, _):
        seen = sum(kind == "date" for kind, *_ in calls)
        self.send(200) if seen > 1 else self.send(429, retry_after=email.utils.formatdate(time.time() + 3, usegmt=True))

    def answer_limited(self, _):
        self.send(429, b"too many", retry_after="1")

    def answer_server(self, _):
        self.send(500, f"no luck with {SECRET}".encode())

    def answer_client(self, _):
        self.send(400, b"what is this?")

    def answer_redirect(self, _):
        self.send(302, location="/ok")

    def answer_reset(self, _):
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.close_connection = True
        self.connection.close()

    def answer_hang(self, _):
        over.wait(30)
        self.close_connection = True

    def answer_trickle(self, _):
        """A head without an end."""
        self.wfile.write(b"HTTP/1.1 200 OK\r\nslow: ")
        self.trickle(b"x", 0.5)

    def answer_drip(self, _):
        """A body that comes slowly, and has no end."""
        self.pour(503, b"x", 0.5)

    def answer_endless(self, _):
        self.pour(200, b"x" * 65536, 0)

    def answer_huge(self, _):
        self.pour(503, b"x" * 65536, 0)

    def pour(self, status, piece, pause):
        """An answer without an end."""
        self.send_response(status)
        self.send_header("connection", "close")
        self.end_headers()
        self.trickle(piece, pause)

    def trickle(self, piece, pause):
        self.close_connection = True
        try:
            while not over.wait(pause):
                self.wfile.write(piece)
        except OSError:
            pass

    def handle_one_request(self):
        try:
            super().handle_one_request()
        except (OSError, ValueError):
            self.close_connection = True


class Server(ThreadingHTTPServer):
    daemon_threads = True
    # The default backlog of 5 drops connections of a burst, and their calls time out before they arrive.
    request_queue_size = 256

    def handle_error(self, *_):
        pass


over = threading.Event()
server = Server(("127.0.0.1", 0), Endpoint)
threading.Thread(target=server.serve_forever, daemon=True).start()
port = server.server_address[1]
url = f"http://127.0.0.1:{port}"
events, sqs = client("events", "a"), client("sqs", "a")
letters = harness.make_queue(sqs, A, "letters", policy=False)


def refuse_tls(listener):
    """Answers everything with text that is not TLS."""
    while True:
        connection, _ = listener.accept()
        with connection:
            connection.recv(4096)
            connection.sendall(b"HTTP/1.0 400 This is no TLS\r\n\r\n")


def seen(kind):
    return [call for call in calls if call[0] == kind]


def hook(name, connection, endpoint, retries=0, **target):
    """A rule for the source `name` that sends to an endpoint."""
    arn = events.create_api_destination(
        Name=name, ConnectionArn=connection, InvocationEndpoint=endpoint, HttpMethod="POST",
        InvocationRateLimitPerSecond=100,
    )["ApiDestinationArn"]
    events.put_rule(Name=name, EventPattern=json.dumps({"source": [name]}))
    answer = events.put_targets(Rule=name, Targets=[{
        "Id": "hook", "Arn": arn, "RoleArn": ROLE, "DeadLetterConfig": {"Arn": queue_arn(A, "letters")},
        "RetryPolicy": {"MaximumRetryAttempts": retries}, **target,
    }])
    check(answer["FailedEntryCount"] == 0, answer)
    return arn


part("a webhook with Basic authentication")
basic = events.create_connection(
    Name="basic", AuthorizationType="BASIC",
    AuthParameters={"BasicAuthParameters": {"Username": "ann", "Password": SECRET}},
)
equal(basic["ConnectionState"], "AUTHORIZED")
basic = basic["ConnectionArn"]
check(SECRET not in str(events.describe_connection(Name="basic")))
hook("ok", basic, f"{url}/ok/*", HttpParameters={
    "PathParameterValues": ["$.detail.number"], "QueryStringParameters": {"type": "$.detail-type"},
})
put(events, entry(7, source="ok"))
_, _, headers, body, path = until("the webhook's call", lambda: seen("ok/7"))[0]
equal(path, "/ok/7?type=order")
equal(headers["authorization"], "Basic " + base64.b64encode(f"ann:{SECRET}".encode()).decode())
equal(json.loads(body)["detail"], {"number": 7})

part("a webhook with OAuth")
oauth = events.create_connection(
    Name="oauth", AuthorizationType="OAUTH_CLIENT_CREDENTIALS",
    AuthParameters={"OAuthParameters": {
        "ClientParameters": {"ClientID": "me", "ClientSecret": SECRET},
        "AuthorizationEndpoint": f"{url}/token", "HttpMethod": "POST",
    }},
)["ConnectionArn"]
until("the first token", lambda: events.describe_connection(Name="oauth")["ConnectionState"] == "AUTHORIZED")
hook("oauth", oauth, f"{url}/oauth")
put(events, entry(1, source="oauth"))
until("the call with the second token", lambda: len(seen("oauth")) == 2)
equal([call[2]["authorization"] for call in seen("oauth")], ["Bearer token-1", "Bearer token-2"])

part("CloudEvents out and in")
hook("cloud", basic, f"{url}/cloud", HttpParameters={
    "HeaderParameters": {"Content-Type": "application/cloudevents+json"},
})
put(events, entry(1, source="cloud"))
event = json.loads(until("the CloudEvent", lambda: seen("cloud"))[0][3])
equal((event["specversion"], event["source"], event["type"]), ("1.0", "cloud", "order"))
credentials = harness.boto3.Session(profile_name="a").get_credentials()
token = subprocess.run(
    [sys.argv[1], "key", "token"], check=True, capture_output=True, text=True,
    env={**os.environ, "AWS_ACCESS_KEY_ID": credentials.access_key, "AWS_SECRET_ACCESS_KEY": credentials.secret_key},
).stdout.strip()
event.update(id="back", data={"number": 2})
back = urllib.request.Request(
    harness.ENDPOINT + "/cloudevents/default", json.dumps(event).encode(),
    {"content-type": "application/cloudevents+json", "authorization": f"Bearer {token}"},
)
with urllib.request.urlopen(back, timeout=60) as answer:
    equal(json.load(answer)["FailedEntryCount"], 0)
until("the event that came back", lambda: len(seen("cloud")) == 2)
equal(json.loads(seen("cloud")[1][3])["data"], {"number": 2})

part("every failure has its reason")
free = socket.socket()
free.bind(("127.0.0.1", 0))
plain = socket.create_server(("127.0.0.1", 0))
threading.Thread(target=refuse_tls, args=(plain,), daemon=True).start()
expected = {
    # The name of the endpoint: code, whether it would be retried, a part of the text.
    "server": ("SDK_CLIENT_ERROR", True, "status 500: no luck with ***"),
    "limited": ("THROTTLING", True, "status 429: too many"),
    "client": ("ERROR_FROM_TARGET", False, "status 400: what is this?"),
    "redirect": ("ERROR_FROM_TARGET", False, "redirects are not followed"),
    "reset": ("CONNECTION_FAILURE", True, "the connection"),
    "hang": ("TIMEOUT", True, "did not respond in time"),
    "trickle": ("TIMEOUT", True, "did not respond in time"),
    "drip": ("SDK_CLIENT_ERROR", True, "status 503"),
    "huge": ("SDK_CLIENT_ERROR", True, "status 503"),
    "refused": ("CONNECTION_FAILURE", True, "refused"),
    "tls": ("CONNECTION_FAILURE", True, "TLS with 127.0.0.1"),
    "unknown": ("CONNECTION_FAILURE", True, "has no address"),
}
places = {
    "refused": f"http://127.0.0.1:{free.getsockname()[1]}/", "tls": f"https://127.0.0.1:{plain.getsockname()[1]}/",
    # No name has a label of 64 characters, so nobody is asked for its address.
    "unknown": f"https://{'a' * 64}/",
}
arns = {hook(name, basic, places.get(name, f"{url}/{name}")): name for name in expected}
for name in ["endless", "seconds", "date"]:
    hook(name, basic, f"{url}/{name}", retries=3)
# Without a dead-letter queue, the failure is in the node's log.
hook("logged", basic, f"{url}/server", DeadLetterConfig={})
for name in [*expected, "endless", "seconds", "date", "logged"]:
    put(events, entry(1, source=name))
for _ in expected:
    message = receive(sqs, letters, wait=20)
    attributes = {name: value["StringValue"] for name, value in message["MessageAttributes"].items()}
    name = arns.pop(attributes["TARGET_ARN"])
    code, is_retried, text = expected[name]
    equal(attributes["ERROR_CODE"], code, name)
    equal("EXHAUSTED_RETRY_CONDITION" in attributes, is_retried, name)
    check(text in attributes["ERROR_MESSAGE"], name, attributes)
    check(SECRET not in str(message), name)
for kind, least in [("seconds", 1.9), ("date", 1.9)]:
    first, second = until(f"the retry after {kind}", lambda: len(seen(kind)) == 2 and seen(kind))
    check(second[1] - first[1] >= least, kind, second[1] - first[1])
equal(len(seen("endless")), 1, "an endless answer of success")
harness.expect_nothing(sqs, letters)

part("mistakes")
fails("ResourceNotFoundException", "does not exist", events.describe_api_destination, Name="nobody")
fails("ResourceAlreadyExistsException", "Connection basic already exists.", events.create_connection,
      Name="basic", AuthorizationType="BASIC",
      AuthParameters={"BasicAuthParameters": {"Username": "a", "Password": "b"}})
check(SECRET not in harness.page("/metrics")[1])

part("paths that hang leave connections to another path of their host")
before = len(seen("hang"))
for number in range(5):
    hook(f"stuck-{number}", basic, f"{url}/hang")
    put(events, *[entry(1, source=f"stuck-{number}")] * 10)
    put(events, *[entry(1, source=f"stuck-{number}")] * 10)
until("64 calls that hang", lambda: len(seen("hang")) - before >= 64)
started = time.monotonic()
put(events, entry(8, source="ok"))
until("the call of the other path", lambda: seen("ok/8"))
# A call that had to wait gets its connection when the first of the others times out, after five seconds.
is_before_timeout = seen("ok/8")[0][1] < seen("hang")[before][1] + 4.9
check(is_before_timeout or time.monotonic() - started < 3, "it waited until another call timed out")
harness.timing(time.monotonic() - started < 3, "it waited for the others", time.monotonic() - started)
over.set()
