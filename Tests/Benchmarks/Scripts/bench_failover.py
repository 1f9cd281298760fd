"""How long each path of a cell of three stands still when its leader is killed, falls silent, or hands over.

Each figure is the longest delay of any event around the fault. The floor is the election in the same round.
"""

import argparse
import importlib
import json
import os
import pathlib
import signal
import statistics
import sys
import time
from typing import Any

TARGETS: dict[str, float | None] = {"none": None, "kill": 5, "silence": 5, "handover": 2}
FLOOR = "election (floor)"


def run_round(scene: Any, fault: str) -> dict[str, float]:
    """Applies a fault to the leader, which is the only member that the others were configured with."""
    leader, heir, entrance = scene.cell.members
    scene.lead(leader)
    scene.restart_worker()
    scene.measure(entrance, lambda: None)
    floor = {FLOOR: 0.0}

    def apply() -> None:
        if fault == "none":
            return
        began = time.monotonic()
        if fault == "handover":
            scene.begin_handover(leader, heir)
        else:
            leader.signal(signal.SIGKILL if fault == "kill" else signal.SIGSTOP)
        scene.cell.await_active([heir, entrance])
        floor[FLOOR] = time.monotonic() - began

    delays: dict[str, float] = scene.measure(entrance, apply, seconds=4)
    if fault in ("kill", "silence"):
        leader.kill()
        leader.start()
    return floor | delays


def report(fault: str, rounds: list[dict[str, float]], as_json: bool) -> None:
    target = TARGETS[fault]
    for path in rounds[0]:
        values = [delays[path] for delays in rounds]
        median, longest = round(statistics.median(values), 2), round(max(values), 2)
        if as_json:
            figures = {"median_s": median, "longest_s": longest, "target_s": target, "rounds": len(values)}
            print(json.dumps({"benchmark": "failover", "fault": fault, "path": path, **figures}), flush=True)
        else:
            verdict = f"  misses the target of {target} s" if target and longest > target else ""
            print(f"{fault:9} {path:17} median {median:5.2f} s, longest {longest:5.2f} s{verdict}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--busbar", required=True, help="the program")
    parser.add_argument("--rounds", type=int, default=5, help="repetitions of each fault")
    parser.add_argument("--faults", nargs="+", choices=list(TARGETS), default=list(TARGETS))
    parser.add_argument("--keep", action="store_true", help="keep the logs and data of the nodes")
    parser.add_argument("--json", action="store_true", help="print one JSON object a line")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    # The scene is that of the end-to-end tests, which reads the environment when it is imported.
    os.environ["BUSBAR_BINARY"] = options.busbar
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "EndToEnd/lib"))
    scene = importlib.import_module("failover_scene").Scene()
    for fault in options.faults:
        report(fault, [run_round(scene, fault) for _ in range(options.rounds)], options.json)


if __name__ == "__main__":
    main()
