"""What many schedules cost, and what happens when many are due in the same second.

`size`: fills a node with schedules over many connections. Then creates single ones there and on a node with 1,000, in turn, and
restarts the node and an empty one, in turn: the time until they serve, and their memory.

`burst`: one-time schedules for the same second. The time until all are durable, and until all messages are in the queue; and
what another tenant, which puts ten events 100 times a second, notices of it.

Run by deploy/bench.
"""

import argparse
import asyncio
import datetime
import hashlib
import hmac
import json
import math
import multiprocessing
import os
import re
import selectors
import socket
import statistics
import subprocess
import sys
import time
import urllib.request

import bench_put
from bench_fairness import FLOODER as ACCOUNT
from bench_fairness import KEYS, PATIENCE, QUIET, REGION, SECRET, Call, Client, Node, ask, make_route, part_of, queue_arn

FEW = 1_000
PROCESSES, CONNECTIONS = 2, 48
GOAL_CREATION, GOAL_START_SECONDS, GOAL_MEGABYTES, GOAL_DURABLE_SECONDS, GOAL_P99 = 1.2, 3, 100, 1, 2
CALLS_PER_SECOND = 100
# The other tenant is measured for so long before a burst.
QUIET_SECONDS = 5
FAR_AWAY = datetime.datetime(2150, 1, 1)


class DurableNode(Node):
    """A node that can be restarted with its data."""

    def __init__(self, options, name):
        super().__init__(options, name, {}, limits={"schedulesPerAccount": 100_000_000})
        self.busbar = options.busbar

    def restart(self):
        """Returns the seconds from the start of the process until it serves, and its resident memory in MB a while later."""
        self.process.terminate()
        self.process.wait(120)
        self.log.close()
        self.log = open(self.log.name, "w", encoding="utf-8")
        command = [self.busbar, "serve", "--config", os.path.join(self.data, "node.yaml")]
        started = time.monotonic()
        self.process = subprocess.Popen(command, stdout=self.log, stderr=self.log)
        self.http, self.admin = self.addresses()
        took = time.monotonic() - started
        time.sleep(3)
        return took, self.memory_megabytes("VmRSS")

    def count(self, series, account=None):
        """The sum of a series, for one account if it has accounts."""
        with urllib.request.urlopen(self.admin + "/metrics", timeout=30) as answer:
            text = answer.read().decode()
        label = f'account="{account}"' if account else ""
        lines = [line for line in text.splitlines() if re.match(rf"{series}[{{ ]", line) and label in line]
        return sum(int(line.rpartition(" ")[2]) for line in lines)


class Signer:
    """Signs requests for the scheduler in a few microseconds; botocore needs much longer."""

    def __init__(self, url, account):
        self.host, self.account, self.renewed = url.removeprefix("http://"), account, -math.inf

    def _renew(self):
        self.renewed = time.monotonic()
        self.date = f"{datetime.datetime.now(datetime.timezone.utc):%Y%m%dT%H%M%SZ}"
        self.scope = f"{self.date[:8]}/{REGION}/scheduler/aws4_request"
        self.key = f"AWS4{SECRET}".encode()
        for word in self.scope.split("/"):
            self.key = hmac.digest(self.key, word.encode(), "sha256")

    def request(self, method, path, body=b""):
        """The bytes of a request."""
        if time.monotonic() - self.renewed > 60:
            self._renew()
        headers = f"content-type:application/json\nhost:{self.host}\nx-amz-date:{self.date}\n"
        names = "content-type;host;x-amz-date"
        canonical = f"{method}\n{path}\n\n{headers}\n{names}\n{hashlib.sha256(body).hexdigest()}"
        text = f"AWS4-HMAC-SHA256\n{self.date}\n{self.scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"
        signature = hmac.digest(self.key, text.encode(), "sha256").hex()
        return (
            f"{method} {path} HTTP/1.1\r\nhost: {self.host}\r\ncontent-type: application/json\r\nx-amz-date: {self.date}\r\n"
            f"authorization: AWS4-HMAC-SHA256 Credential={KEYS[self.account]}/{self.scope}, SignedHeaders={names}, "
            f"Signature={signature}\r\ncontent-length: {len(body)}\r\n\r\n"
        ).encode() + body


def schedule_body(number, time_of_all=None):
    """CreateSchedule's body for a schedule that is due at a time of its own, or at the time of all."""
    due = time_of_all or FAR_AWAY + datetime.timedelta(minutes=number % 5_000_000)
    return (
        f'{{"ScheduleExpression":"at({due:%Y-%m-%dT%H:%M:%S})","FlexibleTimeWindow":{{"Mode":"OFF"}},'
        f'"Target":{{"Arn":"{queue_arn(ACCOUNT, "burst")}","RoleArn":"arn:aws:iam::{ACCOUNT}:role/bench",'
        f'"Input":"{{\\"order\\":{number},\\"customer\\":\\"c-1234\\",\\"note\\":\\"a reminder of the usual size\\"}}"}}}}'
    ).encode()


