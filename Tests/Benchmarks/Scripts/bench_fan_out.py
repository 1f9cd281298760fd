"""A bus whose events go to the queues of subscribing accounts: in the same cell, in another one, or on an edge each. Beside NATS.

saturated: as many events as the consumers take. paced: a fixed rate, for the delay. backlog: that rate without consumers.
All figures are for a copy, which is one event for one subscriber. They are medians of rounds on fresh servers, in alternating order.
The peer of a retained bus is one stream with a durable consumer for each subscriber; that of a classic bus has a stream for each.
With the server `busbar-direct`, the owner's rules send straight to the queues. That shows what the subscribers' buses cost.
`ratio` is the CPU time of the first server divided by this one's in the same round.
"""

import argparse
import contextlib
import json
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from end_to_end_servers import Case, Servers, build_load, processor
from fan_out_busbar import start_busbar
from fan_out_nats import start_nats
from fan_out_scene import (
    BUSES,
    PLACES,
    Layout,
    Scene,
    Usage,
    subscriber_variables,
    usage,
)

Figures = dict[str, float]
LOADS: list[str] = ["saturated", "paced", "backlog"]
SERVERS: list[str] = ["busbar", "baseline", "busbar-direct", "nats", "nats-fsync"]
COLUMNS: list[str] = [
    "subscribers", "load", "server", "copies/s", "p50, p99 ms", "client µs", "server µs", "ratio", "link bytes", "disk bytes", "µs by thread",
    "disk bytes by thread",
]
# The producers stay at most so many copies ahead of the consumers.
OUTSTANDING_COPIES: int = 5_000
# No server is that fast. It only bounds the memory of the load generator.
MOST_COPIES_PER_SECOND: int = 1_000_000
# Above this, the load generator's one thread delays events itself.
MOST_CLIENT_CORES: float = 0.7
# Servers that write less than this in a moment have ended their background work.
QUIET_BYTES: int = 256 << 10
QUIET_SECONDS: float = 0.5
POLL_SECONDS: float = 0.2
PERF_START_SECONDS: float = 0.5
STALL_SECONDS: float = 60


class Measurement(NamedTuple):
    layout: Layout
    load: str

    @property
    def name(self) -> str:
        return f"{self.layout.bus} {self.layout.subscribers} {self.layout.place}"


