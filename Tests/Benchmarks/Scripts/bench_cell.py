"""What it costs that each event is on two of three disks: PutEvents at a cell of three nodes, beside a lone node and NATS.

Each call has ten entries and is signed. All processes run on this machine and take turns: a lone node, a cell of three with a
classic bus and with a retained one, and three NATS servers with a JetStream stream of three replicas that synchronises each write.
NATS is measured twice: with one event in each message, and with the ten events of a call. Run by deploy/bench.
"""

import argparse
import contextlib
import json
import os
import random
import shutil
import socket
import ssl
import statistics
import subprocess
import sys
import threading
import time
import types
import urllib.request
from typing import Any

import boto3

import bench_put
from end_to_end_servers import root_key
from fan_out_busbar import Client
from fan_out_scene import Subscriber

ACCOUNT, KEY, SECRET = bench_put.ACCOUNT, "AKIABENCHCELL0000000", "a-secret-for-benchmarks-of-forty-letters"
NAMES = ["west-1", "west-2", "west-3"]
# The least rate of a side, relative to that of another.
GOALS: dict[tuple[str, str], float] = {("cell", "lone"): 0.3, ("cell", "nats"): 2, ("retained_cell", "nats_of_ten"): 1}
COMPARED: list[str] = ["cell", "retained_cell"]
SIDES: dict[str, str] = {
    "lone": "a lone node", "cell": "a cell of three nodes", "retained_cell": "a retained bus in a cell of three nodes",
    "baseline_lone": "a lone node of the baseline", "baseline_cell": "a cell of the baseline",
    "baseline_retained_cell": "a retained bus in a cell of the baseline",
    "nats": "a NATS stream of three replicas", "nats_of_ten": "a NATS stream with ten events in a message",
}


def free_ports(count):
    probes = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [probe.getsockname()[1] for probe in probes]
    for probe in probes:
        probe.close()
    return ports


class Nodes:
    """A lone node, or the three of a cell, on fresh data. `http` is the address of the one that does the work."""

    make_route = bench_put.Node.make_route

    def __init__(self, options, names):
        self.directory, self.processes, self.logs = os.path.join(options.directory, "nodes"), [], []
        shutil.rmtree(self.directory, ignore_errors=True)
        os.makedirs(self.directory)
        # All at once, because the system may offer a port again that is free again.
        free = free_ports(3 * len(names))
        ports = {name: free[number::len(names)] for number, name in enumerate(names)}
        self.urls = {name: [f"http://127.0.0.1:{port}" for port in ports[name]] for name in names}
        self.encryption = {} if options.unencrypted else root_key(self.directory)
        for name in names:
            self._start(options, name, ports)
        try:
            name = self._await(names)
        except BaseException:
            self.stop()
            raise
        self.http, self.admin = self.urls[name][:2]
        self.session = _Session(self.http)
        self.client: Client = Client(Subscriber(ports[name][0], 0, ACCOUNT, KEY, SECRET), ssl.create_default_context())

    def _start(self, options, name, ports):
        api, admin, peers = ports[name]
        configuration = {
            "cell": "west", "node": name, "data": os.path.join(self.directory, name),
            "listeners": [{"host": "127.0.0.1", "port": api}], "admin": {"host": "127.0.0.1", "port": admin},
            "accounts": [{"id": ACCOUNT, "keys": [{"id": KEY, "secret": SECRET}]}], "log": {"level": "warning"},
            "encryption": {"enabled": False}, **self.encryption,
        }
        if len(ports) > 1:
            files = os.path.join(options.directory, "certs")
            configuration["cell"] = {"name": "west", "members": {n: f"127.0.0.1:{p[2]}" for n, p in ports.items()}}
            configuration["trustDomain"] = "busbar.local"
            configuration["peers"] = {
                "host": "127.0.0.1", "port": peers, "certificate": f"{files}/{name}.pem", "key": f"{files}/{name}.key",
                "roots": f"{files}/ca.pem",
            }
        path = os.path.join(self.directory, name + ".yaml")
        with open(path, "w", encoding="utf-8") as file:
            # JSON is YAML too.
            json.dump(configuration, file)
        self.logs.append(open(os.path.join(options.directory, name + ".log"), "w", encoding="utf-8"))
        command = [options.busbar, "serve", "--config", path]
        self.processes.append(subprocess.Popen(command, stdout=self.logs[-1], stderr=self.logs[-1]))

    def _await(self, names):
        """Waits until the node serves, or the cell stands the loss of any node; returns the name of the active one."""
        deadline, pause = time.monotonic() + 60, threading.Event()
        while time.monotonic() < deadline and all(process.poll() is None for process in self.processes):
            for name in names:
                try:
                    page = "/readyz" if len(names) == 1 else "/cell"
                    with urllib.request.urlopen(self.urls[name][1] + page, timeout=5) as answer:
                        if len(names) == 1 or json.load(answer).get("spareMembers", 0) > 0:
                            return name
                except OSError:
                    pass
            pause.wait(0.05)
        raise SystemExit(f"the nodes did not start; see {self.logs[0].name} and those beside it")

    def metrics(self):
        return bench_put.Node.metrics(types.SimpleNamespace(http=self.admin))

    def cpu_seconds(self):
        """User and system time of all nodes so far."""
        return sum(bench_put.Node.cpu_seconds(types.SimpleNamespace(process=process)) for process in self.processes)

    def stop(self):
        for process in self.processes:
            process.kill()
        for process in self.processes:
            process.wait()
        for log in self.logs:
            log.close()
        shutil.rmtree(self.directory, ignore_errors=True)


