"""What the benchmark `fan-out` needs to know about running servers, and what they have used."""

import collections
import contextlib
import re
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from end_to_end_servers import Servers

BUSES: list[str] = ["retained", "classic"]
PLACES: list[str] = ["same-cell", "other-cell", "edges"]
# The messages that a consumer asks for, by the name of the case.
PULL_BATCHES: dict[str, int] = {"pull-100": 100, "pull-10": 10}
RECEIVERS: list[str] = [*PULL_BATCHES, "queues", "webhooks"]
# Where the load generator serves them. No outgoing connection has this address, so their port stays free.
WEBHOOK_HOST: str = "127.0.0.2"
WEBHOOK_BATCH: int = 100
ENDED_THREADS: str = "ended threads"


class Layout(NamedTuple):
    bus: str
    place: str
    subscribers: int
    receivers: str = "queues"
    # Whether the subscribers begin after the last event, and read from the first one.
    reads_past: bool = False
    # Whether they want only the events that the load generator marks as selected.
    is_selective: bool = False
    # Whether the central rules send to the queues, instead of the subscribers' buses.
    is_direct: bool = False

    @property
    def has_webhooks(self) -> bool:
        return self.receivers == "webhooks"

    @property
    def has_pull_queues(self) -> bool:
        return self.receivers in PULL_BATCHES

    def site_of(self, subscriber: int) -> int:
        """The number of the server that hosts a subscriber. The publisher's is 0."""
        return {"same-cell": 0, "other-cell": 1, "edges": subscriber + 1}[self.place]

    @property
    def sites(self) -> int:
        return self.site_of(self.subscribers - 1) + 1


class Subscriber(NamedTuple):
    """A line in the load generator's file of subscribers."""

    port: int
    tls: int
    account: str
    key_id: str
    secret: str


def subscriber_account(number: int) -> str:
    return f"{200_000_000_000 + number}"


def subscriber_variables(servers: Servers, subscribers: list[Subscriber]) -> dict[str, str]:
    """Writes that file, and returns the variable that names it."""
    file = servers.folder / "subscribers"
    file.write_text("".join(" ".join(map(str, one)) + "\n" for one in subscribers))
    return {"SUBSCRIBERS": str(file)}


class Scene(NamedTuple):
    subscribers: list[Subscriber]
    # The ports at which servers accept each other's connections.
    peer_ports: list[int]
    # How many copies have reached the subscribers' queues or streams. None for pull queues, which store no copies.
    count_copies: Callable[[], int] | None
    # Makes the subscribers that read the past, unless they wait for the consumers to ask.
    start_reading: Callable[[], None] = lambda: None
    # 0 if consumers fetch the events.
    webhook_port: int = 0


@dataclass(frozen=True)
class Usage:
    """The totals of all servers. CPU time and written bytes are by the names of threads."""

    microseconds: collections.Counter[str]
    # What they have passed to write(), which may also be for sockets.
    passed_bytes: collections.Counter[str]
    # The size of the pages that they have made dirty. A large page counts in full after each fsync, although only its changed blocks are written.
    dirty_bytes: collections.Counter[str]
    link_bytes: int

    @property
    def disk_bytes(self) -> collections.Counter[str]:
        return self.passed_bytes & self.dirty_bytes

    def __sub__(self, earlier: "Usage") -> "Usage":
        return Usage(
            self.microseconds - earlier.microseconds, self.passed_bytes - earlier.passed_bytes, self.dirty_bytes - earlier.dirty_bytes,
            self.link_bytes - earlier.link_bytes,
        )


def io_counts(folder: Path) -> dict[str, int]:
    """Of a process or a thread."""
    return {name: int(count) for name, count in re.findall(r"(\w+): (\d+)", (folder / "io").read_text())}


def link_bytes(ports: list[int]) -> int:
    """The TCP payload of the open connections to these ports, in both directions."""
    if not ports:
        return 0
    selection = " or ".join(f"sport = :{port}" for port in ports)
    sockets = subprocess.check_output(["ss", "--tcp", "--info", "--numeric", selection], text=True)
    return sum(map(int, re.findall(r"bytes_(?:acked|received):(\d+)", sockets)))


def usage(servers: Servers, scene: Scene) -> Usage:
    microseconds: collections.Counter[str] = collections.Counter()
    written: dict[str, collections.Counter[str]] = {"wchar": collections.Counter(), "write_bytes": collections.Counter()}
    for process in servers.processes.values():
        folder = Path(f"/proc/{process.pid}")
        ended = io_counts(folder)
        for thread in (folder / "task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
                name = (thread / "comm").read_text().strip().rstrip("-0123456789")
                own = io_counts(thread)
                microseconds[name] += int((thread / "schedstat").read_text().split()[0]) // 1000
                for field, counts in written.items():
                    counts[name] += own[field]
                    ended[field] -= own[field]
        for field, counts in written.items():
            counts[ENDED_THREADS] += ended[field]
    return Usage(microseconds, written["wchar"], written["write_bytes"], link_bytes(scene.peer_ports))
