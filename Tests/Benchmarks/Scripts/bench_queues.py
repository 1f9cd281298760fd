"""Queues with the calls of workers: send, receive and delete, in batches of ten.

`rate`: a standard queue without groups, and standard and FIFO queues with 1, 100 and 10,000 groups, beside moto's server with the
same client in the same run. moto's server has one connection, because it is slower with more. Each connection sends ten messages,
waits until it receives up to ten, and deletes them, again and again. Without the wait, it would get nothing while another has the
only group of a FIFO queue, and would send ten more that nobody receives.

`size`: the same on queues where many messages wait and where few do, in turn.

Run by deploy/bench.
"""

import argparse
import hashlib
import hmac
import json
import os
import re
import selectors
import socket
import subprocess
import sys
import time
import urllib.request

from bench_fairness import FLOODER as ACCOUNT
from bench_fairness import KEYS, REGION, SECRET, Node
from bench_targets import encryption, thread_times

BATCH, CONNECTIONS, WAIT, BODY = 10, 16, 20, "m" * 500
FEW, GOAL = 1_000, 0.9
GROUPS = (1, 100, 10_000)


class Signer:
    """Signs the calls of one server in a few microseconds; botocore needs much longer."""

    def __init__(self, url):
        self.host, self.renewed = url.removeprefix("http://"), None

    def _renew(self):
        self.renewed = time.monotonic()
        self.date = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        self.scope = f"{self.date[:8]}/{REGION}/sqs/aws4_request"
        self.key = f"AWS4{SECRET}".encode()
        for word in self.scope.split("/"):
            self.key = hmac.digest(self.key, word.encode(), "sha256")

    def call(self, operation, body):
        """The bytes of a call."""
        if self.renewed is None or time.monotonic() - self.renewed > 60:
            self._renew()
        data, target = json.dumps(body, separators=(",", ":")).encode(), f"AmazonSQS.{operation}"
        names = "content-type;host;x-amz-date;x-amz-target"
        headers = f"content-type:application/x-amz-json-1.0\nhost:{self.host}\nx-amz-date:{self.date}\nx-amz-target:{target}\n"
        canonical = f"POST\n/\n\n{headers}\n{names}\n{hashlib.sha256(data).hexdigest()}"
        text = f"AWS4-HMAC-SHA256\n{self.date}\n{self.scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"
        signature = hmac.digest(self.key, text.encode(), "sha256").hex()
        return (
            f"POST / HTTP/1.1\r\nhost: {self.host}\r\ncontent-type: application/x-amz-json-1.0\r\nx-amz-date: {self.date}\r\n"
            f"x-amz-target: {target}\r\nauthorization: AWS4-HMAC-SHA256 Credential={KEYS[ACCOUNT]}/{self.scope}, "
            f"SignedHeaders={names}, Signature={signature}\r\ncontent-length: {len(data)}\r\n\r\n"
        ).encode() + data


class Connection:
    """One connection with one call at a time. A server may close it after each answer, as moto's does."""

    def __init__(self, signer, poll=None):
        self.signer, self.poll, self.socket, self.received, self.state = signer, poll, None, b"", None

    def close(self):
        if self.socket and self.poll:
            self.poll.unregister(self.socket)
        if self.socket:
            self.socket.close()
        self.socket = None

    def send(self, operation, **body):
        if self.socket is None:
            host, port = self.signer.host.split(":")
            self.socket = socket.create_connection((host, int(port)))
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if self.poll:
                self.poll.register(self.socket, selectors.EVENT_READ, self)
        self.received = b""
        self.socket.sendall(self.signer.call(operation, body))

    def read(self):
        """Reads what has come; returns the answer when it is complete, otherwise None."""
        data = self.socket.recv(1 << 20)
        self.received += data
        head, end, body = self.received.partition(b"\r\n\r\n")
        length = re.search(rb"content-length: *(\d+)", head, re.IGNORECASE)
        if end and len(body) >= (int(length.group(1)) if length else 0):
            if head[9:12] != b"200":
                raise SystemExit(f"the server answered {self.received[:2_000].decode(errors='replace')}")
            if re.search(rb"connection: *close", head, re.IGNORECASE):
                self.close()
            return json.loads(body or b"{}")
        if not data:
            raise SystemExit(f"the server closed a connection: {self.received[:2_000]}")
        return None

    def ask(self, operation, **body):
        self.send(operation, **body)
        while (answer := self.read()) is None:
            pass
        self.close()
        return answer