class ClassicBus:
    """The default bus, with one rule and one queue."""

    def __init__(self, nodes: Nodes) -> None:
        self.nodes: Nodes = nodes
        nodes.make_route()

    def sign(self, entries: list[dict[str, Any]]) -> tuple[str, dict[str, str]]:
        return self.nodes.client.sign("events", "PutEvents", Entries=entries)

    def count_events(self) -> int:
        """Waits until the queue has all accepted events."""
        bench_put.settle(self.nodes)
        metrics = self.nodes.metrics()
        accepted, delivered = (metrics.get(name, 0) for name in ("busbar_events_accepted_total", "busbar_deliveries_delivered_total"))
        if accepted != delivered:
            raise SystemExit(f"{accepted} events accepted, {delivered} delivered: not the same")
        return accepted


class RetainedBus:
    """It has no subscribers, as the stream of NATS has no consumers."""

    def __init__(self, nodes: Nodes) -> None:
        self.client: Client = nodes.client
        self.arn: str = self.call("CreateEventBus", Name="bench")["EventBusArn"]
        self.probes: int = 0

    def call(self, operation: str, **fields: Any) -> Any:
        # The node may close a connection that is idle during the load.
        with contextlib.closing(self.client.connection):
            return json.loads(self.client.call("retained", operation, **fields))

    def sign(self, entries: list[dict[str, Any]]) -> tuple[str, dict[str, str]]:
        return self.client.sign("retained", "PutEvents", EventBusArn=self.arn, Entries=entries)

    def count_events(self) -> int:
        """The sequence number of a further event tells how many the log has."""
        response = self.call("PutEvents", EventBusArn=self.arn, Entries=[{"Source": "bench", "DetailType": "probe", "Detail": "{}"}])
        self.probes += 1
        return int(response["Entries"][0]["SequenceNumber"]) - self.probes


def varied_entries(chance):
    """The entries of a call like that of bench_put, but all ids, numbers and words are their own.

    The nodes of a cell compress what they send each other, and a call that is sent again and again would hardly take room.
    """
    entries = []
    for _ in range(bench_put.ENTRIES):
        detail = {
            "kind": "measured", "order": chance.randrange(10**9), "price": chance.randrange(10**5) / 100,
            "customer": {"id": f"c-{chance.randrange(10**12)}", "tier": chance.choice(["gold", "silver", "none"])},
            "items": [{"sku": f"{chance.getrandbits(64):016x}", "count": chance.randrange(9)} for _ in range(5)], "note": "",
        }
        note = []
        room = bench_put.EVENT_BYTES - 260 - len(json.dumps(detail))
        while room > 0:
            note.append("".join(chance.choices("aaabcdeeeefghiiklmnnoopqrrssttuvwxyz", k=chance.randrange(2, 9))))
            room -= len(note[-1]) + 1
        detail["note"] = " ".join(note)
        entries.append({
            "Source": "bench", "DetailType": "measured", "Detail": json.dumps(detail, separators=(",", ":")),
            "Resources": ["bench-resource"],
        })
    return entries


