"""Events that are put, matched, received and deleted, beside NATS JetStream under the same load.

Each measurement starts fresh servers. The order of the servers alternates, and results are medians of the rounds.
`ratio` is the rate of the first server divided by this one's in the same round, with a 90 % confidence interval.
The server `ordered` is `busbar` with an ordered rule and 1,000 keys: --servers ordered busbar.
The server `offsite` is `busbar` with a continuous backup to a directory on the same disk: --servers offsite busbar.
NATS does not use libc, so its disk cannot be slowed. In the cases with a slow disk, `normal-disk` replaces `nats-fsync`.
"""

import argparse
import collections
import contextlib
import json
import re
import statistics
import tempfile
from pathlib import Path

from end_to_end_servers import (
    CASES,
    Case,
    Servers,
    build_load,
    offsite_status,
    processor,
    start_busbar,
    start_nats,
)
from put_comparison import range_of_median

Figures = dict[str, float]
SERVERS: list[str] = ["busbar", "ordered", "offsite", "unencrypted", "normal-disk", "baseline", "nats", "nats-fsync"]


def cpu_microseconds(servers: Servers) -> collections.Counter[str]:
    """The CPU time of the leader's threads by name, and that of all other servers."""
    times: collections.Counter[str] = collections.Counter()
    for name, process in servers.processes.items():
        for thread in Path(f"/proc/{process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
                key = (thread / "comm").read_text().strip() if name == servers.leader else "followers"
                times[key] += int((thread / "schedstat").read_text().split()[0]) // 1000
    return times


def measure(server: str, case: Case, options: argparse.Namespace) -> Figures:
    with tempfile.TemporaryDirectory(dir=options.directory) as folder, contextlib.closing(Servers(Path(folder))) as servers:
        if server.startswith("nats"):
            start_nats(servers, options.nats, case, syncs=server == "nats-fsync")
        elif server == "baseline":
            start_busbar(servers, options.baseline, case, not options.unencrypted_baseline, options.settings)
        elif server == "normal-disk":
            start_busbar(servers, options.busbar, case._replace(fsync_milliseconds=0), True, options.settings)
        elif server == "offsite":
            (Path(folder) / "bucket").mkdir()
            (Path(folder) / "bucket/.busbar-bucket").touch()
            section = {"offsite": {"url": (Path(folder) / "bucket").resolve().as_uri()}}
            start_busbar(servers, options.busbar, case, True, options.settings | section)
            servers.wait_until(lambda: offsite_status(servers).get("recoveryPoint"))
        else:
            start_busbar(servers, options.busbar, case, server != "unencrypted", options.settings, server == "ordered")
        servers.run_load(options.load, case, lambda: None, retryable=int(options.retryable), milliseconds=1000)
        length = {"backlog": 1, "events": case.backlog} if case.backlog else {"milliseconds": int(options.seconds * 1000)}
        times: list[collections.Counter[str]] = []
        figures = servers.run_load(options.load, case, lambda: times.append(cpu_microseconds(servers)), retryable=int(options.retryable), **length)
        threads = times[1] - times[0]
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
        result = {"case": case, "server": server, "processor": processor()}
        print(json.dumps(result | {"rates": rates, "ratio": ratio, "interval": [low, high], **medians}), flush=True)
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
    for name in ("--busbar", "--nats", "--directory"):
        parser.add_argument(name, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--cases", nargs="+", choices=CASES, default=[name for name, case in CASES.items() if not case.backlog])
    parser.add_argument("--servers", nargs="+", choices=SERVERS, default=["busbar", "unencrypted", "nats", "nats-fsync"])
    parser.add_argument("--baseline", metavar="PROGRAM", help="another build of Busbar to measure, with the same settings")
    parser.add_argument("--unencrypted-baseline", action="store_true", help="for a baseline that has no encryption")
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
    options.load = build_load(Path(options.directory))
    if not options.json:
        print(f"Rates on {processor()}\n")
        print("| case | server | events/s | ratio | p50, p99 ms | peak MB | client µs/event | server µs/event | by thread |\n" + "|---" * 9 + "|")
    for case in options.cases:
        is_slow = CASES[case].fsync_milliseconds > 0
        names = ["normal-disk" if is_slow and server == "nats-fsync" else server for server in options.servers]
        rounds: dict[str, list[Figures]] = {server: [] for server in names}
        for number in range(options.rounds):
            for server in reversed(rounds) if number % 2 else rounds:
                rounds[server].append(measure(server, CASES[case], options))
        for server, figures in rounds.items():
            report(case, server, figures, rounds[names[0]], options.json)


if __name__ == "__main__":
    main()
