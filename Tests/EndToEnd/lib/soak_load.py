"""The producers and consumers of the soak test, which report to the ledger."""

import contextlib
import http.client
import re
import threading
import time
import traceback
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

import soak_flows
from botocore.exceptions import BotoCoreError, ClientError
from soak_checks import Ledger
from soak_machines import WORK

# A call may fail during a fault. Its event is then not acknowledged, and a flow that keeps failing counts as stalled.
FAILURES = (BotoCoreError, ClientError, OSError, http.client.HTTPException, AssertionError)
# Beyond the timeout of an API destination.
SECONDS_OF_HANGING = 6


class Collector(BaseHTTPRequestHandler):
    """The endpoint of API destinations and functions, at /ACCOUNT/SINK."""

    def log_message(self, *_):
        pass

    def do_POST(self):
        length = int(self.headers["content-length"])
        body = self.rfile.read(length)
        if len(body) < length:
            return
        place, text = tuple(self.path.split("/")[1:]), body.decode()
        status = self.server.statuses.get(place) or self.choke(text)
        if not status:
            self.server.ledger.receive(place, text)
        self.send_response(status or 204)
        self.end_headers()

    def choke(self, text):
        """The status for a poison event. The endpoint is mended for it once the operator has seen its letter."""
        poison = re.search(r'"poison": ?(\d+)', text)
        if not poison or self.server.ledger.was_letter(text):
            return None
        if poison[1] == "504":
            time.sleep(SECONDS_OF_HANGING)
        return int(poison[1])


class Load:
    def __init__(self, world):
        self.world, self.ledger, self.flows = world, Ledger(), []
        # The last failure of each producer and consumer that has not succeeded since, and the errors of the test itself.
        self.failures, self.crashes = {}, []
        # Consumers wait while this is cleared, so that queues hold messages.
        self.consuming = threading.Event()
        self.consuming.set()
        self._queues, self._sending, self._ended = set(), {}, threading.Event()
        self._furnished = set()
        # What the collector responds instead of accepting events, by account and sink.
        self.statuses = {}
        address = urlsplit(soak_flows.COLLECTOR)
        server = ThreadingHTTPServer((address.hostname, address.port), Collector)
        server.ledger, server.statuses, server.handle_error = self.ledger, self.statuses, lambda *_: None
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def add(self, flows):
        for account in sorted({account for flow in flows for account in (flow.origin, flow.destination)}):
            if account not in self._furnished:
                soak_flows.furnish(self.world, account)
                self._furnished.add(account)
        for flow in flows:
            flow.create()
            if flow.has_queue:
                self._drain(flow)
            elif flow.collect:
                self._repeat(f"the reader of {flow.name}", flow.seconds_between, self._collect, flow)
        for flow in flows:
            self.flows.append(flow)
            self._sending[flow] = threading.Lock()
            self._repeat(flow.name, flow.seconds_between, self._produce, flow)

    def flow(self, kind):
        return next(flow for flow in self.flows if isinstance(flow, kind))

    @contextlib.contextmanager
    def paused(self, flows):
        """These flows send nothing during a `with` block."""
        with contextlib.ExitStack() as locks:
            for flow in flows:
                locks.enter_context(self._sending[flow])
            yield

    def end(self):
        self._ended.set()

    def _drain(self, flow):
        account, queue = flow.destination, flow.sink
        if (account, queue) not in self._queues:
            self._queues.add((account, queue))
            self._repeat(f"the consumer of {account}/{queue}", 1, self._consume, account, queue, flow.process)

    def _repeat(self, name, seconds, work, *arguments):
        def loop():
            while not self._ended.is_set():
                try:
                    work(*arguments)
                    self.failures.pop(name, None)
                except FAILURES as failure:
                    self.failures[name] = str(failure)
                    with (WORK / "clients.log").open("a") as log:
                        print(time.strftime("%T"), name, failure, file=log)
                except Exception:
                    self.crashes.append(traceback.format_exc())
                    raise
                self._ended.wait(seconds)

        threading.Thread(target=loop, daemon=True).start()

    def _produce(self, flow):
        with self._sending[flow]:
            event, text = self.ledger.offer(flow, time.monotonic())
            flow.send(text)
            event.acknowledged = time.monotonic()

    def _collect(self, flow):
        for body in flow.collect():
            self.ledger.receive((flow.destination, flow.sink), body)

    def _consume(self, account, queue, process):
        sqs, url = self.world.client(account, "sqs"), f"/{account}/{queue}"
        while self.consuming.wait():
            messages = process(sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=10, AttributeNames=["All"]).get("Messages", []))
            for message in messages:
                self.ledger.receive((account, queue), message["Body"], (message["MessageId"], message["Attributes"]["SentTimestamp"]))
            if messages:
                entries = [{"Id": str(n), "ReceiptHandle": message["ReceiptHandle"]} for n, message in enumerate(messages)]
                undeleted = messages
                try:
                    failed = sqs.delete_message_batch(QueueUrl=url, Entries=entries).get("Failed", [])
                    undeleted = [messages[int(entry["Id"])] for entry in failed]
                finally:
                    for message in undeleted:
                        self.ledger.doubt(message["Body"])
            if len(messages) < 10:
                return