def load_options(measurement: Measurement, seconds: float, copies_per_second: int) -> dict[str, int]:
    subscribers = measurement.layout.subscribers
    is_paced = measurement.load != "saturated"
    rate = max(10, copies_per_second // subscribers)
    return {
        "tls": 1,
        "consumers": 0 if measurement.load == "backlog" else max(32, 2 * subscribers),
        "outstanding": max(10, OUTSTANDING_COPIES // subscribers) if not is_paced else sys.maxsize,
        "rate": rate if is_paced else 0,
        "events": max(10, int(seconds * (rate if is_paced else MOST_COPIES_PER_SECOND // subscribers))),
        "milliseconds": int(seconds * 1000),
    }


def await_storage(servers: Servers, scene: Scene, copies: int) -> None:
    """Waits until the queues have these copies, and the servers have written what follows from that."""
    stored = 0
    progress = time.monotonic()
    while stored < copies and time.monotonic() < progress + STALL_SECONDS:
        time.sleep(POLL_SECONDS)
        if (count := scene.count_copies()) > stored:
            stored = count
            progress = time.monotonic()
    written = -QUIET_BYTES
    while (total := usage(servers, scene).disk_bytes.total()) >= written + QUIET_BYTES:
        written = total
        time.sleep(QUIET_SECONDS)
    if (stored := scene.count_copies()) != copies:
        raise SystemExit(f"the queues have {stored} copies instead of {copies}")


@contextlib.contextmanager
def profiling(servers: Servers, file: Path) -> Iterator[None]:
    processes = ",".join(str(process.pid) for process in servers.processes.values())
    with subprocess.Popen(["perf", "record", "-q", "-e", "cpu-clock", "-F", "2500", "-g", "-o", file, "-p", processes]) as perf:
        try:
            time.sleep(PERF_START_SECONDS)
            yield
        finally:
            perf.terminate()


def measure(server: str, measurement: Measurement, options: argparse.Namespace) -> Figures:
    layout = measurement.layout
    with tempfile.TemporaryDirectory(dir=options.directory) as folder, contextlib.closing(Servers(Path(folder).resolve())) as servers:
        if server.startswith("nats"):
            scene = start_nats(servers, options.nats, layout, syncs=server == "nats-fsync")
        else:
            program = options.baseline if server == "baseline" else options.busbar
            scene = start_busbar(servers, program, layout._replace(is_direct=server == "busbar-direct"))
        servers.load_variables |= subscriber_variables(servers, scene.subscribers)
        case = Case(batch=options.batch, queues=layout.subscribers)
        # The warm-up opens the links and compiles the policies.
        warm_up = servers.run_load(options.load, case, lambda: None, **load_options(measurement, 0.5, options.rate))
        await_storage(servers, scene, int(warm_up["events"]) * layout.subscribers)
        moments: list[Usage] = []
        profile = options.profiles / f"{server}-{measurement.name.replace(' ', '-')}-{measurement.load}.data" if options.profiles else None
        with contextlib.ExitStack() as profiler:
            def note_usage() -> None:
                if profile and not moments:
                    profiler.enter_context(profiling(servers, profile))
                moments.append(usage(servers, scene))

            result = servers.run_load(options.load, case, note_usage, **load_options(measurement, options.seconds, options.rate))
            if measurement.load == "backlog":
                await_storage(servers, scene, int(warm_up["events"] + result["events"]) * layout.subscribers)
                moments.append(usage(servers, scene))
    used = moments[-1] - moments[0]
    copies = result["events"] * layout.subscribers
    figures = {
        "copies_per_second": result["events_per_second"] * layout.subscribers, "p50_ms": result["p50_ms"], "p99_ms": result["p99_ms"],
        "client_us": result["client_us"] / layout.subscribers, "server_us": used.microseconds.total() / copies,
        "link_bytes": used.link_bytes / copies, "disk_bytes": used.disk_bytes.total() / copies,
    }
    figures |= {f"us {name}": amount / copies for name, amount in used.microseconds.most_common()}
    return figures | {f"disk {name}": amount / copies for name, amount in used.disk_bytes.most_common()}


def report(measurement: Measurement, server: str, rounds: list[Figures], first: list[Figures], as_json: bool) -> None:
    medians = {name: statistics.median(one.get(name, 0) for one in rounds) for name in rounds[0]}
    rates = [one["copies_per_second"] for one in rounds]
    ratio = statistics.median(one["server_us"] / own["server_us"] for one, own in zip(first, rounds, strict=True))
    if (cores := medians["client_us"] * medians["copies_per_second"] / 1e6) > MOST_CLIENT_CORES:
        print(f"With {server}, the client may be the bottleneck: it used {cores:.2f} cores", file=sys.stderr)
    if as_json:
        setting = {"benchmark": "fan-out", "processor": processor(), "place": measurement.layout.place, "subscribers": measurement.layout.subscribers}
        setting |= {"bus": measurement.layout.bus, "load": measurement.load, "server": server}
        print(json.dumps(setting | {"rates": rates, "ratio": ratio} | medians), flush=True)
        return
    cells = [
        measurement.name, measurement.load, server, f"{medians['copies_per_second']:,.0f} ({min(rates):,.0f} to {max(rates):,.0f})",
        "" if measurement.load == "backlog" else f"{medians['p50_ms']:,.1f}, {medians['p99_ms']:,.1f}", f"{medians['client_us']:.1f}",
        f"{medians['server_us']:.1f}", f"{ratio:.2f}", f"{medians['link_bytes']:,.0f}", f"{medians['disk_bytes']:,.0f}",
        ", ".join(f"{name[3:]} {amount:.1f}" for name, amount in medians.items() if name.startswith("us ") and amount >= 0.1),
        ", ".join(f"{name[5:]} {amount:,.0f}" for name, amount in medians.items() if name.startswith("disk ") and amount >= 10),
    ]
    print(f"| {' | '.join(cells)} |", flush=True)


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="deploy/bench fan-out", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name in ("--busbar", "--directory"):
        parser.add_argument(name, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--nats", help=argparse.SUPPRESS)
    parser.add_argument("--buses", nargs="+", choices=BUSES, default=BUSES, help="the kinds of bus")
    parser.add_argument("--places", nargs="+", choices=PLACES, default=PLACES, help="where the subscribers are")
    parser.add_argument("--subscribers", nargs="+", type=int, default=[1, 10, 100], help="their numbers in a cell (1 10 100)")
    parser.add_argument("--edges", type=int, default=20, help="the number of edges, each a process with one subscriber (20)")
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=LOADS)
    parser.add_argument("--servers", nargs="+", choices=SERVERS, default=["busbar", "nats", "nats-fsync"])
    parser.add_argument("--baseline", metavar="PROGRAM", help="another build of Busbar to measure")
    parser.add_argument("--batch", type=int, choices=range(1, 11), default=10, metavar="1..10", help="events in a call (10)")
    parser.add_argument("--rate", type=int, default=5_000, help="copies a second of the paced load and the backlog (5000)")
    parser.add_argument("--seconds", type=float, default=5, help="of each measurement (5)")
    parser.add_argument("--rounds", type=int, default=3, help="(3)")
    parser.add_argument("--profiles", type=Path, metavar="DIRECTORY", help="records each measurement with perf")
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    options = parser.parse_args()
    if min(*options.subscribers, options.edges, options.rate, options.seconds, options.rounds) <= 0:
        parser.error("numbers must be positive")
    if "classic" in options.buses and max(*options.subscribers, options.edges) > 300:
        parser.error("a classic bus has at most 300 rules")
    if "retained" in options.buses and "busbar-direct" in options.servers:
        parser.error("the server `busbar-direct` needs --buses classic")
    if options.baseline and "baseline" not in options.servers:
        options.servers.insert(1, "baseline")
    for server in options.servers:
        name = server.partition("-")[0]
        program = shutil.which(getattr(options, name) or "")
        if not program:
            parser.error(f"the server `{server}` needs a program in --{name}")
        setattr(options, name, str(Path(program).absolute()))
    return options


def main() -> None:
    options = read_options()
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    if options.profiles:
        options.profiles.mkdir(parents=True, exist_ok=True)
    options.load = build_load(Path(options.directory))
    if not options.json:
        print(f"Figures on {processor()}\n\n| {' | '.join(COLUMNS)} |\n{'|---' * len(COLUMNS)}|")
    layouts = [
        Layout(bus, place, count)
        for bus in options.buses for place in options.places for count in ([options.edges] if place == "edges" else options.subscribers)
    ]
    for measurement in (Measurement(layout, load) for layout in layouts for load in options.loads):
        rounds: dict[str, list[Figures]] = {server: [] for server in options.servers}
        for number in range(options.rounds):
            for server in reversed(rounds) if number % 2 else rounds:
                rounds[server].append(measure(server, measurement, options))
        for server, figures in rounds.items():
            report(measurement, server, figures, rounds[options.servers[0]], options.json)


if __name__ == "__main__":
    main()
