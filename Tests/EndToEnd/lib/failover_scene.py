"""A cell of three with everything that talks to it, and numbered events on every path. For tests and for the benchmark.

The cell `east` has an entry in `cells`, `north` uses gossip, and `shop` is an edge. They and a worker know only the first member.
"""

import atexit
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from datetime import UTC, datetime
from typing import Any

import cell_members  # First, because it prepares what the others read.
import cluster
import harness
from botocore.exceptions import BotoCoreError, ClientError
from harness import REGION, A, bus_arn, queue_arn, until

WORK = pathlib.Path(harness.WORK)
INTERVAL = 0.1
HANDLER = """
import json, time

def handler(event, context):
    with open("invoked", "a") as file:
        file.write(json.dumps([event["detail"]["number"], time.time()]) + "\\n")
"""


def start_worker(endpoint: str, program: str = cluster.BUSBAR, prefix: Sequence[str] = ()) -> subprocess.Popen[bytes]:
    """Runs the function `note`, whose calls `invocations` returns."""
    (WORK / "app.py").write_text(HANDLER)
    (WORK / "invoked").touch()
    bootstrap = pathlib.Path(__file__).resolve().parents[3] / "deploy/examples/bootstrap.py"
    key = {"AWS_ACCESS_KEY_ID": f"AKIATEST{A}", "AWS_SECRET_ACCESS_KEY": f"a-secret-of-forty-characters-{A}"}
    options = ["--name", "note", "--handler", "app.handler", "--endpoint", endpoint, "--region", REGION]
    with (WORK / "worker.log").open("a") as log:
        worker = subprocess.Popen(
            [*prefix, program, "function", "run", *options, "--", sys.executable, str(bootstrap)],
            cwd=WORK, env=os.environ | key, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
        )
    atexit.register(worker.kill)
    return worker


def invocations() -> dict[int, float]:
    """When the function first ran for each event."""
    lines = (WORK / "invoked").read_text().split("\n")[:-1]
    return dict(json.loads(line) for line in reversed(lines))


