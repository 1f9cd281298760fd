"""Events for HTTP endpoints: how many a second, and what endpoints that hang cost the others.

`rate`: PutEvents with ten signed entries, durable, for a rule with an API destination on this machine. In turn, h2load
posts the same bodies to the same server. Over HTTP/1.1 and over HTTP/2 with TLS.

`isolation`: 1,000 API destinations, each with an address of its own. The time from PutEvents to the arrival at 900 of them,
while the other 100 answer, and while they take connections and never answer. Each measurement has a new node.

Run by deploy/bench.
"""

import argparse
import asyncio
import contextlib
import json
import multiprocessing
import os
import re
import socket
import statistics
import subprocess
import sys
import time

import bench_put
from bench_fairness import FLOODER as ACCOUNT
from bench_fairness import Call, Client, Node, ask, load_command, p99_of, part_of, range_of_ratio, run, settle
from bench_fairness import verdict as verdict_of_ratio
from end_to_end_servers import root_key
from put_comparison import range_of_median, verdict

ROLE = f"arn:aws:iam::{ACCOUNT}:role/bench"
TARGETS_PER_RULE = 5
PROTOCOLS: list[str] = ["http/1.1", "h2"]
# The rate of a destination is no subject here.
UNLIMITED = 1_000_000
GOAL_RATE, GOAL_ISOLATION = 0.5, 1.1
# What the threads of a node do, by the beginning of their names.
THREADS = {
    "busbar-shard": "shard: takes events in, and decides about deliveries",
    "busbar-targets": "connections to targets",
    "busbar-journal": "writes events to the disk",
}


def encryption(options):
    return {} if options.unencrypted else root_key(options.directory)


def start_node(options, name, encrypted=None):
    key = os.path.join(options.directory, "sealing.key")
    with open(key, "w", encoding="ascii") as file:
        file.write("5a" * 32)
    endpoints = {
        "allowedNetworks": ["127.0.0.0/8"], "authorities": os.path.join(options.certs, "ca.pem"), "sealingKeyFile": key,
    }
    return Node(options, name, {}, endpoints=endpoints, **(encrypted or encryption(options)))


async def make_connection(node):
    parameters = {"ApiKeyAuthParameters": {"ApiKeyName": "x-key", "ApiKeyValue": "bench"}}
    answer = await ask(
        node, ACCOUNT, "events", "CreateConnection", Name="bench", AuthorizationType="API_KEY", AuthParameters=parameters
    )
    return answer["ConnectionArn"]


async def make_rule(node, connection, name, pattern, urls):
    """A rule that sends to so many API destinations."""
    await ask(node, ACCOUNT, "events", "PutRule", Name=name, EventPattern=json.dumps(pattern))
    targets = []
    for number, url in enumerate(urls):
        destination = await ask(
            node, ACCOUNT, "events", "CreateApiDestination", Name=f"{name}-{number}", ConnectionArn=connection,
            InvocationEndpoint=url, HttpMethod="POST", InvocationRateLimitPerSecond=UNLIMITED,
        )
        targets.append({"Id": str(number), "Arn": destination["ApiDestinationArn"], "RoleArn": ROLE})
    await ask(node, ACCOUNT, "events", "PutTargets", Rule=name, Targets=targets)


# Rate


class Sink:
    """A server that answers every POST with 200 and does nothing else."""

    def __init__(self, options, protocol):
        self.log = open(os.path.join(options.directory, "sink.log"), "w", encoding="utf-8")
        if protocol == "http/1.1":
            self.process = subprocess.Popen(
                [options.sink], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log, text=True
            )
            self.url = f"http://127.0.0.1:{int(self.process.stdout.readline())}/events"
            return
        files = os.path.join(options.directory, "files")
        os.makedirs(files, exist_ok=True)
        open(os.path.join(files, "events"), "w", encoding="ascii").close()
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        key, certificate = (os.path.join(options.certs, name) for name in ("node.key", "node.pem"))
        command = ["nghttpd", "-a", "127.0.0.1", "-d", files, "-n", "1", "-m", "256", str(port), key, certificate]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=self.log, stderr=self.log)
        self.url = f"https://127.0.0.1:{port}/events"
        while not self._listens(port):
            if self.process.poll() is not None:
                raise SystemExit(f"nghttpd did not start; see {self.log.name}")

    @staticmethod
    def _listens(port):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    def stop(self):
        self.process.terminate()
        self.process.wait()
        self.log.close()


