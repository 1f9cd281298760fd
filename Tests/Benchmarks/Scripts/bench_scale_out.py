"""The events that four cells carry, relative to one cell. Every server process has the same CPU quota, so a small machine can show scaling.

Each cell is a single node and a gateway, and hosts one tenant with the load of `deploy/bench end-to-end`. An event counts when it has been put, received and
deleted. With `own`, a tenant calls its cell. With `any`, its calls go round-robin to all cells.
"""

import argparse
import collections
import contextlib
import functools
import json
import os
import re
import statistics
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import Any, NamedTuple

import boto3
import cpu_quota
from end_to_end_accounts import REGION, SECRET, policy
from end_to_end_servers import (
    Servers,
    build_load,
    free_ports,
    make_certificates,
    processor,
    root_key,
)

CELLS: int = 4
TARGETS: dict[str, float] = {"own": 3.2, "any": 2.4}
# A measurement is valid if the quota limits it, and neither a client nor the machine.
LEAST_QUOTA_USED: float = 0.9
MOST_CLIENT_CORES: float = 0.5
MOST_MACHINE_BUSY: float = 0.9


class Case(NamedTuple):
    cells: int
    entry: str


class Figures(NamedTuple):
    events_per_second: float
    server_us: float
    hops_per_call: float
    # Of the cell that used the least.
    quota_used: float
    # Of the busiest client, which has one thread.
    client_cores: float
    machine_busy: float


def host(cell: int) -> str:
    """All cells have the same ports."""
    return f"127.0.0.{cell + 1}"


def account(cell: int) -> str:
    return f"{cell + 1:012}"


def key_id(cell: int) -> str:
    """It encodes the account in base 32, as generated ids do."""
    return f"AKIA9AAAAAAA{chr(ord('B') + cell)}BENCHAA"