class Queue:
    """A queue of one server, and the messages for it."""

    number = 0

    def __init__(self, signer, is_fifo=False, groups=0):
        Queue.number += 1
        self.signer, self.is_fifo, self.groups, self.sent = signer, is_fifo, groups, 0
        name = f"bench-{Queue.number}" + (".fifo" if is_fifo else "")
        attributes = {"FifoQueue": "true"} if is_fifo else {}
        self.url = Connection(signer).ask("CreateQueue", QueueName=name, Attributes=attributes)["QueueUrl"]

    def entries(self):
        found = []
        for index in range(BATCH):
            self.sent += 1
            entry = {"Id": str(index), "MessageBody": BODY}
            if self.groups:
                entry["MessageGroupId"] = f"group-{self.sent % self.groups}"
            if self.is_fifo:
                entry["MessageDeduplicationId"] = str(self.sent)
            found.append(entry)
        return found

    def send(self, connection):
        connection.state = "sent"
        connection.send("SendMessageBatch", QueueUrl=self.url, Entries=self.entries())

    def fill(self, count):
        """Sends so many messages over all connections."""
        poll = selectors.DefaultSelector()
        for _ in range(CONNECTIONS):
            self.send(Connection(self.signer, poll))
        while poll.get_map():
            for key, _ in poll.select():
                if key.data.read() is None:
                    continue
                if self.sent < count:
                    self.send(key.data)
                else:
                    key.data.close()

    def work(self, seconds, count=CONNECTIONS):
        """The messages a second that are sent, received and deleted."""
        poll, done, started = selectors.DefaultSelector(), 0, None
        connections = [Connection(self.signer, poll) for _ in range(count)]
        for connection in connections:
            self.send(connection)
        begin = time.monotonic() + 1
        while started is None or time.monotonic() < started + seconds:
            if started is None and time.monotonic() > begin:
                started, done = time.monotonic(), 0
            for key, _ in poll.select(1):
                connection = key.data
                answer = connection.read()
                if answer is None:
                    continue
                if connection.state == "sent":
                    connection.send("ReceiveMessage", QueueUrl=self.url, MaxNumberOfMessages=BATCH, WaitTimeSeconds=WAIT)
                    connection.state = "received"
                elif messages := answer.get("Messages"):
                    gone = [{"Id": str(n), "ReceiptHandle": m["ReceiptHandle"]} for n, m in enumerate(messages)]
                    connection.send("DeleteMessageBatch", QueueUrl=self.url, Entries=gone)
                    connection.state = len(gone)
                else:
                    done += connection.state if isinstance(connection.state, int) else 0
                    self.send(connection)
        rate = done / (time.monotonic() - started)
        for connection in connections:
            connection.close()
        return rate


class Moto:
    """moto's server."""

    def __init__(self, program, directory):
        with socket.socket() as place:
            place.bind(("127.0.0.1", 0))
            port = place.getsockname()[1]
        self.http = f"http://127.0.0.1:{port}"
        self.log = open(os.path.join(directory, "moto.log"), "w", encoding="utf-8")
        command = [program, "-H", "127.0.0.1", "-p", str(port)]
        self.process = subprocess.Popen(command, stdout=self.log, stderr=self.log)
        for _ in range(600):
            try:
                urllib.request.urlopen(self.http + "/moto-api/", timeout=5).close()
                return
            except OSError:
                time.sleep(0.05)
        self.stop()
        raise SystemExit(f"moto's server did not start; see {self.log.name}")

    def stop(self):
        self.process.terminate()
        self.process.wait(30)
        self.log.close()


def kinds():
    """The queues that are measured: a name, whether they are FIFO queues, and the number of groups."""
    yield "standard", False, 0
    for is_fifo in (False, True):
        for groups in GROUPS:
            yield f"{'fifo' if is_fifo else 'standard'}, {groups} group{'s' * (groups > 1)}", is_fifo, groups


