"""The members of a cell of three nodes, each a real process, on addresses of their own."""

import atexit
import json
import os
import shutil
import signal
import subprocess
import sys

from by_hand import ACCOUNT, CELL, MEMBERS

import boto3
import cluster
import free_ports
import harness
from harness import until


def _loopback():
    """An address of loopback for each member."""
    number = os.getpid()
    return [f"127.{1 + number // 250 % 250}.{1 + number % 250}.{n + 1}" for n in range(len(MEMBERS))]


class Member(cluster.Node):
    """One node of the cell. All its ports are known before it starts, because every member's configuration names them."""

    def __init__(self, name, host, ports):
        super().__init__(CELL, name, [ACCOUNT])
        self.host, self.ports, self.everyone, self.is_alone = host, ports, [], False
        if not host.startswith("127."):
            # Commands reach the admin address in another network namespace.
            os.environ["BUSBAR_ADMIN_PLAIN_HTTP"] = "true"
        # Further keys of the section `cell`.
        self.cell_keys = {}

    @property
    def configuration(self):
        value = super().configuration
        if not self.is_alone:
            value["cell"] = {"name": CELL, "members": {m.name: m.peer_address for m in self.everyone}, **self.cell_keys}
        for listener in (value["listeners"][0], value["admin"], value["peers"]):
            listener["host"] = self.host
        value["stopTimeoutSeconds"] = 10
        return value

    @property
    def peer_address(self):
        return f"{self.host}:{self.ports['peers']}"

    @property
    def admin_url(self):
        return f"http://{self.host}:{self.ports['admin']}"

    @property
    def api_url(self):
        return f"http://{self.host}:{self.ports['api']}"

    def _is_serving(self):
        """The process lives; whether it serves or stands by is another question."""
        if self.process.poll() is not None:
            with open(self.log_file, encoding="utf-8") as file:
                raise AssertionError(f"{self.name} ended with {self.process.returncode}: {file.read()}")
        # /livez responds before the other listeners are open. This line is logged when all of them are.
        if not self.said("serving health and metrics"):
            return False
        try:
            return harness.page("/livez", self.admin_url)[0] == 200
        except OSError:
            return False

    def view(self):
        """What the member says of the cell; empty while it does not answer."""
        try:
            return self.get("/cell")
        except (OSError, ValueError):
            return {}

    @property
    def is_active(self):
        return self.view().get("role") == "active"

    @property
    def data(self):
        return os.path.join(self.directory, "data")

    def said(self, text):
        """How many lines in the log since the last start have a text in their message."""
        return sum(text in line.get("message", "") for line in self.log())

    def go_alone(self, status, text, *options):
        self.cell_command(status, text, "go-alone", *options)

    def cell_command(self, status, text, *words):
        """Runs a subcommand of `busbar cell`, which must end with a status and print a text."""
        command = [cluster.BUSBAR, "cell", *words, "--config", self._write_configuration()]
        result = subprocess.run(command, capture_output=True, text=True, timeout=60)
        harness.equal(result.returncode, status, result.stdout + result.stderr)
        harness.check(text in result.stdout + result.stderr, result.stdout, result.stderr)

    def wipe(self):
        """Takes everything that the member has on disk."""
        shutil.rmtree(self.data)

    def service(self, name, config=None):
        """A client at this member's address; with boto3's own retries unless `config` says otherwise."""
        return boto3.client(
            name, endpoint_url=self.api_url, region_name=harness.REGION, aws_access_key_id=f"AKIATEST{ACCOUNT}",
            aws_secret_access_key=f"a-secret-of-forty-characters-{ACCOUNT}", config=config,
        )


class Cell:
    """All members."""

    def __init__(self, hosts=None, ports=None, kind=None):
        kinds = ("api", "admin", "peers")
        self.members = [
            (kind or Member)(f"{CELL}-{number + 1}", host, dict(ports or free_ports.reserve_all(kinds)))
            for number, host in enumerate(hosts or _loopback())
        ]
        for member in self.members:
            member.everyone = self.members
        # A member that has begun anew does not end with this process by itself.
        atexit.register(self.kill)
        signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by a signal"))

    def kill(self):
        """Ends all members at the same moment, as if the power had failed."""
        running = [m for m in self.members if m.process and m.process.poll() is None]
        for member in running:
            member.process.kill()
        for member in running:
            member.process.wait()

    def gossip_with(self, node: cluster.Node) -> None:
        """Gives the members the key ring and the timings of another node."""
        for member in self.members:
            ring = shutil.copy(node.ring, member.directory)
            preset = node.gossip.get("preset", "local")
            member.extra["gossip"] = {"host": member.host, "port": member.ports["peers"], "preset": preset, "keyRing": ring}

    def start(self):
        """Starts all members side by side, and waits until they make a cell."""
        for member in self.members:
            member.launch()
        for member in self.members:
            until(f"{member.name} lives", member._is_serving, 60)
        self.await_whole()
        return self

    def _until(self, what, condition, seconds):
        try:
            return until(what, condition, seconds)
        except AssertionError as failure:
            raise AssertionError(f"{failure}: {self.describe()}") from None

    def await_active(self, among=None, seconds=60):
        """The active member."""
        members = among or self.members

        def find():
            return next((m for m in members if m.process.poll() is None and m.is_active), None)

        return self._until("a member is active", find, seconds)

    def await_whole(self, seconds=60):
        """Waits until any member may fail; returns the active one."""

        def find():
            return next((m for m in self.members if m.view().get("spareMembers", 0) > 0), None)

        return self._until("any member may fail", find, seconds)

    def await_obstacle(self, member, seconds=60):
        """Waits until a member says why it takes no part."""
        return self._until(f"{member.name} says what it waits for", lambda: member.view().get("obstacle"), seconds)

    def others(self, *members):
        return [m for m in self.members if m not in members]

    def describe(self):
        """What each member says, and the end of its log, for a failure's message."""
        lines = []
        for member in self.members:
            lines.append(f"\n{member.name}: {json.dumps(member.view())}")
            lines += [f"  {json.dumps(line)}" for line in member.log()[-8:]]
        return "\n".join(lines)