def answer_of(data):
    """The status and the body of a complete answer, otherwise None."""
    head, end, body = data.partition(b"\r\n\r\n")
    if not end:
        return None
    length = re.search(rb"content-length: *(\d+)", head, re.IGNORECASE)
    return (int(head[9:12]), body) if len(body) >= (int(length.group(1)) if length else 0) else None


def create_part(ready, url, prefix, numbers, time_of_all):
    """Creates schedules over many connections, with one request at a time on each."""
    ready.wait(60)
    signer, poll, numbers = Signer(url, ACCOUNT), selectors.DefaultSelector(), iter(numbers)
    host, port = signer.host.split(":")

    def send(connection, number):
        connection.sendall(signer.request("POST", f"/schedules/{prefix}-{number}", schedule_body(number, time_of_all)))
        return [number, b""]

    def send_next(connection):
        """What is under way on the connection then; None after the last schedule."""
        number = next(numbers, None)
        return None if number is None else send(connection, number)

    for _ in range(CONNECTIONS):
        connection = socket.create_connection((host, int(port)))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if state := send_next(connection):
            poll.register(connection, selectors.EVENT_READ, state)
    while poll.get_map():
        for key, _ in poll.select():
            received = key.fileobj.recv(65_536)
            key.data[1] += received
            answer = answer_of(key.data[1])
            if answer is None:
                if not received:
                    raise SystemExit(f"the node closed a connection: {key.data[1]}")
                continue
            if answer[0] not in (200, 429, 503) and b"Throttling" not in key.data[1]:
                raise SystemExit(f"a schedule was refused: {answer}")
            # What was refused only for now comes again.
            state = send_next(key.fileobj) if answer[0] == 200 else send(key.fileobj, key.data[0])
            if state:
                poll.modify(key.fileobj, selectors.EVENT_READ, state)
            else:
                poll.unregister(key.fileobj)
                key.fileobj.close()


def create(node, prefix, count, time_of_all=None):
    """Creates so many schedules; returns how long that took."""
    context = multiprocessing.get_context("spawn")
    ready = context.Barrier(PROCESSES + 1)
    parts = [
        context.Process(target=create_part, args=(ready, node.http, prefix, range(n, count, PROCESSES), time_of_all))
        for n in range(PROCESSES)
    ]
    for part in parts:
        part.start()
    ready.wait(60)
    started = time.monotonic()
    for part in parts:
        part.join()
    if any(part.exitcode != 0 for part in parts):
        raise SystemExit("not all schedules were created")
    return time.monotonic() - started


class Single:
    """One request after the other, on one connection."""

    def __init__(self, node):
        self.signer = Signer(node.http, ACCOUNT)
        host, port = self.signer.host.split(":")
        self.connection = socket.create_connection((host, int(port)))
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def send(self, method, path, body=b""):
        """Returns the milliseconds until the answer."""
        request, data = self.signer.request(method, path, body), b""
        started = time.perf_counter()
        self.connection.sendall(request)
        while (answer := answer_of(data)) is None:
            received = self.connection.recv(65_536)
            if not received:
                raise SystemExit(f"the node closed a connection: {data}")
            data += received
        if answer[0] != 200:
            raise SystemExit(f"{method} {path}: {answer}")
        return (time.perf_counter() - started) * 1000

    def create(self, number):
        """Creates a schedule, and deletes it so that their number stays."""
        took = self.send("POST", f"/schedules/single-{number}", schedule_body(number))
        self.send("DELETE", f"/schedules/single-{number}")
        return took


def say(text):
    print(text, file=sys.stderr, flush=True)


def measure_size(options, report):
    nodes = []
    try:
        nodes = [DurableNode(options, name) for name in ("few", "many")]
        few, many = nodes
        say(f"creating {options.count} schedules")
        took = create(many, "many", options.count)
        report(f"schedules created a second, of {options.count}", round(options.count / took))
        # The node without schedules comes first, because it gets some afterwards.
        starts = {node: [] for node in nodes}
        for number in range(options.rounds):
            say(f"restart {number + 1} of {options.rounds}")
            for node in nodes:
                starts[node].append(node.restart())
        (_, memory), (start, more) = ([statistics.median(found) for found in zip(*starts[node])] for node in nodes)
        report("seconds until it serves", round(start, 2), GOAL_START_SECONDS)
        report("resident memory, MB more than without schedules", round(more - memory, 1), GOAL_MEGABYTES)
        create(few, "few", min(FEW, options.count))
        say("creating single schedules")
        singles = [Single(node) for node in nodes]
        for number in range(50):
            for single in singles:
                single.create(number)
        times = [[single.create(number) for single in singles] for number in range(options.samples)]
        few_ms, many_ms = (statistics.median(found) for found in zip(*times))
        report(f"ms to create one beside {FEW}, median", round(few_ms, 2))
        report(f"ms to create one beside {options.count}, median", round(many_ms, 2))
        report("ratio of both", round(many_ms / few_ms, 2), GOAL_CREATION)
    finally:
        for node in nodes:
            node.stop()


