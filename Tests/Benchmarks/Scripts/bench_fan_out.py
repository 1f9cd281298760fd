"""A bus whose events go to the queues, pull queues or webhooks of subscribing accounts: in the same cell, in another one, or on an edge each. Beside NATS.

saturated: as many events as the consumers take. paced: a fixed rate, for the delay. backlog: that rate without consumers.
past: the subscribers begin after the last event, and read all. past-filtered: they want one in 100. Both run only when named.
Webhooks get batches of up to 100, beside pulls of 100. The consumers of pull-100 and pull-10 ask pull queues and NATS for 100 or ten events.
Webhooks, pull queues and the past need a retained bus, and webhooks have no backlog.
All figures are for a copy, which is one event for one subscriber. They are medians of rounds on fresh servers, in alternating order.
The peer of a retained bus is one stream with a durable consumer for each subscriber; that of a classic bus has a stream for each.
With the server `busbar-direct`, the owner's rules send straight to the queues. That shows what the subscribers' buses cost.
The ratios are the rate and the CPU time of the first server, divided by this one's in the same round.
"""

import argparse
import contextlib
import itertools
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
    PULL_BATCHES,
    RECEIVERS,
    WEBHOOK_BATCH,
    Layout,
    Scene,
    Usage,
    subscriber_variables,
    usage,
)

Figures = dict[str, float]
LOADS: list[str] = ["saturated", "paced", "backlog"]
PAST_LOADS: list[str] = ["past", "past-filtered"]
SERVERS: list[str] = ["busbar", "baseline", "busbar-direct", "nats", "nats-fsync"]
COLUMNS: list[str] = [
    "subscribers", "load", "server", "copies/s", "rate ratio", "scanned/s", "per request", "p50, p99 ms", "client µs", "server µs", "CPU ratio",
    "link bytes", "disk bytes", "µs by thread", "disk bytes by thread",
]
# The producers stay at most so many copies ahead of the consumers.
OUTSTANDING_COPIES: int = 5_000
# With batches of more than ten, they can always be so many batches ahead, so that some can fill while others are in flight.
OUTSTANDING_LARGE_BATCHES: int = 10
FILTER_KEEPS_ONE_IN: int = 100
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
        return f"{self.layout.bus} {self.layout.subscribers} {self.layout.receivers} {self.layout.place}"

    @property
    def is_possible(self) -> bool:
        if self.layout.bus == "classic":
            return self.layout.receivers == "queues" and not self.layout.reads_past
        return not self.layout.has_webhooks or self.load != "backlog"


