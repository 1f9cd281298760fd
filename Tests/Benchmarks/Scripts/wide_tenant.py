"""A tenant of the wide cases of the benchmark `scale`: the three interfaces that are timed, and cheaper calls that fill its account."""

import http.client
import json
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

import boto3
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from end_to_end_accounts import REGION
from wide_cell import ACCOUNT, HOST, Cell

Fields = dict[str, Any]
CONNECTIONS: int = 8
QUEUES: str = f"arn:aws:sqs:{REGION}:{ACCOUNT}:"


class Protocol(NamedTuple):
    signing_name: str
    target: str
    version: str = "1.1"


PROTOCOLS: dict[str, Protocol] = {
    "events": Protocol("events", "AWSEvents"), "eventbridgev2": Protocol("events", "AWSEventsV2"),
    "sqs": Protocol("sqs", "AmazonSQS", "1.0"), "inspect": Protocol("inspect", "BusbarInspect"),
}


class Request(NamedTuple):
    """A signed call. It can be repeated for five minutes."""

    headers: dict[str, str]
    body: bytes


class Tenant:
    def __init__(self, cell: Cell, key: Fields) -> None:
        self.cell: Cell = cell
        self.folder: Path = cell.servers.folder
        self.key: Fields = key
        self.credentials: Any = Credentials(key["accessKeyId"], key["secretAccessKey"])
        self.endpoint: str = f"https://{HOST}:{cell.api}"
        self.authority: str = str(self.folder / f"{cell.name}.ca.pem")
        self._trust: ssl.SSLContext = ssl.create_default_context(cafile=self.authority)
        self._thread: threading.local = threading.local()
        cell.servers.wait_until(lambda: self.call("events:ListEventBuses"))

    def sdk(self, service: str) -> Any:
        return boto3.client(
            service, REGION, endpoint_url=self.endpoint, verify=self.authority, config=Config(retries={"total_max_attempts": 1}),
            aws_access_key_id=self.credentials.access_key, aws_secret_access_key=self.credentials.secret_key,
        )

    def command(self, *arguments: object, status: int = 0) -> str:
        variables = {
            "AWS_ENDPOINT_URL": self.endpoint, "AWS_REGION": REGION, "AWS_CA_BUNDLE": self.authority, "HOME": str(self.folder),
            "AWS_ACCESS_KEY_ID": self.credentials.access_key, "AWS_SECRET_ACCESS_KEY": self.credentials.secret_key,
        }
        return self.cell.run(*arguments, variables=variables, status=status)

    def call(self, operation: str, **fields: Any) -> Fields:
        """Calls `service:Operation`, or an operation of the inspection API, on a connection that stays open, as the console does."""
        return self._send(self._sign(operation, fields))

    def pages(self, operation: str, **fields: Any) -> Iterator[Fields]:
        """All pages of an operation of the inspection API."""
        while True:
            page = self.call(operation, **fields)
            yield page
            if page.get("isLast", "cursor" not in page):
                return
            fields |= {name: page[source] for name, source in (("after", "cursor"), ("end", "end")) if source in page}

    def count(self, operation: str, items: str, **fields: Any) -> int:
        return sum(len(page.get(items, [])) for page in self.pages(operation, **fields))

    def each(self, count: int, action: Callable[[int], object]) -> None:
        """Runs `action` for all numbers below `count`, on several connections."""
        with ThreadPoolExecutor(CONNECTIONS) as pool:
            for _ in pool.map(action, range(count)):
                pass

    def repeat(self, count: int, operation: str, **fields: Any) -> None:
        """Makes the same call many times, and signs it once for each thousand."""
        for done in range(0, count, 1_000):
            self._repeat(min(1_000, count - done), self._sign(operation, fields))

    def queue(self, name: str) -> str:
        """Creates a queue that rules may send to, and returns its URL."""
        grant = {"Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage", "Resource": QUEUES + name}
        policy = json.dumps({"Version": "2012-10-17", "Statement": [grant]})
        return str(self.call("sqs:CreateQueue", QueueName=name, Attributes={"Policy": policy})["QueueUrl"])

    def rule(self, name: str, source: str, queues: list[str], dead: str | None = None) -> None:
        letters = {"DeadLetterConfig": {"Arn": QUEUES + dead}} if dead else {}
        self.call("events:PutRule", Name=name, EventPattern=json.dumps({"source": [source]}))
        for start in range(0, len(queues), 10):
            self.call("events:PutTargets", Rule=name, Targets=[{"Id": queue, "Arn": QUEUES + queue, **letters} for queue in queues[start:start + 10]])

    def await_messages(self, prefix: str, count: int) -> None:
        """Waits until the queues whose names begin with `prefix` have so many messages together."""
        self.cell.servers.wait_until(lambda: self.messages(prefix) == count)

    def messages(self, prefix: str) -> int:
        return sum(queue["messages"] for page in self.pages("ListQueueSizes", prefix=prefix) for queue in page["queues"])

    def _repeat(self, count: int, request: Request) -> None:
        self.each(count, lambda _: self._send_patiently(request))

    def _send_patiently(self, request: Request) -> None:
        """Waits while the node throttles."""
        deadline = time.monotonic() + 60
        while True:
            try:
                self._send(request)
                return
            except OSError as refusal:
                if "Throttl" not in str(refusal) or time.monotonic() > deadline:
                    raise
            time.sleep(0.05)

    def _sign(self, operation: str, fields: Fields) -> Request:
        service, _, name = operation.rpartition(":")
        protocol, body = PROTOCOLS[service or "inspect"], json.dumps(fields).encode()
        headers = {"Content-Type": f"application/x-amz-json-{protocol.version}", "X-Amz-Target": f"{protocol.target}.{name}"}
        request = AWSRequest("POST", f"{self.endpoint}/", headers, body)
        SigV4Auth(self.credentials, protocol.signing_name, REGION).add_auth(request)
        return Request(dict(request.headers), body)

    def _send(self, request: Request) -> Fields:
        """Raises OSError if the call or one of its entries is refused."""
        # The node closes an idle connection after a while.
        if time.monotonic() > getattr(self._thread, "idle_at", 0):
            self._thread.connection = http.client.HTTPSConnection(HOST, self.cell.api, timeout=120, context=self._trust)
        self._thread.idle_at = 0
        self._thread.connection.request("POST", "/", request.body, request.headers)
        response = self._thread.connection.getresponse()
        text = response.read()
        self._thread.idle_at = time.monotonic() + 20
        fields: Fields = json.loads(text or "{}") if response.status == 200 else {}
        if response.status != 200 or fields.get("FailedEntryCount") or fields.get("Failed"):
            raise OSError(f"{request.headers['X-Amz-Target']} was refused: {response.status} {text[:400]!r}")
        return fields
