"""Hosts that run the several cells of a group, each in a unit of its own, as `busbar init --cells` and `busbar join` set them up."""

import json
import re
import socket
import threading
import time

import boto3
import harness
import installed_hosts
import namespaces
from botocore.config import Config
from harness import check, until

NAME = "busbar.example.com"
URL = f"https://{NAME}"
_session = boto3.Session()


class Host(installed_hosts.Host):
    """`units` has the processes by the name of their cell, and `logs(cell)` their output."""

    def __init__(self, place):
        self.units = {}
        super().__init__(place)

    def logs(self, cell):
        return self.root / f"{cell}.log"

    def run(self, text, seconds=90):
        try:
            status, out, err = self.attempt(text, seconds)
        except AssertionError as failure:
            status, out, err = None, failure, (self.root / "err").read_text()
        check(status == 0, text[:200], out, err, *(f"{cell}: {self.logs(cell).read_text()[-2000:]}" for cell in self.units))
        return out

    def _serve_systemctl(self):
        request = self.etc / "request"
        if not request.exists():
            return
        verb, *names = request.read_text().strip().split(" busbar@")
        check(verb in ("enable --now", "start", "restart", "stop", "disable --now") and names, verb)
        for name in names:
            if verb in ("restart", "stop", "disable --now") and self.runs(name):
                self.units[name].terminate()
                until(f"{name} stops", lambda name=name: not self.runs(name), 60)
            if verb not in ("stop", "disable --now") and not self.runs(name):
                self.log, self._starting = self.logs(name), name
                self._start_unit(name)
        request.unlink()

    def _is_listening(self):
        self.units[self._starting] = self.process
        check(self.runs(self._starting), "the node has ended:", self.log.read_text()[-4000:])
        text = (self.etc / f"busbar/{self._starting}.yaml").read_text()
        port = re.search(r"^admin:\n(?: .*\n)*?  port: \"?(\d+)", text, re.MULTILINE)[1]
        with self.place, socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", int(port))) == 0

    def runs(self, cell):
        return cell in self.units and self.units[cell].poll() is None

    @property
    def is_running(self):
        return any(self.runs(cell) for cell in self.units)

    def kill(self, *cells):
        """Kills these cells, or all."""
        victims = [self.units[cell] for cell in cells or self.units]
        for process in victims:
            process.kill()
        for process in victims:
            process.wait()


def cell_names(count):
    return ["hub", *(f"hub-{letter}" for letter in "bcdefghijklmnop")][:count]


def prepare(machines):
    """Hosts with the package, to all of which NAME resolves."""
    installed_hosts.prepare("".join(f"10.99.0.{number} {NAME}\n" for number in range(1, machines + 1)))
    return [Host(namespaces.Place(number)) for number in range(1, machines + 1)]


def install(machines, cells):
    """Returns the hosts. The kit is `hub.kit` in the home of the first."""
    hosts = prepare(machines)
    hosts[0].run(f"busbar init --address {hosts[0].place.host} --name {NAME} --cells {cells} --start")
    for host in hosts[1:]:
        host.run(f"busbar join {hosts[0].run('busbar cell invite').strip()} --start")
    return hosts


def own_url(host, cell):
    """The API port that a cell shares with no other."""
    return f"https://{host.place.host}:{7403 + 10 * cell_names(16).index(cell)}"


def status(host, cell):
    """What `cell status` says of one cell; nothing while its member on this host does not respond."""
    return json.loads(host.attempt(f"busbar cell status --json --config /etc/busbar/{cell}.yaml")[1] or "{}")


def leader(host, cell):
    return status(host, cell).get("active")


def eventually(what, attempt, seconds=90):
    """Repeats a slow attempt until it returns no problem."""
    deadline = time.monotonic() + seconds * harness.SLOWDOWN
    while problem := attempt():
        check(time.monotonic() < deadline, what, problem)
        threading.Event().wait(0.5)


def tenants(output):
    """What `tenant add --json` has printed, by account."""
    return {one["account"]: one for one in map(json.loads, output.splitlines())}


def client(service, tenant, host, url=URL, attempts=1):
    """An SDK client of a tenant, which trusts the root certificate of a host."""
    return _session.client(
        service,
        endpoint_url=url,
        region_name=harness.REGION,
        aws_access_key_id=tenant["accessKeyId"],
        aws_secret_access_key=tenant["secretAccessKey"],
        verify=str(host.etc / "busbar/hub.ca.pem"),
        config=Config(retries={"total_max_attempts": attempts, "mode": "standard"}),
    )


def tokens(output):
    """The tokens that `cluster grow` has printed, by the address of their machine."""
    return dict(re.findall(r"On (\S+):\n +sudo busbar join (\S+) --start", output))


def findings(host, cell):
    return json.loads(host.attempt(f"busbar doctor --json --config /etc/busbar/{cell}.yaml")[1])["findings"]