class Scene:
    """All processes. `programs` replaces the program of some of them, by node name or `worker`."""

    def __init__(self, programs: dict[str, str] | None = None) -> None:
        programs = programs or {}
        self.cell = cell_members.Cell()
        self.seed = self.cell.members[0]
        seeds = [self.seed.peer_address]
        east = cluster.Node("east", "east", ["444455556666"], cells=[self.seed.as_cell])
        north = cluster.Node("north", "north", ["777788889999"], gossip={"preset": "lan", "seeds": seeds})
        shop = cluster.Node("shop", "shop", ["123412341234"], peers=False, uplink={"seeds": seeds})
        self.peers = {"static cell": east, "gossip cell": north, "edge": shop}
        nodes = [*self.cell.members, east, north, shop]
        for node in nodes:
            node.program = programs.get(node.name, node.program)
        cluster.issue(nodes)
        east.start()
        for member in self.cell.members:
            ring = pathlib.Path(member.directory, "gossip.keys")
            ring.write_text(pathlib.Path(north.ring).read_text())
            gossip = {"host": member.host, "port": member.ports["peers"], "preset": "lan", "keyRing": str(ring)}
            member.cells, member.extra = [east.as_cell], {"gossip": gossip}
        self.cell.start()
        cluster.start_all([north, shop])
        self.worker = start_worker(self.seed.api_url, programs.get("worker", cluster.BUSBAR))
        self._connect()
        # When each event was first offered, and when it first arrived, by path and number.
        self._sent: dict[tuple[str, int], float] = {}
        self._arrived: dict[tuple[str, int], float] = {}

    def _connect(self) -> None:
        events = self.seed.service("events")
        self._make_inbox(events, self.seed.service("sqs"), A, [*self.peers, "west"])
        own = '{"source":["west"]}'
        cluster.route(events, A, "default", "note", f"arn:aws:lambda:{REGION}:{A}:function:note", own)
        for name, node in self.peers.items():
            account = node.accounts[0]
            theirs = node.client("events", account)
            self._make_inbox(theirs, node.client("sqs", account), account, ["west"])
            events.put_permission(StatementId=node.name, Action="events:PutEvents", Principal=account)
            theirs.put_permission(StatementId="west", Action="events:PutEvents", Principal=A)
            cluster.route(events, A, "default", node.name, bus_arn(account, "default"), own)
            cluster.route(theirs, account, "default", "west", bus_arn(A, "default"), json.dumps({"source": [name]}))

    @staticmethod
    def _make_inbox(events: Any, sqs: Any, account: str, sources: list[str]) -> None:
        harness.make_queue(sqs, account, "inbox")
        cluster.route(events, account, "default", "inbox", queue_arn(account, "inbox"), json.dumps({"source": sources}))

    def lead(self, member: cell_members.Member) -> None:
        """Makes a member the leader."""
        leader = self.cell.await_whole()
        if leader is not member:
            leader.run("cell", "hand-over", member.name)
            self.cell.await_active([member])
            self.cell.await_whole()

    @staticmethod
    def begin_handover(leader: cell_members.Member, heir: cell_members.Member) -> None:
        """Unlike the command, this does not wait for the result."""
        body, headers = json.dumps({"to": heir.name}).encode(), {"content-type": "application/json"}
        urllib.request.urlopen(urllib.request.Request(f"{leader.admin_url}/cell/hand-over", body, headers), timeout=30).close()

    def restart_worker(self) -> None:
        """Brings the worker back to the first member."""
        self.worker.terminate()
        self.worker.wait(30)
        self.worker = start_worker(self.seed.api_url)

    def measure(self, entrance: cell_members.Member, fault: Callable[[], object], seconds: int = 1) -> dict[str, float]:
        """The longest delay of an event on each path, while `fault` runs and for a second after it. Fails if one is lost.

        Clients of the cell use `entrance`. A schedule is due in each of the first `seconds`.
        """
        self._sent.clear()
        self._schedule(entrance, seconds)
        with self._traffic(entrance):
            threading.Event().wait(0.5)
            fault()
            threading.Event().wait(1)
        inboxes = {name: node.client("sqs", node.accounts[0]) for name, node in self.peers.items()}
        inboxes["west"] = entrance.service("sqs")
        deadline = time.monotonic() + 90

        def is_complete() -> bool:
            self._collect(inboxes)
            missing = {path for path, _ in self._sent.keys() - self._arrived.keys()}
            harness.check(not missing or time.monotonic() < deadline, "events do not arrive:", sorted(missing))
            return not missing

        until("all events arrive", is_complete, 90)
        delays: dict[str, float] = {}
        for (path, number), sent in sorted(self._sent.items()):
            delays[path] = max(delays.get(path, 0), self._arrived[path, number] - sent)
        return delays

    def _schedule(self, entrance: cell_members.Member, seconds: int) -> None:
        scheduler, first = entrance.service("scheduler"), int(time.time()) + 1
        for due in range(first, first + seconds):
            body = json.dumps({"source": "schedules", "detail": {"number": due}})
            scheduler.create_schedule(
                Name=f"at-{due}", ScheduleExpression=f"at({datetime.fromtimestamp(due, UTC):%Y-%m-%dT%H:%M:%S})",
                FlexibleTimeWindow={"Mode": "OFF"},
                Target={"Arn": queue_arn(A, "inbox"), "RoleArn": f"arn:aws:iam::{A}:role/scheduler", "Input": body},
            )
            self._sent["schedules", due] = due

    @contextlib.contextmanager
    def _traffic(self, entrance: cell_members.Member) -> Iterator[None]:
        done = threading.Event()
        sources = [(node.client("events", node.accounts[0]), name, [f"from {name}"]) for name, node in self.peers.items()]
        sources.append((entrance.service("events", harness._once), "west", ["API", "worker", *(f"to {n}" for n in self.peers)]))
        threads = [threading.Thread(target=self._produce, args=(*source, done), daemon=True) for source in sources]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            done.set()
        for thread in threads:
            thread.join()

    def _produce(self, events: Any, source: str, paths: list[str], done: threading.Event) -> None:
        while not done.wait(INTERVAL):
            number = time.time_ns() // 1_000
            self._sent.update({(path, number): time.time() for path in paths})

            def is_accepted(number: int = number) -> bool:
                # Calls may fail during a failover. The time of their retries counts.
                with contextlib.suppress(BotoCoreError, ClientError):
                    return not events.put_events(Entries=[harness.entry(number, source=source)])["FailedEntryCount"]
                return False

            until(f"{source} accepts an event", is_accepted)

    def _collect(self, inboxes: dict[str, Any]) -> None:
        self._arrived.update({("worker", number): at for number, at in invocations().items()})
        for place, sqs in inboxes.items():
            url = sqs.get_queue_url(QueueName="inbox")["QueueUrl"]
            options = {"MaxNumberOfMessages": 10, "VisibilityTimeout": 43_000, "AttributeNames": ["SentTimestamp"]}
            while messages := sqs.receive_message(QueueUrl=url, **options).get("Messages"):
                for message in messages:
                    event = json.loads(message["Body"])
                    inbound = {"west": "API", "schedules": "schedules"}.get(event["source"], f"from {event['source']}")
                    key = (inbound if place == "west" else f"to {place}", event["detail"]["number"])
                    self._arrived.setdefault(key, int(message["Attributes"]["SentTimestamp"]) / 1_000)