async def be_quiet(node, begin, is_over):
    """The other tenant's calls from a moment on: for each, when it was due, and the milliseconds from then to the answer."""
    client, call, found, calls = Client(), Call(node, QUIET, "events", "PutEvents", bench_put.request_body()), [], []

    async def one(due):
        status, body = await asyncio.wait_for(client.send(call), PATIENCE)
        if status != 200 or json.loads(body)["FailedEntryCount"] > 0:
            raise SystemExit(f"a call of the other tenant was refused: {status} {body.decode()}")
        found.append((due, (time.time() - due) * 1000))

    due = begin
    while not is_over():
        await asyncio.sleep(due - time.time())
        calls.append(asyncio.create_task(one(due)))
        due += 1 / CALLS_PER_SECOND
    await asyncio.gather(*calls)
    client.close()
    return found


async def burst(node, number, options):
    """Schedules for one second; returns the seconds until all are durable and all have arrived, and the calls of the other
    tenant before and meanwhile."""
    # So that all are there before the other tenant begins.
    due = math.ceil(time.time()) + options.lead + QUIET_SECONDS
    taken = node.count("busbar_schedule_occurrences_total") + options.burst
    arrived = node.count("busbar_deliveries_delivered_total", ACCOUNT) + options.burst
    create(node, f"burst-{number}", options.burst, datetime.datetime.fromtimestamp(due, datetime.timezone.utc))
    if time.time() > due - QUIET_SECONDS:
        raise SystemExit("creating the schedules took too long; use a larger --lead")
    ends = []

    async def watch():
        await asyncio.sleep(due - QUIET_SECONDS - time.time())
        for series, account, goal in (
            ("busbar_schedule_occurrences_total", None, taken), ("busbar_deliveries_delivered_total", ACCOUNT, arrived),
        ):
            while await asyncio.to_thread(node.count, series, account) < goal:
                if time.time() > due + 60:
                    raise SystemExit(f"{series} does not reach {goal} within a minute")
                await asyncio.sleep(0.02)
            ends.append(time.time())
        # Some calls are due even if there are few schedules.
        await asyncio.sleep(due + 0.2 - time.time())

    watching = asyncio.create_task(watch())
    calls = await be_quiet(node, due - QUIET_SECONDS, watching.done)
    await watching
    before = [took for moment, took in calls if moment < due - 0.2]
    meanwhile = [took for moment, took in calls if due <= moment <= max(ends[1], due + 0.1)]
    return ends[0] - due, ends[1] - due, before, meanwhile


async def measure_burst(options, report):
    node = DurableNode(options, "burst")
    try:
        await make_route(node, QUIET, 1)
        await ask(node, ACCOUNT, "sqs", "CreateQueue", QueueName="burst")
        found = []
        for number in range(options.rounds):
            say(f"burst {number + 1} of {options.rounds}")
            found.append(await burst(node, number, options))
    finally:
        node.stop()
    durable, arrived, before, meanwhile = zip(*found)
    report(f"seconds until {options.burst} are durable, median", round(statistics.median(durable), 2), GOAL_DURABLE_SECONDS)
    report("seconds until all are in the queue, median", round(statistics.median(arrived), 2))
    quiet, loud = (part_of([took for part in parts for took in part], 99) for parts in (before, meanwhile))
    report("ms of PutEvents of another tenant before, p99", round(quiet, 1))
    report("ms of PutEvents of another tenant meanwhile, p99", round(loud, 1))
    report("ratio of both", round(loud / quiet, 2), GOAL_P99)


def main():
    parser = argparse.ArgumentParser(
        prog="deploy/bench schedules", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--busbar", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--directory", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    parser.add_argument("--part", choices=["size", "burst"], help="one of both (both)")
    parser.add_argument("--count", type=int, default=1_000_000, help="schedules of the full node (1000000)")
    parser.add_argument("--samples", type=int, default=500, help="single schedules on each node (500)")
    parser.add_argument("--burst", type=int, default=10_000, help="schedules for the same second (10000)")
    parser.add_argument("--lead", type=int, default=15, help="seconds for creating these (15)")
    parser.add_argument("--rounds", type=int, default=5, help="restarts, and bursts (5)")
    options = parser.parse_args()
    if min(options.count, options.samples, options.burst, options.lead, options.rounds) < 1:
        parser.error("all numbers must be at least 1")
    os.makedirs(options.directory, exist_ok=True)

    def report(what, value, goal=None):
        reached = None if goal is None else value <= goal
        if options.json:
            found = {"benchmark": "schedules", "what": what, "value": value, "goal": goal, "reached": reached}
            print(json.dumps(found), flush=True)
        else:
            verdict = "" if goal is None else f"  {goal:>5}  {'yes' if reached else 'NO'}"
            print(f"{what:56}{value:>10}{verdict}", flush=True)

    if not options.json:
        print(f"{'':56}{'result':>10}   goal  reached", flush=True)
    if options.part != "burst":
        measure_size(options, report)
    if options.part != "size":
        asyncio.run(measure_burst(options, report))


if __name__ == "__main__":
    main()
