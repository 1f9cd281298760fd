"""How much a tenant notices of others on its node.

A quiet tenant puts ten events 20 times a second to each of two new nodes, while another tenant floods one of them. On the other
node (the control), the quiet tenant notices what the flood costs the machine: processor time and disk. Both are measured at the
same time, so whatever else happens on the machine concerns both. Run by deploy/bench.
"""

import argparse
import asyncio
import json
import math
import os
import random
import re
import shutil
import subprocess
import sys
import time
import types

import botocore.credentials
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest

import bench_put

REGION = bench_put.REGION
FLOODER, QUIET = "111122223333", "444455556666"
SECRET = "a-secret-for-benchmarks-of-forty-letters"
KEYS = {FLOODER: "AKIABENCHFLOODER0000", QUIET: "AKIABENCHQUIET000000"}
TARGETS = {"events": "AWSEvents", "sqs": "AmazonSQS"}
CALLS_PER_SECOND = 20
# The p99 beside a flood may be at most so many times that of the control.
GOAL = 1.1
# A call without an answer for so long counts as refused.
PATIENCE = 60


def queue_arn(account, name):
    return f"arn:aws:sqs:{REGION}:{account}:{name}"


class Node(bench_put.Node):
    """A `busbar serve` process with a flooder and a quiet tenant, on fresh data."""

    def __init__(self, options, name, quotas, **more):
        self.data = os.path.join(options.directory, name)
        shutil.rmtree(self.data, ignore_errors=True)
        os.makedirs(self.data)
        accounts = [
            {"id": account, "keys": [{"id": key, "secret": SECRET}], "quotas": quotas if account == FLOODER else {}}
            for account, key in KEYS.items()
        ]
        configuration = {
            "data": os.path.join(self.data, "store"), "listeners": [{"port": 0}], "admin": {"port": 0}, "accounts": accounts,
            "log": {"format": "json"}, "encryption": {"enabled": False}, **more,
        }
        # JSON is YAML too.
        path = os.path.join(self.data, "node.yaml")
        with open(path, "w", encoding="utf-8") as file:
            json.dump(configuration, file)
        self.log = open(os.path.join(options.directory, name + ".log"), "w", encoding="utf-8")
        self.process = subprocess.Popen([options.busbar, "serve", "--config", path], stdout=self.log, stderr=self.log)
        self.http, self.admin = self.addresses()

    def addresses(self):
        """The addresses that the node chose, as its log names them: the API, then health and metrics."""
        deadline = time.monotonic() + 30
        while time.monotonic() < deadline and self.process.poll() is None:
            # A file of its own: to move in the one that the node has too would move where the node writes.
            with open(self.log.name, encoding="utf-8") as log:
                text = log.read()
            if "the node serves" in text:
                return [f"http://127.0.0.1:{port}" for port in re.findall(r"127\.0\.0\.1:(\d+)", text)[:2]]
            time.sleep(0.02)
        self.process.kill()
        raise SystemExit(f"the node did not start; see {self.log.name}")

    def stop(self):
        """Ends the process with SIGTERM; returns its status and how long that took."""
        started = time.monotonic()
        self.process.terminate()
        try:
            status = self.process.wait(60)
        except subprocess.TimeoutExpired:
            self.process.kill()
            status = self.process.wait()
        self.log.close()
        shutil.rmtree(self.data, ignore_errors=True)
        return status, time.monotonic() - started

    def metrics(self):
        return bench_put.Node.metrics(types.SimpleNamespace(http=self.admin))


class Call:
    """One signed call as bytes, which can be sent again for five minutes."""

    def __init__(self, node, account, service, operation, body):
        self.body = body if isinstance(body, bytes) else json.dumps(body).encode()
        request = AWSRequest("POST", node.http + "/", data=self.body)
        request.headers["Content-Type"] = f"application/x-amz-json-1.{1 if service == 'events' else 0}"
        request.headers["X-Amz-Target"] = f"{TARGETS[service]}.{operation}"
        credentials = botocore.credentials.Credentials(KEYS[account], SECRET)
        SigV4Auth(credentials, service, REGION).add_auth(request)
        self.host = node.http.removeprefix("http://")
        self.headers = {name.lower(): value for name, value in request.headers.items()}
        lines = ["POST / HTTP/1.1", f"host: {self.host}", f"content-length: {len(self.body)}"]
        lines += [f"{name}: {value}" for name, value in self.headers.items() if name not in ("host", "content-length")]
        self.bytes = ("\r\n".join(lines) + "\r\n\r\n").encode() + self.body


