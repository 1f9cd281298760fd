"""How soon each page of the console is usable in a large account, and what an open page costs the node."""

import argparse
import importlib
import json
import os
import pathlib
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any


def populate(tenant: Any, rules: int, queues: int, letters: int) -> str:
    """Every rule delivers once. Returns the ID of an event on the bus with all rules."""
    with ThreadPoolExecutor(8) as pool:
        arns = list(pool.map(tenant.queue, (f"q{number}" for number in range(queues))))
        dead = tenant.queue("dead")
        list(pool.map(lambda n: tenant.rule(f"r{n}", {"source": [f"s{n % 500}"]}, arns[n % queues], dead=dead), range(rules)))
        tenant.rule("broken", {"source": ["broken"]}, *(f"{dead}-absent-{number}" for number in range(5)), dead=dead)
        list(pool.map(lambda _: tenant.put("broken", copies=10, text="x" * 500), range(letters // 50)))
        ids = list(pool.map(tenant.put, (f"s{number}" for number in range(500))))
    tenant.await_depth("dead", letters // 50 * 50, 120)
    return str(ids[0])


def core_percent(pid: int, seconds: float) -> float:
    def used() -> int:
        return sum(int(task.read_text().split()[0]) for task in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat"))

    time.sleep(2)  # An overview takes its second reading early.
    # The node measures all queues at the start of each minute, with or without a console.
    second = time.time() % 60
    if second < 2 or second + seconds > 60:
        time.sleep((62 - second) % 60)
    before = used()
    time.sleep(seconds)
    return round((used() - before) / 1e7 / seconds, 2)


def main() -> None:
    parser = argparse.ArgumentParser(prog="deploy/bench console", description=__doc__)
    parser.add_argument("--busbar", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    for name, default in (("rules", 10_000), ("queues", 1_000), ("letters", 100_000), ("seconds", 10)):
        parser.add_argument(f"--{name}", type=int, default=default, help=f"({default})")
    options = parser.parse_args()
    os.environ["BUSBAR_BINARY"] = options.busbar
    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "EndToEnd/lib"))
    _, harness, scene, driver = map(importlib.import_module, ("by_hand", "harness", "console_scene", "browser"))
    node = scene.start_node(limits={"rulesPerBus": options.rules + 1}, store={})
    tenant = scene.Tenant(node, harness.A)
    event = populate(tenant, options.rules, options.queues, options.letters)
    browser = driver.Browser()

    def report(page: str, **figures: float) -> None:
        text = f"{page[:36]:38}" + "  ".join(f"{name} {value}" for name, value in figures.items())
        print(json.dumps({"page": page, **figures}) if options.json else text, flush=True)

    def measure(role: str, origin: str, paths: list[str], watched: list[str]) -> None:
        """Times a full load of each page, until its last part is there."""
        for path in paths + watched:
            browser.open(f"{origin}/console/#/{path}")
            figures = {"milliseconds": round(browser.evaluate("performance.now()"))}
            if path in watched:
                figures["corePercent"] = core_percent(node.process.pid, options.seconds)
            if browser.errors or "That did not work" in browser.text() or browser.evaluate("document.hidden"):
                raise SystemExit(f"{path}: {browser.errors} {browser.text()}")
            report(f"{role} /{path}", **figures)

    tenant.sign_in(browser)
    pages = ["events", f"events/{event}", "buses", "buses/default", "buses/default/rules/r1", "queues", "dead-letters"]
    measure("tenant", tenant.origin, [*pages, "dead-letters/dead", "schedules", "archives", "sources"], ["", "queues/dead"])
    browser.sign_in(node.admin_url, token=scene.TOKEN)
    measure("operator", node.admin_url, ["tenants", "edges", "certificates", "doctor"], [""])
    browser.close()
    report("no console", corePercent=core_percent(node.process.pid, options.seconds))
    node.stop()


if __name__ == "__main__":
    main()
