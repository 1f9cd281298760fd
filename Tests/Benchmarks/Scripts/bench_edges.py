"""What a fleet of edges costs.

uplinks: real TLS connections to a cell of three. Measures the leader's memory for each edge, and the time from killing the leader
until the next one has all uplinks and another cell has all routes. The floor is the election in the same run.
fleet: simulated cells and edges, beside a tenth of both. Each edge restarts once an hour. CPU time and memory are those of the
simulator for each cell, with its edges; bytes and signatures are those of one node's gossip.
"""

import argparse
import importlib
import json
import os
import pathlib
import resource
import subprocess
import sys
import time
from typing import Any


def report(options: argparse.Namespace, name: str, value: float, target: float | None = None) -> None:
    if options.json:
        print(json.dumps({"benchmark": "edges", "figure": name, "value": round(value, 2), "target": target}), flush=True)
    else:
        verdict = "" if target is None else f"  {'meets' if value <= target else 'misses'} the target of {target}"
        print(f"{name:56} {value:10.2f}{verdict}", flush=True)


def issue(folder: pathlib.Path, domain: str, number: int) -> str:
    """One call of openssl for each edge; `certs/make-cluster-certs` would take minutes."""
    name = f"edge-{number}"
    names = f"URI:spiffe://{domain}/cell/{name}/node/{name},DNS:{200_000_000_000 + number}.account.{domain}"
    extensions = [f"subjectAltName={names}", "extendedKeyUsage=serverAuth,clientAuth", "basicConstraints=critical,CA:FALSE",
                  "keyUsage=critical,digitalSignature"]
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj", f"/CN={name}",
         "-CA", "ca.pem", "-CAkey", "ca.key", "-keyout", f"{name}.key", "-out", f"{name}.pem",
         *(word for extension in extensions for word in ("-addext", extension))],
        cwd=folder, check=True, capture_output=True,
    )
    return f"{name}.pem"


def kilobytes(node: Any) -> int:
    lines = pathlib.Path(f"/proc/{node.process.pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("RssAnon:"))


def measure_uplinks(options: argparse.Namespace) -> None:
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    # These modules of the end-to-end tests read the environment when they are imported.
    os.environ["BUSBAR_BINARY"] = options.cell_program or options.busbar
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "EndToEnd/lib"))
    members, cluster, harness = map(importlib.import_module, ["cell_members", "cluster", "harness"])
    cell, count = members.Cell(), options.uplinks
    other = cluster.Node("north", "north", ["777788889999"], gossip={"preset": "lan", "seeds": [cell.members[0].peer_address]})
    cluster.issue([*cell.members, other])
    certificates = [issue(pathlib.Path(cluster.CERTS), cluster.DOMAIN, number) for number in range(count)]
    cell.gossip_with(other)
    leader = cell.start().await_whole()
    other.start()

    def await_uplinks(node: Any) -> None:
        harness.until("all uplinks are open", lambda: node.metrics().get("busbar_uplinks") == count, 120)

    def await_routes(node: Any) -> None:
        def are_known() -> bool:
            time.sleep(0.3)  # The list is long enough to slow the node.
            return bool(sum(node.uri in edge["sponsors"] for edge in other.get("/cluster")["edges"]) == count)

        harness.until("another cell has all routes", are_known, 300)

    before = kilobytes(leader)
    command = [options.busbar, "bench", "uplinks", "--seed", leader.peer_address, "--roots", "ca.pem", *certificates]
    with subprocess.Popen(command, cwd=cluster.CERTS, stdin=subprocess.PIPE):
        await_uplinks(leader)
        await_routes(leader)
        report(options, f"KB at the leader for each of {count} uplinks", (kilobytes(leader) - before) / count, 200)
        began = time.monotonic()
        leader.kill()
        heir = cell.await_active()
        report(options, "seconds until the election (floor)", time.monotonic() - began)
        await_uplinks(heir)
        report(options, "seconds until all uplinks are back", time.monotonic() - began, 10)
        await_routes(heir)
        report(options, "seconds until another cell has all routes", time.monotonic() - began)
    cell.kill()
    other.kill()


def simulate(program: str, cells: int, edges: int) -> dict[str, float]:
    command = [program, "bench", "fleet", "--cells", str(cells), "--edges", str(edges)]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        _, status, usage = os.wait4(process.pid, 0)
        if status or not process.stdout:
            sys.exit(f"the simulation of {cells} cells failed")
        figures: dict[str, float] = json.load(process.stdout)
    return figures | {"memory_kb": usage.ru_maxrss}


def measure_fleet(options: argparse.Namespace) -> None:
    sizes = [(options.cells // 10, options.edges // 10), (options.cells, options.edges)]
    small, large = (simulate(options.busbar, *size) for size in sizes)
    # The program's own memory would make the small world look expensive, and the ratio good.
    base = simulate(options.busbar, 2, 1)["memory_kb"]
    for (cells, _), figures in zip(sizes, (small, large), strict=True):
        figures["memory_kb"] = (figures["memory_kb"] - base) / cells
    if small["memory_kb"] <= 0:
        sys.exit("the small world is too small to measure its memory; raise --edges")
    for name in sorted(small):
        for (cells, edges), figures in zip(sizes, (small, large), strict=True):
            report(options, f"{name}, {cells} cells with {edges} edges", figures[name])
        if name not in ("start_s", "restart_s"):
            report(options, f"{name}, ratio", large[name] / small[name], 10)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--busbar", required=True, type=os.path.abspath, help="the program")
    parser.add_argument("--cell-program", help="another program for the real cells, to compare releases")
    parser.add_argument("--part", choices=["uplinks", "fleet"], help="only one part")
    parser.add_argument("--uplinks", type=int, default=1_000, help="real uplinks")
    parser.add_argument("--cells", type=int, default=100, help="simulated cells")
    parser.add_argument("--edges", type=int, default=10_000, help="simulated edges")
    parser.add_argument("--json", action="store_true", help="print one JSON object a line")
    options = parser.parse_args()
    if options.uplinks < 1 or options.cells < 20 or options.edges < 10:
        parser.error("the least sizes are --uplinks 1, --cells 20 and --edges 10")
    if options.part != "fleet":
        measure_uplinks(options)
    if options.part != "uplinks":
        measure_fleet(options)


if __name__ == "__main__":
    main()
