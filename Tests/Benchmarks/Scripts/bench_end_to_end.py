"""Events that are put, matched, received and deleted, beside NATS JetStream under the same load.

Each measurement starts fresh servers. The order of the servers alternates, and results are medians of the rounds.
`ratio` is the rate of the first server divided by this one's in the same round, with a 90 % confidence interval.
The server `ordered` is `busbar` with an ordered rule and 1,000 keys: --servers ordered busbar.
The server `offsite` is `busbar` with a continuous backup to a directory on the same disk: --servers offsite busbar.
"""

import argparse
import collections
import contextlib
import json
import os
import re
import statistics
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

from end_to_end_servers import (
    ACCOUNT,
    KEY,
    REGION,
    SECRET,
    Servers,
    offsite_status,
    start_busbar,
    start_nats,
)
from put_comparison import range_of_median

Figures = dict[str, float]


class Case(NamedTuple):
    nodes: int = 1
    batch: int = 10
    queues: int = 1
    rate: int = 0
    backlog: int = 0


CASES: dict[str, Case] = {
    "batches": Case(),
    "single-entry": Case(batch=1),
    "five-queues": Case(queues=5),
    "latency": Case(rate=2_000),
    "backlog": Case(backlog=1_000_000),
    "cell": Case(nodes=3),
    "cell-single-entry": Case(nodes=3, batch=1),
    "cell-five-queues": Case(nodes=3, queues=5),
    "cell-backlog": Case(nodes=3, backlog=100_000),
}
SERVERS: list[str] = ["busbar", "ordered", "offsite", "unencrypted", "baseline", "nats", "nats-fsync"]


def cpu_microseconds(servers: Servers) -> collections.Counter[str]:
    """The CPU time of the leader's threads by name, and that of all followers."""
    times: collections.Counter[str] = collections.Counter()
    for name, process in servers.processes.items():
        for thread in Path(f"/proc/{process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
                key = (thread / "comm").read_text().strip() if name == servers.leader else "followers"
                times[key] += int((thread / "schedstat").read_text().split()[0]) // 1000
    return times


def run_load(program: str, protocol: str, **options: int) -> Figures:
    credentials = {"AWS_ACCOUNT_ID": ACCOUNT, "AWS_REGION": REGION, "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET}
    command = [program, protocol, *(f"{name}={value}" for name, value in options.items())]
    return dict(json.loads(subprocess.check_output(command, env=os.environ | credentials)))


def measure(server: str, case: Case, options: argparse.Namespace) -> Figures:
    protocol = "nats" if server.startswith("nats") else "aws"
    with tempfile.TemporaryDirectory(dir=options.directory) as folder, contextlib.closing(Servers(Path(folder))) as servers:
        if protocol == "nats":
            start_nats(servers, options.nats, case.nodes, case.queues, syncs=server == "nats-fsync")
        elif server == "baseline":
            start_busbar(servers, options.baseline, case.nodes, case.queues, False, {})
        elif server == "offsite":
            (Path(folder) / "bucket").mkdir()
            (Path(folder) / "bucket/.busbar-bucket").touch()
            section = {"offsite": {"url": (Path(folder) / "bucket").resolve().as_uri()}}
            start_busbar(servers, options.busbar, case.nodes, case.queues, True, options.settings | section)
            servers.wait_until(lambda: offsite_status(servers).get("recoveryPoint"))
        else:
            start_busbar(servers, options.busbar, case.nodes, case.queues, server != "unencrypted", options.settings, server == "ordered")
        shape = {"port": servers.port, "batch": case.batch, "queues": case.queues, "rate": case.rate, "retryable": int(options.retryable)}
        run_load(options.load, protocol, **shape, milliseconds=1000)
        length = {"backlog": 1, "events": case.backlog} if case.backlog else {"milliseconds": int(options.seconds * 1000)}
        before = cpu_microseconds(servers)
        figures = run_load(options.load, protocol, **shape, **length)
        threads = cpu_microseconds(servers) - before
        if server == "offsite":
            # A backup that drops changes or fails would cost little.
            backup = offsite_status(servers)
            if backup["gaps"] or backup["problems"]:
                raise SystemExit(f"the backup did not keep up: {backup}")
            figures["offsite_lag_s"] = backup["lagMilliseconds"] / 1000
        status = Path(f"/proc/{servers.processes[servers.leader].pid}/status").read_text()
    events = figures.pop("events")
    figures["server_us"] = threads.total() / events
    figures["peak_mb"] = int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) / 1024
    return figures | {f"thread {name}": time / events for name, time in threads.most_common()}


def report(case: str, server: str, rounds: list[Figures], first: list[Figures], as_json: bool) -> None:
    medians = {name: statistics.median(one.get(name, 0) for one in rounds) for name in rounds[0]}
    rates = [one["events_per_second"] for one in rounds]
    ratios = [one["events_per_second"] / rate for one, rate in zip(first, rates, strict=True)]
    ratio, (low, high) = statistics.median(ratios), range_of_median(ratios)
    if as_json:
        print(json.dumps({"case": case, "server": server, "rates": rates, "ratio": ratio, "interval": [low, high], **medians}), flush=True)
        return
    threads = ", ".join(f"{name[7:]} {time:.1f}" for name, time in medians.items() if name.startswith("thread ") and time >= 0.1)
    if "offsite_lag_s" in medians:
        threads += f"; the backup is {medians['offsite_lag_s']:.1f} s behind"
    print(
        f"| {case} | {server} | {medians['events_per_second']:,.0f} ({min(rates):,.0f} to {max(rates):,.0f}) "
        f"| {ratio:.2f} ({low:.2f} to {high:.2f}) | {medians['p50_ms']:.1f}, {medians['p99_ms']:.1f} | {medians['peak_mb']:.0f} "
        f"| {medians['client_us']:.1f} | {medians['server_us']:.1f} | {threads} |",
        flush=True,
    )


def main() -> None:
    parser = argparse.ArgumentParser(prog="deploy/bench end-to-end", description=__doc__)
    for name in ("--busbar", "--nats", "--load", "--directory"):
        parser.add_argument(name, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--cases", nargs="+", choices=CASES, default=[name for name, case in CASES.items() if not case.backlog])
    parser.add_argument("--servers", nargs="+", choices=SERVERS, default=["busbar", "unencrypted", "nats", "nats-fsync"])
    parser.add_argument("--baseline", metavar="PROGRAM", help="another build of Busbar to measure, without encryption")
    parser.add_argument("--settings", type=json.loads, default={}, help="a JSON object that is added to Busbar's configuration")
    parser.add_argument("--retryable", action="store_true", help="send the headers by which SDKs mark the attempts of a call")
    parser.add_argument("--seconds", type=float, default=5, help="of each measurement (5)")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    if options.baseline:
        options.servers.append("baseline")
    elif "baseline" in options.servers:
        parser.error("the server `baseline` needs --baseline")
    if not options.json:
        print("| case | server | events/s | ratio | p50, p99 ms | peak MB | client µs/event | server µs/event | by thread |\n" + "|---" * 9 + "|")
    for case in options.cases:
        rounds: dict[str, list[Figures]] = {server: [] for server in options.servers}
        for number in range(options.rounds):
            for server in reversed(rounds) if number % 2 else rounds:
                rounds[server].append(measure(server, CASES[case], options))
        for server, figures in rounds.items():
            report(case, server, figures, rounds[options.servers[0]], options.json)


if __name__ == "__main__":
    main()