def load(nodes, bus, options, seconds):
    """Runs h2load with a call of its own for each connection.

    Returns the requests of each connection: start, status and duration of each.
    """
    chance, commands, connections = random.Random(1), {}, []
    for number in range(options.connections):
        body, headers = bus.sign(varied_entries(chance))
        log = os.path.join(options.directory, f"requests-{number}.log")
        with open(log + ".json", "w", encoding="ascii") as file:
            file.write(body)
        if os.path.exists(log):
            os.unlink(log)
        command = ["h2load", "--h1", "-D", str(seconds), "-c", "1", "-t", "1", "-d", log + ".json", "--log-file", log]
        for name, value in headers.items():
            command += ["-H", f"{name.lower()}: {value}"]
        commands[log] = command + [nodes.http + "/"]
    loads = {log: subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) for log, command in commands.items()}
    for log, process in loads.items():
        output = process.communicate(timeout=seconds + 60)[0]
        if process.returncode != 0:
            raise SystemExit(f"h2load failed: {output.decode()}")
        with open(log, encoding="ascii") as file:
            connections.append([tuple(int(word) for word in line.split()) for line in file])
    return connections


def under_full_load(connections, seconds):
    """The durations of the requests that ended while all connections made calls, and the length of that time, in microseconds.

    The programs of the load start one after the other, and compete with the nodes meanwhile. The client of NATS runs already
    when its measurement begins. The end comes from the clock, so that a time without answers counts.
    """
    if not all(connections):
        raise SystemExit("a connection got no answer")
    starts = [min(row[0] for row in rows) for rows in connections]
    begin, end = max(starts), min(starts) + seconds * 10**6
    durations = [row[2] for rows in connections for row in rows if begin < row[0] + row[2] <= end]
    if not durations:
        raise SystemExit("the load ended before all connections had begun: use more --seconds")
    return sorted(durations), end - begin


class _Session:
    """The account's clients at one node."""

    def __init__(self, url):
        self._url = url
        self._session = boto3.Session(aws_access_key_id=KEY, aws_secret_access_key=SECRET, region_name=bench_put.REGION)

    def client(self, service):
        return self._session.client(service, endpoint_url=self._url)

    def get_credentials(self):
        return self._session.get_credentials()


class Streams:
    """The NATS servers with their client, in a process of their own."""

    def __init__(self, options, entries):
        """`entries` is how many events a message has."""
        self.entries = entries
        size = len(bench_put.request_body()) * entries // bench_put.ENTRIES
        in_flight = options.connections * bench_put.ENTRIES // entries
        tools = os.path.dirname(options.nats)
        command = [
            os.path.join(tools, "python3"), os.path.join(os.path.dirname(os.path.abspath(__file__)), "nats_stream.py"),
            "--server", options.nats, "--directory", os.path.join(options.directory, "nats"),
            "--bytes", str(size), "--in-flight", str(in_flight),
        ]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        if self.process.stdout.readline() != "ready\n":
            raise SystemExit("the NATS servers did not start")

    def measure(self, seconds):
        self.process.stdin.write(f"{seconds}\n")
        answer = self.process.stdout.readline()
        if not answer:
            raise SystemExit("the measurement of NATS failed")
        found = json.loads(answer)
        found["events_per_second"] = found.pop("messages_per_second") * self.entries
        return found

    def stop(self):
        self.process.stdin.close()
        self.process.wait(60)