def load_options(measurement: Measurement, scene: Scene, options: argparse.Namespace, seconds: float) -> dict[str, int]:
    layout = measurement.layout
    has_consumers = measurement.load != "backlog" and not scene.webhook_port
    pull = WEBHOOK_BATCH if layout.has_webhooks else PULL_BATCHES.get(layout.receivers, options.batch)
    shared = {"tls": 1, "consumers": max(32, 2 * layout.subscribers) if has_consumers else 0, "webhook_port": scene.webhook_port, "pull": pull}
    if layout.reads_past:
        return shared | {"past": 1, "events": options.events, "one_in": FILTER_KEEPS_ONE_IN if layout.is_selective else 1}
    is_paced = measurement.load != "saturated"
    rate = max(10, options.rate // layout.subscribers)
    outstanding = max(OUTSTANDING_LARGE_BATCHES * pull if pull > 10 else 10, OUTSTANDING_COPIES // layout.subscribers)
    events = max(10, int(seconds * (rate if is_paced else MOST_COPIES_PER_SECOND // layout.subscribers)))
    warmup = 0
    if layout.has_webhooks:
        # The connections to the webhooks end with the load generator, so the one that is measured must warm them up itself.
        warmup = options.batch if is_paced else outstanding
    return shared | {
        "outstanding": sys.maxsize if is_paced else outstanding, "rate": rate if is_paced else 0, "warmup": warmup,
        "events": warmup + events, "milliseconds": int(seconds * 1000),
    }


def await_quiet(servers: Servers, scene: Scene) -> None:
    written = -QUIET_BYTES
    while (total := usage(servers, scene).disk_bytes.total()) >= written + QUIET_BYTES:
        written = total
        time.sleep(QUIET_SECONDS)


def await_storage(servers: Servers, scene: Scene, copies: int) -> None:
    """Waits until the queues have these copies, and the servers have written what follows from that."""
    if scene.count_copies is None:
        await_quiet(servers, scene)
        return
    stored = 0
    progress = time.monotonic()
    while stored < copies and time.monotonic() < progress + STALL_SECONDS:
        time.sleep(POLL_SECONDS)
        if (count := scene.count_copies()) > stored:
            stored = count
            progress = time.monotonic()
    await_quiet(servers, scene)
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
        stored = 0
        if not layout.has_webhooks and not layout.reads_past:
            # The warm-up opens the links and compiles the policies.
            stored = int(servers.run_load(options.load, case, lambda: None, **load_options(measurement, scene, options, 0.5))["events"])
            await_storage(servers, scene, stored * layout.subscribers)
        moments: list[Usage] = []
        profile = options.profiles / f"{server}-{measurement.name.replace(' ', '-')}-{measurement.load}.data" if options.profiles else None
        with contextlib.ExitStack() as profiler:
            def begin() -> None:
                if layout.reads_past:
                    await_quiet(servers, scene)
                if profile:
                    profiler.enter_context(profiling(servers, profile))
                note_usage()

            def note_usage() -> None:
                moments.append(usage(servers, scene))

            pauses = iter([begin, scene.start_reading, note_usage] if layout.reads_past else [begin, note_usage])
            load = load_options(measurement, scene, options, options.seconds)
            result = servers.run_load(options.load, case, lambda: next(pauses)(), **load)
            if measurement.load == "backlog":
                await_storage(servers, scene, (stored + int(result["events"])) * layout.subscribers)
                note_usage()
    used = moments[-1] - moments[0]
    copies_of_event = layout.subscribers / load.get("one_in", 1)
    copies = result["events"] * copies_of_event
    figures = {
        "copies_per_second": result["events_per_second"] * copies_of_event, "client_us": result["client_us"] / copies_of_event,
        "server_us": used.microseconds.total() / copies, "link_bytes": used.link_bytes / copies, "disk_bytes": used.disk_bytes.total() / copies,
    }
    if layout.reads_past:
        figures["scanned_per_second"] = result["events_per_second"] * layout.subscribers
    elif measurement.load != "backlog":
        figures |= {"p50_ms": result["p50_ms"], "p99_ms": result["p99_ms"]}
    if scene.webhook_port:
        figures["events_per_request"] = result["events_per_request"]
    figures |= {f"us {name}": amount / copies for name, amount in used.microseconds.most_common()}
    return figures | {f"disk {name}": amount / copies for name, amount in used.disk_bytes.most_common()}


def report(measurement: Measurement, server: str, rounds: list[Figures], first: list[Figures], as_json: bool) -> None:
    medians = {name: statistics.median(one.get(name, 0) for one in rounds) for name in rounds[0]}
    rates = [one["copies_per_second"] for one in rounds]
    ratio, rate_ratio = (
        statistics.median(one[name] / own[name] for one, own in zip(first, rounds, strict=True)) for name in ("server_us", "copies_per_second")
    )
    if (cores := medians["client_us"] * medians["copies_per_second"] / 1e6) > MOST_CLIENT_CORES:
        print(f"With {server}, the client may be the bottleneck: it used {cores:.2f} cores", file=sys.stderr)
    if as_json:
        setting = {"benchmark": "fan-out", "processor": processor(), "place": measurement.layout.place, "subscribers": measurement.layout.subscribers}
        setting |= {"bus": measurement.layout.bus, "receivers": measurement.layout.receivers, "load": measurement.load, "server": server}
        print(json.dumps(setting | {"rates": rates, "rate_ratio": rate_ratio, "ratio": ratio} | medians), flush=True)
        return
    cells = [
        measurement.name, measurement.load, server, f"{medians['copies_per_second']:,.0f} ({min(rates):,.0f} to {max(rates):,.0f})",
        f"{rate_ratio:.2f}", *(f"{medians[name]:,.0f}" if name in medians else "" for name in ("scanned_per_second", "events_per_request")),
        f"{medians['p50_ms']:,.1f}, {medians['p99_ms']:,.1f}" if "p50_ms" in medians else "", f"{medians['client_us']:.1f}",
        f"{medians['server_us']:.1f}", f"{ratio:.2f}", f"{medians['link_bytes']:,.0f}", f"{medians['disk_bytes']:,.0f}",
        ", ".join(f"{name[3:]} {amount:.1f}" for name, amount in medians.items() if name.startswith("us ") and amount >= 0.1),
        ", ".join(f"{name[5:]} {amount:,.0f}" for name, amount in medians.items() if name.startswith("disk ") and amount >= 10),
    ]
    print(f"| {' | '.join(cells)} |", flush=True)


def comparisons(options: argparse.Namespace) -> list[list[Measurement]]:
    """The measurements of one comparison differ only in the place, and share their rounds."""
    found: dict[tuple[str, int, str, str], list[Measurement]] = {}
    for bus, receivers, place in itertools.product(options.buses, options.receivers, options.places):
        for count, load in itertools.product([options.edges] if place == "edges" else options.subscribers, options.loads):
            layout = Layout(bus, place, count, receivers, reads_past=load in PAST_LOADS, is_selective=load == "past-filtered")
            if (measurement := Measurement(layout, load)).is_possible:
                found.setdefault((bus, count, receivers, load), []).append(measurement)
    return list(found.values())


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="deploy/bench fan-out", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name in ("--busbar", "--directory"):
        parser.add_argument(name, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--nats", help=argparse.SUPPRESS)
    parser.add_argument("--buses", nargs="+", choices=BUSES, default=BUSES, help="the kinds of bus")
    parser.add_argument("--places", nargs="+", choices=PLACES, default=PLACES, help="where the subscribers are")
    parser.add_argument("--subscribers", nargs="+", type=int, default=[1, 10, 100], help="their numbers in a cell (1 10 100)")
    parser.add_argument("--edges", type=int, default=20, help="the number of edges, each a process with one subscriber (20)")
    parser.add_argument("--loads", nargs="+", choices=LOADS + PAST_LOADS, default=LOADS)
    parser.add_argument("--receivers", nargs="+", choices=RECEIVERS, default=["queues"], help="what the subscribers send to (queues)")
    parser.add_argument("--events", type=int, default=200_000, help="of the past (200000)")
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
    if options.events <= 0 or options.events % FILTER_KEEPS_ONE_IN:
        parser.error(f"--events must be a positive multiple of {FILTER_KEEPS_ONE_IN}")
    if not comparisons(options):
        parser.error("webhooks, pull queues and the past need a retained bus, and webhooks have no backlog")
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
    for measurements in comparisons(options):
        rounds: dict[tuple[Measurement, str], list[Figures]] = {side: [] for side in itertools.product(measurements, options.servers)}
        for number in range(options.rounds):
            for measurement, server in reversed(rounds) if number % 2 else rounds:
                rounds[measurement, server].append(measure(server, measurement, options))
        for (measurement, server), figures in rounds.items():
            report(measurement, server, figures, rounds[measurement, options.servers[0]], options.json)


if __name__ == "__main__":
    main()