class Installation:
    """Cells on fresh data, each with a tenant, a rule and a queue."""

    def __init__(self, servers: Servers, cells: int, options: argparse.Namespace) -> None:
        self.servers: Servers = servers
        self.api, self.admin, self.peers = free_ports(1, 3)["n0"]
        self.cells: range = range(cells)
        make_certificates(servers.folder, *(f"c{cell}/n{cell}={account(cell)}+gateway" for cell in self.cells))
        encryption = root_key(servers.folder)
        for cell in self.cells:
            servers.start(f"n{cell}", [options.busbar, "serve", "--config"], self.configuration(cell) | encryption)
        for cell in self.cells:
            servers.wait_until(functools.partial(self.metrics, cell))
            self.add_route(cell)

    def configuration(self, cell: int) -> dict[str, Any]:
        def describe(other: int) -> dict[str, Any]:
            node = {"uri": f"spiffe://busbar.local/cell/c{other}/node/n{other}", "address": f"{host(other)}:{self.peers}"}
            return {"name": f"c{other}", "accounts": [account(other)], "nodes": [node]}

        folder, name = self.servers.folder, f"n{cell}"
        files = {"certificate": f"{folder}/{name}.pem", "key": f"{folder}/{name}.key", "roots": f"{folder}/ca.pem"}
        return {
            "cell": f"c{cell}", "node": name, "trustDomain": "busbar.local", "data": str(folder / name), "ioThreads": 0,
            "gateway": {"enabled": True}, "accounts": [{"id": account(cell), "keys": [{"id": key_id(cell), "secret": SECRET}]}],
            "listeners": [{"host": host(cell), "port": self.api}], "admin": {"host": host(cell), "port": self.admin},
            "peers": {"host": host(cell), "port": self.peers, **files}, "cells": [describe(other) for other in self.cells if other != cell],
        }

    def metrics(self, cell: int) -> dict[str, float]:
        """The sum of each series over its labels."""
        sums: dict[str, float] = collections.defaultdict(float)
        with urllib.request.urlopen(f"http://{host(cell)}:{self.admin}/metrics", timeout=30) as response:
            for series, value in re.findall(r"^(\w+).* (\S+)$", response.read().decode(), re.MULTILINE):
                sums[series] += float(value)
        return sums

    def count_calls(self) -> tuple[float, float]:
        """The extra hops, and the calls."""
        pages = [self.metrics(cell) for cell in self.cells]
        hops = sum(page["busbar_gateway_relayed_total"] for page in pages)
        return hops, sum(page["busbar_api_calls_total"] for page in pages)

    def add_route(self, cell: int) -> None:
        session = boto3.Session(key_id(cell), SECRET, region_name=REGION)
        events, sqs = (session.client(service, endpoint_url=f"http://{host(cell)}:{self.api}") for service in ("events", "sqs"))
        delivery = policy({"Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage", "Resource": "*"})
        sqs.create_queue(QueueName="q0", Attributes={"Policy": delivery})
        events.put_rule(Name="orders", EventPattern='{"source": ["bench"], "detail": {"kind": ["order"]}}')
        events.put_targets(Rule="orders", Targets=[{"Id": "q0", "Arn": f"arn:aws:sqs:{REGION}:{account(cell)}:q0"}])

    def start_load(self, cell: int, entry: str, seconds: float, options: argparse.Namespace) -> subprocess.Popen[str]:
        key = f"{key_id(cell)} {SECRET}"
        variables = os.environ | {"AWS_ACCOUNT_ID": account(cell), "AWS_REGION": REGION, "PRODUCER": key, "CONSUMER": key}
        where = f"address={cell + 1}" if entry == "own" else f"addresses={len(self.cells)}"
        command = [options.load, "aws", f"port={self.api}", where, f"milliseconds={int(seconds * 1000)}", f"outstanding={options.outstanding}"]
        return subprocess.Popen(command, env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def cpu_seconds(self, cell: int) -> float:
        fields = Path(f"/proc/{self.servers.processes[f'n{cell}'].pid}/stat").read_text().rpartition(") ")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Counts(NamedTuple):
    """Totals at one moment."""

    time: float
    idle_seconds: float
    cpu_seconds: dict[int, float]

    @staticmethod
    def of(installation: Installation) -> "Counts":
        cores = {f"cpu{number}" for number in os.sched_getaffinity(0)}
        rows = [line.split() for line in Path("/proc/stat").read_text().splitlines()]
        idle = sum(int(row[4]) + int(row[5]) for row in rows if row[0] in cores) / os.sysconf("SC_CLK_TCK")
        return Counts(time.monotonic(), idle, {cell: installation.cpu_seconds(cell) for cell in installation.cells})


def read_lines(loads: list[subprocess.Popen[str]]) -> list[str]:
    lines = [load.stdout.readline() if load.stdout else "" for load in loads]
    if not all(lines):
        raise SystemExit("the load failed")
    return lines


def resume(loads: list[subprocess.Popen[str]]) -> None:
    for load in loads:
        print(file=load.stdin, flush=True)


def measure(installation: Installation, entry: str, seconds: float, options: argparse.Namespace) -> Figures:
    """The time runs from the common start until the last client has deleted its last event."""
    # Throttled nodes take long for their metrics, and would close the unused connections of a waiting load.
    hops_before, calls_before = installation.count_calls()
    with contextlib.ExitStack() as stack:
        loads = [stack.enter_context(installation.start_load(cell, entry, seconds, options)) for cell in installation.cells]
        for load in loads:
            stack.callback(load.kill)
        read_lines(loads)
        before = Counts.of(installation)
        resume(loads)
        read_lines(loads)
        after = Counts.of(installation)
        resume(loads)
        results = [json.loads(line) for line in read_lines(loads)]
    hops, calls = installation.count_calls()
    elapsed, events = after.time - before.time, sum(result["events"] for result in results)
    used = {cell: after.cpu_seconds[cell] - before.cpu_seconds[cell] for cell in installation.cells}
    least = min(used.values())
    return Figures(
        events_per_second=events / elapsed,
        server_us=sum(used.values()) * 1e6 / events,
        hops_per_call=(hops - hops_before) / (calls - calls_before),
        quota_used=least / elapsed / options.quota,
        client_cores=max(result["client_us"] * result["events"] for result in results) / 1e6 / elapsed,
        machine_busy=1 - (after.idle_seconds - before.idle_seconds) / elapsed / len(os.sched_getaffinity(0)),
    )


def run_case(case: Case, options: argparse.Namespace) -> Figures:
    with (
        tempfile.TemporaryDirectory(dir=options.directory) as folder,
        contextlib.closing(cpu_quota.Quotas(options.cgroup, options.quota)) as quotas,
        contextlib.closing(Servers(Path(folder).resolve())) as servers,
    ):
        installation = Installation(servers, case.cells, options)
        for process in servers.processes.values():
            quotas.limit(process.pid)
        # The gateways open their channels.
        measure(installation, case.entry, min(2, options.seconds), options)
        return measure(installation, case.entry, options.seconds, options)


def doubts(figures: Figures) -> list[str]:
    checks = {
        "a cell did not use its quota": figures.quota_used < LEAST_QUOTA_USED,
        "a client may be the bottleneck": figures.client_cores > MOST_CLIENT_CORES,
        "the machine has too little idle time": figures.machine_busy > MOST_MACHINE_BUSY,
    }
    return [text for text, applies in checks.items() if applies]


def report(case: Case, rounds: list[Figures], single: list[Figures], options: argparse.Namespace) -> bool:
    """Prints the medians, and returns whether they are valid."""
    medians = Figures(*map(statistics.median, zip(*rounds, strict=True)))
    ratios = [one.events_per_second / base.events_per_second for one, base in zip(rounds, single, strict=True)]
    ratio, target, problems = statistics.median(ratios), TARGETS[case.entry] if case.cells > 1 else None, doubts(medians)
    if options.json:
        setting = {"benchmark": "scale-out", "processor": processor(), "quota_cores": options.quota}
        result = {"ratio": ratio, "ratios": ratios, "target": target, "doubts": problems}
        print(json.dumps(setting | case._asdict() | medians._asdict() | result))
    else:
        print(
            f"| {case.cells} | {case.entry} | {medians.events_per_second:,.0f} | {ratio:.2f} ({min(ratios):.2f} to {max(ratios):.2f}) "
            f"| {target or ''} | {medians.server_us:.0f} | {medians.hops_per_call:.2f} | {medians.quota_used:.0%} | {medians.client_cores:.2f} "
            f"| {medians.machine_busy:.0%} | {'no: ' + '; '.join(problems) if problems else 'yes'} |"
        )
    return not problems


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="deploy/bench scale-out", description=__doc__)
    for name in ("--busbar", "--directory"):
        parser.add_argument(name, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--quota", type=float, metavar="CORES", help="of each server process (together 0.6 of the machine, and at most 1 each)")
    parser.add_argument("--cgroup", type=Path, default=cpu_quota.default_parent(), help="the parent of the servers' cgroups (%(default)s)")
    parser.add_argument("--seconds", type=float, default=10, help="of each measurement (10)")
    parser.add_argument("--rounds", type=int, default=5, help="(5)")
    parser.add_argument("--outstanding", type=int, default=2_000, help="events that a tenant's producers may be ahead (2000)")
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    if options.quota is None:
        options.quota = min(1, round(0.6 * len(os.sched_getaffinity(0)) / CELLS, 2))
    if not cpu_quota.SMALLEST_CORES <= options.quota <= 1:
        parser.error(f"the quota must be {cpu_quota.SMALLEST_CORES} to 1 core, but is {options.quota}")
    if options.rounds < 1 or options.seconds < 0.1 or options.outstanding < 10:
        parser.error("it takes at least 1 round of 0.1 seconds, and 10 outstanding events")
    return options


def main() -> None:
    options = read_options()
    options.load = build_load(Path(options.directory))
    rounds: dict[Case, list[Figures]] = {Case(1, "own"): [], Case(CELLS, "own"): [], Case(CELLS, "any"): []}
    for number in range(options.rounds):
        for case in reversed(rounds) if number % 2 else rounds:
            rounds[case].append(run_case(case, options))
    if not options.json:
        print(f"Each server process has a CPU quota of {options.quota} of a core ({processor()}).")
        print("The ratios show how cells scale. The rates are not those of whole machines.\n")
        print("| cells | entry | events/s | ratio | target | server µs/event | hops/call | quota used | client cores | machine busy | valid |")
        print("|---" * 11 + "|")
    validity = [report(case, figures, rounds[Case(1, "own")], options) for case, figures in rounds.items()]
    if not all(validity):
        raise SystemExit("the quota was not the only limit: stop other programs, lower --quota, or raise --seconds")


if __name__ == "__main__":
    main()