class Client:
    """Sends calls over as many connections as are needed at a time."""

    def __init__(self):
        self.idle = []

    async def send(self, call):
        """The status and the body of the answer."""
        reader = None
        while self.idle and reader is None:
            reader, writer = self.idle.pop()
            # As the SDKs do, it leaves connections that the node has closed after a while without calls.
            if reader.at_eof():
                writer.close()
                reader = None
        if reader is None:
            host, port = call.host.split(":")
            reader, writer = await asyncio.open_connection(host, int(port))
        writer.write(call.bytes)
        head = await reader.readuntil(b"\r\n\r\n")
        length = re.search(rb"content-length: *(\d+)", head, re.IGNORECASE)
        body = await reader.readexactly(int(length.group(1)) if length else 0)
        self.idle.append((reader, writer))
        return int(head.split(None, 2)[1]), body

    def close(self):
        for _, writer in self.idle:
            writer.close()


async def ask(node, account, service, operation, **body):
    client = Client()
    status, answer = await client.send(Call(node, account, service, operation, body))
    client.close()
    if status != 200:
        raise SystemExit(f"{operation}: {status} {answer.decode()}")
    return json.loads(answer or b"{}")


async def make_route(node, account, targets, is_dead=False):
    """A rule with so many queues as targets, or with buses that cannot be reached."""
    arns = []
    for number in range(targets):
        arns.append(f"arn:aws:events:{REGION}:{999900000000 + number}:event-bus/default")
        if is_dead:
            continue
        arns[-1] = queue_arn(account, f"bench-{number}")
        statement = {
            "Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage",
            "Resource": arns[-1],
        }
        policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
        await ask(node, account, "sqs", "CreateQueue", QueueName=f"bench-{number}", Attributes={"Policy": policy})
    await ask(node, account, "events", "PutRule", Name="bench", EventPattern='{"source":["bench"]}')
    role = {"RoleArn": f"arn:aws:iam::{account}:role/bench"} if is_dead else {}
    entries = [{"Id": str(number), "Arn": arn, **role} for number, arn in enumerate(arns)]
    await ask(node, account, "events", "PutTargets", Rule="bench", Targets=entries)


def small_events():
    entry = {"Source": "bench", "DetailType": "measured", "Detail": "{}"}
    return {"Entries": [entry] * bench_put.ENTRIES}


