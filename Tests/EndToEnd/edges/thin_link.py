"""An edge behind a thin link: it connects, a large event crosses once in each direction, and small ones pass it.

The arguments are the rate in kbit/s, the round trip in milliseconds, and the size of the large event in KB.
"""

import asyncio
import contextlib
import json
import socket
import subprocess
import sys
import threading
import time

import cluster
import harness
from harness import A, B, check, part, until

KILOBITS, ROUND_TRIP, SIZE = int(sys.argv[1]), int(sys.argv[2]) / 1_000, int(sys.argv[3]) * 1_000
TRANSFER_SECONDS = SIZE * 8 / (KILOBITS * 1_000)


class ThinLink:
    """A relay on loopback whose connections share the rate. It reads at once, so its buffer hides all progress from the sender."""

    def __init__(self, target: int) -> None:
        self.target, self.passed, self.busy_until = target, 0, [0.0, 0.0]
        self.loop = asyncio.new_event_loop()
        listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{listener.getsockname()[1]}"
        self.server = self.loop.run_until_complete(asyncio.start_server(self.serve, sock=listener))
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self.target)
            await asyncio.gather(self.carry(reader, far_writer, 0), self.carry(far_reader, writer, 1))

    async def carry(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, way: int) -> None:
        with contextlib.suppress(OSError):
            while piece := await reader.read(1_400):
                self.passed += len(piece)
                self.busy_until[way] = max(self.loop.time(), self.busy_until[way]) + len(piece) * 8 / (KILOBITS * 1_000)
                self.loop.call_at(self.busy_until[way] + ROUND_TRIP / 2, writer.write, piece)
        self.loop.call_at(max(self.loop.time(), self.busy_until[way]) + ROUND_TRIP, writer.close)


def doctor(node: cluster.Node) -> str:
    return subprocess.run([cluster.BUSBAR, "doctor", "--admin", node.admin_url], capture_output=True, text=True, timeout=60, check=False).stdout


def cross(sender: cluster.Node, source: str, receiver: cluster.Node, owner: str) -> None:
    events, queues, far = sender.client("events", source), receiver.client("sqs", owner), receiver.client("events", owner)
    url, pattern = harness.make_queue(queues, owner, "in"), json.dumps({"source": [source]})
    far.put_permission(StatementId="in", Action="events:PutEvents", Principal=source)
    cluster.route(far, owner, "default", "in", harness.queue_arn(owner, "in"), pattern)
    cluster.route(events, source, "default", "out", harness.bus_arn(owner, "default"), pattern)
    arrivals: list[int] = []

    def has(number: int) -> bool:
        arrivals.extend(json.loads(body)["detail"]["number"] for body in harness.drain(queues, url, wait=1))
        return number in arrivals

    harness.put(events, harness.entry(0, source=source))
    until("the first event", lambda: has(0), 60)
    before, began = link.passed, time.monotonic()
    [large] = harness.put(events, harness.entry(1, source=source, text="x" * SIZE))
    until("the link counts as slow", lambda: any("slowness" in one for one in sender.get("/cluster")["links"]), 60)
    check("The link to its cell is slow" in sender.run("explain", large))
    put = time.monotonic()
    harness.put(events, harness.entry(2, source=source))
    until("the small event", lambda: has(2), 15 + 2 * ROUND_TRIP)
    small = time.monotonic() - put
    check("the link is slow" in (text := doctor(sender)), text)
    until("the large event", lambda: has(1), 1.5 * TRANSFER_SECONDS + 10 * ROUND_TRIP)
    passed = link.passed - before
    check(arrivals == [0, 2, 1] and passed < 1.1 * SIZE + 20_000, arrivals, passed)
    print(f"figures from={sender.name} small={small:.1f}s large={time.monotonic() - began:.1f}s bytes={passed}")


part("the edge connects")
centre = cluster.Node("central", "central-1", [B]).start()
link = ThinLink(centre.ports["peers"])
edge = cluster.Node("edge", "edge-1", [A], peers=False, uplink={"seeds": [link.address], "compression": "never"}).start()
until("the uplink", lambda: centre.get("/cluster")["uplinks"], 60)

part("from the edge")
cross(edge, A, centre, B)

part("to the edge")
cross(centre, B, edge, A)
