"""How long another tenant's SendMessage takes while a zip is uploaded to a cell of three. The floor is the same call without an upload."""

import argparse
import importlib
import multiprocessing
import os
import pathlib
import sys
import time
from collections.abc import Callable
from typing import Any


def measure(label: str, sqs: Any, queue: str, work: Callable[..., object], *arguments: object) -> None:
    """Sends messages while another process works."""
    process = multiprocessing.get_context("fork").Process(target=work, args=arguments)
    process.start()
    times: list[float] = []
    while process.is_alive():
        start = time.monotonic()
        sqs.send_message(QueueUrl=queue, MessageBody="x")
        times.append((time.monotonic() - start) * 1000)
    if process.exitcode != 0:
        raise SystemExit(f"{label} failed")
    times.sort()
    median, tail = times[len(times) // 2], times[len(times) * 99 // 100]
    print(f"{label:<18}{sum(times) / 1000:6.1f} s   median {median:.1f} ms, p99 {tail:.1f} ms, longest {times[-1]:.1f} ms", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--busbar", required=True)
    parser.add_argument("--megabytes", type=int, default=50)
    options = parser.parse_args()
    os.environ["BUSBAR_BINARY"] = options.busbar
    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "EndToEnd/lib"))
    scene, deployed = importlib.import_module("upload_scene"), importlib.import_module("deployed_scene")
    cell, entrances = scene.start()
    code = scene.large_zip(options.megabytes << 20, "")
    for name, node in entrances.items():
        sqs = scene.client(node, "sqs", scene.B)
        queue = sqs.create_queue(QueueName=name)["QueueUrl"]
        measure(f"{name}, idle", sqs, queue, time.sleep, 2)
        measure(f"{name}, upload", sqs, queue, deployed.create, scene.client(node), name, code)
        if cell.await_whole() is not entrances["leader"]:
            raise SystemExit("the upload caused an election")


if __name__ == "__main__":
    main()