class Case:
    """What the flooder does, and what it has on the node before."""

    def __init__(self, name, connections=0, targets=1, *, is_dead=False, messages=False, polls=False, quotas=None):
        self.name, self.connections, self.targets = name, connections, targets
        self.is_dead, self.messages, self.polls, self.quotas = is_dead, messages, polls, quotas or {}

    async def prepare(self, node, options):
        await make_route(node, FLOODER, self.targets, self.is_dead)
        if self.messages:
            call = Call(node, FLOODER, "events", "PutEvents", small_events())
            # A flooder may be refused something, so this takes one load or more.
            while (left := options.messages - node.metrics().get("busbar_events_accepted_total", 0)) > 0:
                calls = max(self.connections, -(-left // bench_put.ENTRIES))
                await run(load_command(call, self.connections, options, ["-n", str(calls)]))
            await settle(node)

    def call(self, node):
        url = f"{node.http}/{FLOODER}/bench-0"
        if self.polls:
            return Call(node, FLOODER, "sqs", "ReceiveMessage", {"QueueUrl": url, "WaitTimeSeconds": 20})
        if self.messages:
            return Call(node, FLOODER, "sqs", "ReceiveMessage", {"QueueUrl": url, "MaxNumberOfMessages": 10})
        return Call(node, FLOODER, "events", "PutEvents", bench_put.request_body())


CASES = [
    Case("alone"),
    *[Case(f"flood-{count}-{targets}", count, targets) for count in (32, 512, 2048) for targets in (1, 5)],
    Case("dead-target", 32, is_dead=True),
    Case("large-queue", 32, messages=True),
    Case("long-polls", 1000, polls=True),
    Case("full-storage", 32, quotas={"storedMegabytes": 1}),
]


def load_command(call, connections, options, how_long):
    path = os.path.join(options.directory, "body.json")
    with open(path, "wb") as file:
        file.write(call.body)
    command = ["h2load", "--h1", "-t", "1", "-c", str(connections), "-d", path, *how_long]
    for name, value in call.headers.items():
        command += ["-H", f"{name}: {value}"]
    return command + [f"http://{call.host}/"]


async def run(command):
    process = await asyncio.create_subprocess_exec(*command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    output, _ = await process.communicate()
    if process.returncode != 0:
        raise SystemExit(f"{command[0]} failed: {output.decode()}")


async def settle(node, seconds=300):
    """Waits until no delivery waits."""
    deadline = time.monotonic() + seconds
    while node.metrics()["busbar_deliveries_waiting"] > 0:
        if time.monotonic() > deadline:
            raise SystemExit("deliveries do not end")
        await asyncio.sleep(0.02)


async def be_quiet(node, seconds, delay=0):
    """The quiet tenant's calls: for each, the second when it was due, whether it was refused and its milliseconds since then."""
    client, found = Client(), []
    sign = lambda: (Call(node, QUIET, "events", "PutEvents", bench_put.request_body()), time.monotonic())
    call, signed = sign()

    async def one(due):
        nonlocal call, signed
        await asyncio.sleep(due - time.monotonic())
        if due > signed + bench_put.LONGEST_SECONDS:
            call, signed = sign()
        try:
            status, body = await asyncio.wait_for(client.send(call), PATIENCE)
            is_refused = status != 200 or json.loads(body)["FailedEntryCount"] > 0
        except (OSError, EOFError, asyncio.TimeoutError):
            is_refused = True
        found.append((int(due), is_refused, (time.monotonic() - due) * 1000))

    start = time.monotonic() + 0.1 + delay
    await asyncio.gather(*[one(start + number / CALLS_PER_SECOND) for number in range(int(seconds * CALLS_PER_SECOND))])
    client.close()
    return found


async def hold_flood(case, node, seconds, options):
    """Floods a node for so long. Signatures expire, so there may be several loads, one after the other."""
    end = time.monotonic() + seconds
    while (left := math.ceil(end - time.monotonic())) > 0:
        duration = min(left, bench_put.LONGEST_SECONDS)
        command = load_command(case.call(node), case.connections, options, ["-D", str(duration)])
        started = time.monotonic()
        load = await asyncio.create_subprocess_exec(*command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            await load.wait()
        finally:
            if load.returncode is None:
                load.terminate()
                await load.wait()
        if time.monotonic() - started < duration - 1:
            return


async def measure(case, options):
    """Measures the quiet tenant on the flooded node and on another one; returns the calls to each, and what became of the first."""
    nodes = [Node(options, name, case.quotas) for name in (("node", "other") if case.connections > 0 else ("node",))]
    hit, flood, stop = nodes[0], None, (0, 0)
    try:
        for node in nodes:
            await make_route(node, QUIET, 1)
        await case.prepare(hit, options)
        # Creates what the first calls create, such as caches and files.
        await asyncio.gather(*[be_quiet(node, 1) for node in nodes])
        before = hit.memory_megabytes("VmRSS")
        if case.connections > 0:
            flood = asyncio.create_task(hold_flood(case, hit, options.seconds + 3, options))
            await asyncio.sleep(1)
        accepted, started = hit.metrics().get("busbar_events_accepted_total", 0), time.monotonic()
        # The nodes get their calls in turn, so that these do not wait for each other here.
        delays = [number / len(nodes) / CALLS_PER_SECOND for number in range(len(nodes))]
        calls = await asyncio.gather(*[be_quiet(node, options.seconds, delay) for node, delay in zip(nodes, delays)])
        if flood and flood.done():
            raise SystemExit(f"the flood ended too early: {flood.exception() or 'h2load stopped'}")
        accepted = hit.metrics().get("busbar_events_accepted_total", 0) - accepted
        facts = {"events_per_second": round(accepted / (time.monotonic() - started))}
        if options.rest > 0:
            if flood:
                await flood
            await asyncio.sleep(options.rest)
        facts["grown_mb"] = round(hit.memory_megabytes("VmRSS") - before, 1)
        # Unless it rests, the node ends while the flood goes on.
        stop = hit.stop()
    finally:
        for node in nodes:
            if node.process.poll() is None:
                node.stop()
        if flood:
            flood.cancel()
            await asyncio.wait([flood])
    return calls, {**facts, "stop_status": stop[0], "stop_seconds": round(stop[1], 2)}


def part_of(values, share):
    """The value below which so many hundredths are."""
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, len(ordered) * share // 100)]


def p99_of(calls):
    return part_of([duration for _, _, duration in calls], 99)


def range_of_ratio(beside, control):
    """Where the ratio of both p99s would be in nine of ten such measurements.

    The seconds of the measurement are drawn anew many times. Calls of the same second wait for the same things, so they stay
    together.
    """
    seconds = {}
    for index, calls in enumerate((beside, control)):
        for call in calls:
            seconds.setdefault(call[0], ([], []))[index].append(call)
    chance, pairs, ratios = random.Random(1), list(seconds.values()), []
    for _ in range(400):
        drawn = chance.choices(pairs, k=len(pairs))
        ratios.append(p99_of([c for pair in drawn for c in pair[0]]) / p99_of([c for pair in drawn for c in pair[1]]))
    return part_of(ratios, 5), part_of(ratios, 95)


def verdict(refused, low, high):
    """Whether the goal is reached; `unclear` if only a longer measurement can tell."""
    if refused > 0 or low > GOAL:
        return "no"
    return "yes" if high <= GOAL else "unclear"


def report(case, beside, control, node, options):
    found = {
        "benchmark": "fairness", "case": case.name, "calls": len(beside), "refused": sum(call[1] for call in beside),
        "p50_ms": round(part_of([duration for _, _, duration in beside], 50), 1), "p99_ms": round(p99_of(beside), 1),
    }
    if control:
        low, high = range_of_ratio(beside, control)
        found |= {
            "control_p99_ms": round(p99_of(control), 1), "ratio": round(p99_of(beside) / p99_of(control), 2),
            "ratio_low": round(low, 2), "ratio_high": round(high, 2), "reached": verdict(found["refused"], low, high),
        }
    found |= node
    if options.json:
        print(json.dumps(found), flush=True)
        return
    between = f"{found['ratio_low']}-{found['ratio_high']}" if control else "-"
    print(
        f"{case.name:14} {found['calls']:6} {found['refused']:8} {found['p50_ms']:8} {found['p99_ms']:8} "
        f"{found.get('control_p99_ms', '-'):>12} {found.get('ratio', '-'):>7} {between:>11} {found.get('reached', '-'):>8} "
        f"{found['events_per_second']:9} {found['grown_mb']:9} {found['stop_seconds']:7} {found['stop_status']:7}",
        flush=True,
    )


async def measure_all(cases, options):
    beside, control, nodes = {}, {}, {}
    for number in range(options.rounds):
        for case in cases:
            print(f"round {number + 1}: {case.name}", file=sys.stderr, flush=True)
            calls, nodes[case.name] = await measure(case, options)
            beside.setdefault(case.name, []).extend(calls[0])
            if len(calls) > 1:
                control.setdefault(case.name, []).extend(calls[1])
    if not options.json:
        print(
            "case            calls  refused   p50 ms   p99 ms  control p99   ratio     between  reached  events/s  grown MB  "
            "stop s  status", flush=True,
        )
    for case in cases:
        report(case, beside[case.name], control.get(case.name), nodes[case.name], options)


def main():
    names = ", ".join(case.name for case in CASES)
    parser = argparse.ArgumentParser(prog="deploy/bench fairness", description=__doc__, epilog=f"The cases: {names}.")
    parser.add_argument("--busbar", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--directory", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    parser.add_argument("--cases", help="some of the cases, with commas (all)")
    parser.add_argument("--seconds", type=int, default=60, help="of each measurement (60)")
    parser.add_argument("--rounds", type=int, default=2, help="measurements of each case (2)")
    parser.add_argument("--messages", type=int, default=1_000_000, help="in the large queue (1000000)")
    parser.add_argument("--rest", type=int, default=0, help="seconds after each flood, before the memory is read (0)")
    options = parser.parse_args()
    chosen = options.cases.split(",") if options.cases else [case.name for case in CASES]
    if unknown := set(chosen) - {case.name for case in CASES}:
        parser.error(f"unknown cases: {', '.join(sorted(unknown))}; there are {names}")
    if min(options.seconds, options.rounds, options.messages) < 1 or options.rest < 0:
        parser.error("--seconds, --rounds and --messages must be at least 1, and --rest not below 0")
    os.makedirs(options.directory, exist_ok=True)
    asyncio.run(measure_all([case for case in CASES if case.name in chosen], options))


if __name__ == "__main__":
    main()