def event_body():
    """An event as the sink gets it."""
    entry = json.loads(bench_put.request_body())["Entries"][0]
    event = {
        "version": "0", "id": "0" * 36, "detail-type": entry["DetailType"], "source": entry["Source"], "account": ACCOUNT,
        "time": "2026-01-01T00:00:00Z", "region": bench_put.REGION, "resources": entry["Resources"],
        "detail": json.loads(entry["Detail"]),
    }
    return json.dumps(event, separators=(",", ":")).encode()


async def post(sink, protocol, options):
    """h2load's requests a second to the sink."""
    path = os.path.join(options.directory, "event.json")
    with open(path, "wb") as file:
        file.write(event_body())
    command = ["h2load", "-t", "1", "-D", str(options.seconds), "-d", path, "-H", "content-type: application/json"]
    command += ["--h1", "-c", "64"] if protocol == "http/1.1" else ["-c", "1", "-m", "100"]
    process = await asyncio.create_subprocess_exec(*command, sink.url, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    output = (await process.communicate())[0].decode()
    rate = re.search(r"finished in .*?, ([\d.]+) req/s", output)
    good = re.search(r"status codes: (\d+) 2xx, 0 3xx, 0 4xx, 0 5xx", output)
    if process.returncode != 0 or not rate or not good:
        raise SystemExit(f"h2load failed: {output}")
    return float(rate.group(1))


def thread_times(node):
    """Seconds of processor time by the name of the threads."""
    times, folder = {}, f"/proc/{node.process.pid}/task"
    for thread in os.listdir(folder):
        try:
            with open(f"{folder}/{thread}/stat", encoding="ascii") as file:
                head, _, rest = file.read().rpartition(") ")
        except OSError:
            continue  # The thread has ended.
        name = head.partition("(")[2]
        ticks = sum(int(word) for word in rest.split()[11:13])
        times[name] = times.get(name, 0) + ticks / os.sysconf("SC_CLK_TCK")
    return times


async def put(node, options, seconds):
    """Puts events for so long and waits until the sink has them; events a second, and processor time of the node for each."""
    call = Call(node, ACCOUNT, "events", "PutEvents", bench_put.request_body())
    before, threads, cpu, started = node.metrics(), thread_times(node), node.cpu_seconds(), time.monotonic()
    await run(load_command(call, options.connections, options, ["-D", str(seconds)]))
    # The node may take in the last calls only when h2load has ended, or even during the next measurement. So the totals are compared.
    delivered, accepted, deadline = 0, 1, time.monotonic() + 60
    while delivered != accepted and time.monotonic() < deadline:
        await settle(node)
        took, after = time.monotonic() - started, node.metrics()
        delivered = after["busbar_deliveries_delivered_total"]
        accepted = after["busbar_events_accepted_total"]
    events = delivered - before.get("busbar_deliveries_delivered_total", 0)
    if delivered != accepted or events == 0:
        raise SystemExit(f"{accepted} events were accepted and {delivered} delivered, {events} of them in this measurement")
    stages = {name: seconds - threads.get(name, 0) for name, seconds in thread_times(node).items()}
    return {
        "rate": events / took, "cpu_us": (node.cpu_seconds() - cpu) * 1e6 / events,
        "stages": {name: seconds * 1e6 / events for name, seconds in stages.items()},
    }


async def measure_rate(protocol, options):
    """A result for each build. Their nodes run throughout, and take turns with h2load in alternating order."""
    programs = {"busbar": options.busbar} | ({"baseline": options.baseline} if options.baseline else {})
    found = {side: [] for side in ("busbar", "h2load", "baseline") if side == "h2load" or side in programs}
    with contextlib.ExitStack() as running:
        sink, nodes = Sink(options, protocol), {}
        running.callback(sink.stop)
        # One root key serves all nodes.
        settings = encryption(options)
        for server, program in programs.items():
            node = nodes[server] = start_node(argparse.Namespace(**vars(options) | {"busbar": program}), server, settings)
            running.callback(node.stop)
            await make_rule(node, await make_connection(node), "bench", {"source": ["bench"]}, [sink.url])
            # Creates what the first events create, such as the files of the journal.
            await put(node, options, 1)
        for number in range(options.rounds):
            print(f"{protocol}: round {number + 1} of {options.rounds}", file=sys.stderr, flush=True)
            for side in reversed(found) if number % 2 else found:
                found[side].append(await (put(nodes[side], options, options.seconds) if side in nodes else post(sink, protocol, options)))
    return [summarize_rate(protocol, server, found[server], found["h2load"]) for server in programs]


def summarize_rate(protocol: str, server: str, puts: list[dict], posts: list[float]) -> dict:
    stages = {}
    for one in puts:
        for name, value in one["stages"].items():
            stages[name] = stages.get(name, 0) + value / len(puts)
    rate, control = statistics.median(one["rate"] for one in puts), statistics.median(posts)
    # The speed of a machine changes within minutes, so each measurement is compared with the one beside it.
    ratios = [one["rate"] / beside for one, beside in zip(puts, posts)]
    low, high = range_of_median(ratios)
    return {
        "benchmark": "targets", "part": "rate", "protocol": protocol, "server": server, "events_per_second": round(rate),
        "rates": [round(one["rate"]) for one in puts],
        "h2load_per_second": round(control), "ratio": round(statistics.median(ratios), 2),
        "ratio_low": round(low, 2), "ratio_high": round(high, 2), "goal": GOAL_RATE,
        "reached": verdict(low, high, GOAL_RATE),
        "cpu_us_per_event": round(statistics.median(one["cpu_us"] for one in puts), 1),
        "cpu_us_by_thread": {name: round(value, 1) for name, value in sorted(stages.items()) if value >= 0.1},
    }


# Isolation


class Endpoint(asyncio.Protocol):
    """Answers requests and notes when they came, or takes them and never answers."""

    def __init__(self, number, is_hanging, arrivals):
        self.number, self.is_hanging, self.arrivals, self.bytes = number, is_hanging, arrivals, b""

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        if self.is_hanging:
            return
        self.bytes += data
        while (end := self.bytes.find(b"\r\n\r\n")) >= 0:
            length = int(re.search(rb"content-length: *(\d+)", self.bytes[:end], re.IGNORECASE).group(1))
            if len(self.bytes) < end + 4 + length:
                return
            call = re.search(rb'"call":(\d+)', self.bytes[end:])
            self.arrivals.append((int(call.group(1)), self.number, time.monotonic()))
            self.bytes = self.bytes[end + 4 + length:]
            self.transport.write(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")


def serve_endpoints(pipe, destinations, hanging):
    """A process with an endpoint on an address of its own for each destination. Tells the URLs, and in the end the arrivals."""

    async def serve():
        loop, arrivals, urls = asyncio.get_running_loop(), [], []
        for number in range(destinations):
            address = f"127.1.{number // 250}.{number % 250 + 1}"
            # The hanging ones are spread over the rules.
            is_hanging = number * hanging // destinations != (number + 1) * hanging // destinations
            server = await loop.create_server(lambda n=number, h=is_hanging: Endpoint(n, h, arrivals), address, 0)
            urls.append(f"http://{address}:{server.sockets[0].getsockname()[1]}/")
        pipe.send(urls)
        await loop.run_in_executor(None, pipe.recv)
        pipe.send(arrivals)

    asyncio.run(serve())


async def put_paced(node, options, rules, first, seconds):
    """Puts events at a steady pace, each for one rule; returns when each call was due."""
    calls = []
    for number in range(int(seconds * options.calls)):
        entries = []
        for entry in range(bench_put.ENTRIES):
            rule = (number * bench_put.ENTRIES + entry) % rules
            detail = json.dumps({"rule": rule, "call": first + number, "note": "n" * 900}, separators=(",", ":"))
            entries.append({"Source": "bench", "DetailType": "measured", "Detail": detail})
        calls.append(Call(node, ACCOUNT, "events", "PutEvents", {"Entries": entries}))
    client, start, due = Client(), time.monotonic() + 0.1, {}

    async def one(number, call):
        due[first + number] = start + number / options.calls
        await asyncio.sleep(due[first + number] - time.monotonic())
        status, body = await client.send(call)
        if status != 200 or json.loads(body)["FailedEntryCount"]:
            raise SystemExit(f"PutEvents: {status} {body.decode()}")

    await asyncio.gather(*[one(number, call) for number, call in enumerate(calls)])
    client.close()
    return due


async def measure_isolation(options, hanging):
    """For each arrival at the endpoints that never hang: the second when its call was due, and the milliseconds since then."""
    pipe, other = multiprocessing.Pipe()
    process = multiprocessing.Process(target=serve_endpoints, args=(other, options.destinations, hanging), daemon=True)
    process.start()
    node = start_node(options, "node")
    try:
        urls, rules = pipe.recv(), options.destinations // TARGETS_PER_RULE
        connection = await make_connection(node)
        for rule in range(rules):
            part = urls[rule * TARGETS_PER_RULE:(rule + 1) * TARGETS_PER_RULE]
            await make_rule(node, connection, f"rule-{rule}", {"detail": {"rule": [rule]}}, part)
        # Opens the connections, and lets the first calls hang.
        await put_paced(node, options, rules, 0, options.warmup)
        due = await put_paced(node, options, rules, 1_000_000, options.seconds)
        await asyncio.sleep(1)
        pipe.send(None)
        arrivals = pipe.recv()
    finally:
        node.stop()
        process.terminate()
        process.join()
    count, share = options.destinations, options.hanging
    good = {number for number in range(count) if number * share // count == (number + 1) * share // count}
    start = min(due.values())
    times = [
        (int(due[call] - start), False, (at - due[call]) * 1000) for call, number, at in arrivals
        if call in due and number in good
    ]
    # Each event is for all targets of a rule.
    expected = sum(
        len(good & set(range(rule * TARGETS_PER_RULE, (rule + 1) * TARGETS_PER_RULE)))
        for rule in (entry % rules for entry in range(len(due) * bench_put.ENTRIES))
    )
    return times, expected - len(times)


async def isolation(options):
    alone, beside, missing = [], [], 0
    for number in range(options.rounds):
        for hanging, found in ((0, alone), (options.hanging, beside)):
            print(f"round {number + 1} of {options.rounds}: {hanging} hang", file=sys.stderr, flush=True)
            times, late = await measure_isolation(options, hanging)
            found.extend(((number, second), refused, duration) for second, refused, duration in times)
            missing += late
    before, after = p99_of(alone), p99_of(beside)
    low, high = range_of_ratio(beside, alone)
    halves = [part_of([duration for _, _, duration in times], 50) for times in (alone, beside)]
    return {
        "benchmark": "targets", "part": "isolation", "destinations": options.destinations, "hanging": options.hanging,
        "arrivals": len(alone) + len(beside), "missing": missing,
        "p50_ms": round(halves[0], 1), "p99_ms": round(before, 1),
        "p50_ms_beside_hanging": round(halves[1], 1), "p99_ms_beside_hanging": round(after, 1),
        "ratio": round(after / before, 2), "ratio_low": round(low, 2), "ratio_high": round(high, 2), "goal": GOAL_ISOLATION,
        "reached": {"yes": "reached", "no": "missed"}.get(verdict_of_ratio(missing, low, high), "unclear"),
    }


def show(found, options):
    if options.json:
        print(json.dumps(found), flush=True)
    elif found["part"] == "rate":
        print(f"{found['protocol']}, {found['server']}: {found['events_per_second']} events/s")
        print(f"  h2load: {found['h2load_per_second']} requests/s")
        print(f"  ratio {found['ratio']}, in nine of ten such measurements between {found['ratio_low']} and {found['ratio_high']}")
        print(f"  the goal is at least {found['goal']}: {found['reached']}")
        print(f"  processor time of the node for an event: {found['cpu_us_per_event']} us")
        for name, value in found["cpu_us_by_thread"].items():
            work = next((f"  {text}" for start, text in THREADS.items() if name.startswith(start)), "")
            print(f"    {name:16} {value:6} us{work}", flush=True)
    else:
        print(f"{found['destinations']} destinations: p50 {found['p50_ms']} ms, p99 {found['p99_ms']} ms")
        print(f"  while {found['hanging']} hang, for the others: p50 {found['p50_ms_beside_hanging']} ms", end="")
        print(f", p99 {found['p99_ms_beside_hanging']} ms")
        print(f"  ratio of the p99 {found['ratio']}, in nine of ten such measurements between", end="")
        print(f" {found['ratio_low']} and {found['ratio_high']}")
        print(f"  the goal is at most {found['goal']}: {found['reached']}")
        print(f"  {found['missing']} events had not arrived a second after the end", flush=True)


async def measure_all(parts, options):
    if "rate" in parts:
        for protocol in options.protocols:
            for found in await measure_rate(protocol, options):
                show(found, options)
    if "isolation" in parts:
        show(await isolation(options), options)


def main():
    parser = argparse.ArgumentParser(prog="deploy/bench targets", description=__doc__)
    for name in ("--busbar", "--certs", "--directory", "--sink"):
        parser.add_argument(name, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    parser.add_argument("--part", default="rate,isolation", help="rate, isolation or both, with a comma (both)")
    parser.add_argument("--seconds", type=int, default=10, help="of each measurement (10)")
    parser.add_argument("--rounds", type=int, default=3, help="measurements of each kind (3)")
    parser.add_argument("--connections", type=int, default=64, help="that put events for the rate (64)")
    parser.add_argument("--destinations", type=int, default=1000, help="for the isolation (1000)")
    parser.add_argument("--hanging", type=int, default=100, help="how many of them hang (100)")
    parser.add_argument("--calls", type=int, default=25, help="a second for the isolation, each with ten events (25)")
    parser.add_argument("--warmup", type=int, default=20, help="seconds before each measurement of the isolation (20)")
    parser.add_argument("--unencrypted", action="store_true", help="without encryption at rest")
    parser.add_argument("--protocols", nargs="+", choices=PROTOCOLS, default=PROTOCOLS, help="for the rate (both)")
    parser.add_argument("--baseline", metavar="PROGRAM", help="another build of Busbar, whose rate is measured in the same rounds")
    options = parser.parse_args()
    parts = options.part.split(",")
    if unknown := set(parts) - {"rate", "isolation"}:
        parser.error(f"unknown parts: {', '.join(sorted(unknown))}; there are rate and isolation")
    if options.baseline and "rate" not in parts:
        parser.error("--baseline applies only to the part rate")
    if not 1 <= options.seconds <= bench_put.LONGEST_SECONDS or options.rounds < 1 or options.calls < 1:
        parser.error(f"--seconds must be from 1 to {bench_put.LONGEST_SECONDS}, --rounds and --calls at least 1")
    if not TARGETS_PER_RULE <= options.destinations <= 1500 or options.destinations % TARGETS_PER_RULE:
        parser.error(f"--destinations must be a multiple of {TARGETS_PER_RULE}, and at most 1500")
    if not 0 < options.hanging < options.destinations:
        parser.error("--hanging must be at least 1, and less than --destinations")
    os.makedirs(options.directory, exist_ok=True)
    asyncio.run(measure_all(parts, options))


if __name__ == "__main__":
    main()