def measure_nodes(options, names, make_bus):
    nodes = Nodes(options, names)
    try:
        bus = make_bus(nodes)
        load(nodes, bus, options, 1)
        before, cpu = bus.count_events(), nodes.cpu_seconds()
        connections = load(nodes, bus, options, options.seconds)
        accepted, cpu = bus.count_events() - before, nodes.cpu_seconds() - cpu
    finally:
        nodes.stop()
    rows = [row for rows in connections for row in rows]
    bad = [row for row in rows if row[1] != 200]
    if bad:
        raise SystemExit(f"{len(bad)} of {len(rows)} requests failed, for example with status {bad[0][1]}")
    if accepted < len(rows) * bench_put.ENTRIES:
        raise SystemExit(f"{len(rows)} calls answered, but only {accepted} events accepted")
    durations, span = under_full_load(connections, options.seconds)
    return {
        "events_per_second": len(durations) * bench_put.ENTRIES / (span / 1e6), "cpu_us": cpu * 1e6 / accepted,
        "p50_ms": durations[len(durations) // 2] / 1000, "p99_ms": durations[len(durations) * 99 // 100] / 1000,
    }


def measure_side(side: str, options: argparse.Namespace) -> dict[str, float]:
    if not side.startswith("nats"):
        program = options.baseline if side.startswith("baseline") else options.busbar
        names = NAMES[:1] if side.endswith("lone") else NAMES
        return measure_nodes(argparse.Namespace(**vars(options) | {"busbar": program}), names, RetainedBus if "retained" in side else ClassicBus)
    # Fresh servers each time, which rest while others are measured.
    streams = Streams(options, bench_put.ENTRIES if side == "nats_of_ten" else 1)
    try:
        streams.measure(1)
        return streams.measure(options.seconds)
    finally:
        streams.stop()


def measure(options):
    """The medians of all rounds, and the rate of each, by what was measured. The order of the sides alternates."""
    found = {side: [] for side in options.sides}
    for number in range(options.rounds):
        print(f"round {number + 1} of {options.rounds}", file=sys.stderr, flush=True)
        for side in reversed(found) if number % 2 else found:
            found[side].append(measure_side(side, options))
    return {
        name: {key: statistics.median(row[key] for row in rows) for key in rows[0]} | {"rates": [row["events_per_second"] for row in rows]}
        for name, rows in found.items()
    }


def ratios_of(side: str, found: dict[str, Any]) -> dict[str, float]:
    """This side's rate divided by that of each other side: the median of the ratios within each round."""
    return {
        name: statistics.median(own / other for own, other in zip(found[side]["rates"], row["rates"], strict=True))
        for name, row in found.items() if name != side and side in found
    }


def show(found):
    print("| | events/s | p50 and p99 of a call | CPU µs/event, all nodes |\n|---|---|---|---|")
    for name, row in found.items():
        cpu = f"{row['cpu_us']:.0f}" if "cpu_us" in row else ""
        print(f"| {SIDES[name]} | {row['events_per_second']:,.0f} | {row['p50_ms']:.1f} and {row['p99_ms']:.1f} ms | {cpu} |")
    for side in COMPARED:
        for other, ratio in ratios_of(side, found).items():
            least = GOALS.get((side, other))
            verdict = f"; the goal, {least}, is {'reached' if ratio >= least else 'missed'}" if least else ""
            print(f"{SIDES[side]} has {ratio:.2f} of the events/s of {SIDES[other]}{verdict}")


def main():
    parser = argparse.ArgumentParser(prog="deploy/bench cell", description=__doc__)
    for name in ("--busbar", "--make-certificates", "--directory"):
        parser.add_argument(name, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--nats", help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object")
    parser.add_argument("--seconds", type=int, default=6, help="of each measurement (6)")
    parser.add_argument("--rounds", type=int, default=3, help="whose medians are told (3)")
    parser.add_argument("--connections", type=int, default=32, help="each with one call at a time (32)")
    parser.add_argument("--unencrypted", action="store_true", help="without encryption at rest")
    parser.add_argument("--baseline", metavar="PROGRAM", help="another build of Busbar to measure in the same rounds")
    parser.add_argument("--sides", nargs="+", choices=SIDES, help="what to measure (all that are available, except baseline_retained_cell)")
    options = parser.parse_args()
    available = [side for side in SIDES if (options.nats or "nats" not in side) and (options.baseline or "baseline" not in side)]
    options.sides = options.sides or [side for side in available if side != "baseline_retained_cell"]
    if missing := [side for side in options.sides if side not in available]:
        parser.error(f"{missing[0]} needs {'NATS' if 'nats' in missing[0] else '--baseline'}")
    if options.baseline and not any("baseline" in side for side in options.sides):
        parser.error("--baseline needs a side of the baseline among the --sides")
    os.makedirs(options.directory, exist_ok=True)
    members = [f"west/{name}={ACCOUNT}" for name in NAMES]
    command = [options.make_certificates, os.path.join(options.directory, "certs"), *members]
    subprocess.run(command, check=True, stdout=sys.stderr)
    found = measure(options)
    if options.json:
        ratios = {f"ratios_of_{side}": ratios_of(side, found) for side in COMPARED}
        print(json.dumps({"benchmark": "cell", "connections": options.connections, **found, **ratios}), flush=True)
    else:
        show(found)


if __name__ == "__main__":
    main()
