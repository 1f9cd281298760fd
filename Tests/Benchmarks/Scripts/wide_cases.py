"""The wide cases of the benchmark `scale`: what users do, through each of their interfaces, at a large size and at a tenth of it."""

import contextlib
import json
import math
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from botocore.exceptions import BotoCoreError, ClientError
from end_to_end_servers import Servers
from wide_bytes import large_events, marks, stored
from wide_cell import Cell
from wide_letters import letter_queues, letters
from wide_lists import lists, subscribers
from wide_tenant import Tenant
from wide_timer import Operation, Timer


class Case(NamedTuple):
    run: Callable[[Tenant, int, Timer], None]
    size: int
    unit: str
    # The least size at which all operations of the case have something to do.
    least: int


CASES: dict[str, Case] = {
    "lists": Case(lists, 10_000, "buses, rules and queues each", 1),
    "dead-letters": Case(letters, 1_000_000, "letters in one queue", 100),
    "dead-letter-queues": Case(letter_queues, 1_000, "dead-letter queues", 1),
    "subscribers": Case(subscribers, 10_000, "subscribers of a retained bus", 2),
    "large-events": Case(large_events, 1_000_000, "bytes in an event", 100),
    "stored": Case(stored, 5_000, "MB of messages", 5),
    "marks": Case(marks, 5_000, "combining marks in a key", 2),
}


class Options(NamedTuple):
    program: str
    directory: Path
    part: float
    rounds: int
    is_json: bool
    most_times: float


def measure(options: Options, case: Case, size: int) -> dict[Operation, float]:
    """The milliseconds of each operation, on a fresh cell."""
    timer, began = Timer(), time.monotonic()
    with tempfile.TemporaryDirectory(dir=options.directory) as folder, contextlib.closing(Servers(Path(folder).resolve())) as servers:
        cell = Cell(servers, options.program, "hub")
        cell.found()
        case.run(Tenant(cell, cell.add_tenant()), size, timer)
    print(f"{size:,} {case.unit}: {time.monotonic() - began:.0f} s with the set-up", file=sys.stderr, flush=True)
    return timer.milliseconds


def compare(options: Options, name: str) -> bool:
    """Prints the operations that have always worked, and returns whether all have."""
    case = CASES[name]
    tenth = max(case.least, int(case.size * options.part) // 10)
    rounds = [(measure(options, case, tenth), measure(options, case, 10 * tenth)) for _ in range(options.rounds)]
    if not options.is_json:
        print(f"\n{f'{name}: {10 * tenth:,} {case.unit}':56}  a tenth ms    full ms  ratio  reached")
    working = [operation for operation in rounds[0][0] if not any(math.isnan(times[operation]) for both in rounds for times in both)]
    for operation in working:
        small, large = (statistics.median(times[operation] for times in side) for side in zip(*rounds, strict=True))
        # Below a millisecond, everything is noise.
        ratio = statistics.median(full[operation] / max(1, part[operation]) for part, full in rounds)
        is_reached = ratio <= options.most_times
        if options.is_json:
            sizes = {"usual": {"size": tenth, "ms": round(small, 1)}, "large": {"size": 10 * tenth, "ms": round(large, 1)}}
            names = {"benchmark": "scale", "case": name, "operation": operation.name, "interface": operation.interface}
            print(json.dumps({**names, **sizes, "time_ratio": round(ratio, 2), "reached": is_reached}), flush=True)
        else:
            print(f"  {operation.name:44}  {operation.interface:8}  {small:10.1f}  {large:9.1f}  {ratio:5.1f}  {'yes' if is_reached else 'no'}", flush=True)
    return len(working) == len(rounds[0][0])


def run(options: Options, names: list[str]) -> None:
    """A case that fails does not keep the later ones from running."""
    failed: list[str] = []
    for name in names:
        try:
            if not compare(options, name):
                failed.append(name)
        except (OSError, BotoCoreError, ClientError, SystemExit) as failure:
            print(f"{name} failed: {str(failure)[:2_000]}", file=sys.stderr, flush=True)
            failed.append(name)
    if failed:
        raise SystemExit(f"these cases failed: {', '.join(failed)}")