def measure_rate(options):
    node = Node(options, "rate", {}, **encryption(options))
    moto = Moto(options.moto, options.directory) if options.moto else None
    try:
        if not options.json:
            print("queue                     messages/s  moto's  CPU us/message", flush=True)
        for name, is_fifo, groups in kinds():
            print(f"measuring {name}", file=sys.stderr, flush=True)
            queue, cpu, counted = Queue(Signer(node.http), is_fifo, groups), node.cpu_seconds(), node.metrics()
            rate = queue.work(options.seconds)
            cpu = node.cpu_seconds() - cpu
            deleted = node.metrics()["busbar_queue_messages_deleted_total"] - counted["busbar_queue_messages_deleted_total"]
            other = Queue(Signer(moto.http), is_fifo, groups).work(options.seconds, 1) if moto else None
            result = {
                "benchmark": "queues", "part": "rate", "queue": name, "messages_per_second": round(rate),
                "moto_per_second": None if other is None else round(other), "cpu_us_per_message": round(cpu * 1e6 / deleted, 1),
            }
            if options.json:
                print(json.dumps(result), flush=True)
            else:
                print(
                    f"{name:24}  {result['messages_per_second']:10}  {result['moto_per_second'] or '-':>6}  "
                    f"{result['cpu_us_per_message']:14}", flush=True,
                )
    finally:
        node.stop()
        if moto:
            moto.stop()


def work_counted(node, queue, seconds):
    """The messages a second, all messages that were deleted, and the node's seconds of processor time by thread."""
    deleted, threads = node.metrics()["busbar_queue_messages_deleted_total"], thread_times(node)
    rate = queue.work(seconds)
    times = {name: seconds - threads.get(name, 0) for name, seconds in thread_times(node).items()}
    return rate, node.metrics()["busbar_queue_messages_deleted_total"] - deleted, times


def measure_size(options):
    for is_fifo, groups in ((False, 0), (True, 100)):
        name = f"fifo, {groups} groups" if is_fifo else "standard"
        node = Node(options, "size", {}, **encryption(options))
        try:
            queues = {count: Queue(Signer(node.http), is_fifo, groups) for count in (FEW, options.waiting)}
            for count, queue in queues.items():
                print(f"sending {count} messages to a queue ({name})", file=sys.stderr, flush=True)
                queue.fill(count)
            time.sleep(options.rest)
            rates, deleted, threads = {count: 0 for count in queues}, {count: 0 for count in queues}, {}
            # In turn, so that a slower minute counts for both.
            for count in [FEW, options.waiting, options.waiting, FEW] * options.rounds:
                rate, messages, times = work_counted(node, queues[count], options.seconds)
                rates[count] += rate / (2 * options.rounds)
                deleted[count] += messages
                for thread, seconds in times.items():
                    threads.setdefault(thread, {FEW: 0, options.waiting: 0})[count] += seconds
        finally:
            node.stop()
        few, many = rates.values()
        # Microseconds for a message that is sent, received and deleted, with many messages and with few.
        cpu = {
            thread: [round(times[count] * 1e6 / deleted[count], 1) for count in (options.waiting, FEW)]
            for thread, times in sorted(threads.items())
        }
        cpu = {thread: times for thread, times in cpu.items() if max(times) >= 0.1}
        result = {
            "benchmark": "queues", "part": "size", "queue": name, "waiting": options.waiting, "messages_per_second": round(many),
            "with_1000_per_second": round(few), "rate": round(many / few, 2), "goal": GOAL,
            "cpu_us_by_thread": {thread: times[0] for thread, times in cpu.items()},
            "with_1000_cpu_us_by_thread": {thread: times[1] for thread, times in cpu.items()},
        }
        if options.json:
            print(json.dumps(result), flush=True)
        else:
            print(
                f"{name}: {round(many)} messages/s while {options.waiting} wait, {round(few)} while {FEW} do: "
                f"{result['rate']} of the rate (goal: {GOAL})", flush=True,
            )
            print("  processor time of the node for a message, by thread:")
            for thread, (with_many, with_few) in cpu.items():
                print(f"    {thread:16} {with_many:6} us, {with_few:6} us while {FEW} wait", flush=True)


def main():
    parser = argparse.ArgumentParser(prog="deploy/bench queues", description=__doc__)
    parser.add_argument("--busbar", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--directory", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--moto", help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    parser.add_argument("--part", choices=("rate", "size"), help="only one part")
    parser.add_argument("--seconds", type=int, default=4, help="of each measurement (4)")
    parser.add_argument("--rounds", type=int, default=2, help="of the comparison of sizes (2)")
    parser.add_argument("--rest", type=int, default=0, help="seconds between filling the queues and measuring them (0)")
    parser.add_argument("--waiting", type=int, default=1_000_000, help="the larger number of waiting messages (1000000)")
    parser.add_argument("--unencrypted", action="store_true", help="without encryption at rest")
    options = parser.parse_args()
    os.makedirs(options.directory, exist_ok=True)
    if options.part != "size":
        measure_rate(options)
    if options.part != "rate":
        measure_size(options)


if __name__ == "__main__":
    main()
