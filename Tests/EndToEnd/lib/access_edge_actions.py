"""The action of the test of access that enrolls an edge, gives it templates, and revokes it."""

import json
import socket
import ssl
import subprocess
from pathlib import Path

import cluster
import free_ports
import harness
from access_recovery_actions import back_up, going_back
from access_run import action
from access_site import DECLARED, FILED, OWNER
from harness import until

GUESTS, REGIONS = (OWNER, DECLARED, FILED), ("north", "south")


class Edge(cluster.Node):
    """A machine that runs what `busbar join` writes, and the model of whom its bus admits."""

    def __init__(self, run):
        number = next(run.site.numbers)
        super().__init__(f"shop-{number}", f"shop-{number}", [f"7000{number:08}"], peers=False)
        self.test, self.west, self.file = run, run.site.west, Path(self.directory, "edge.yaml")
        # The default guest of each region's template, the edge's label and variable, and the account that may put events.
        self.templates, self.region, self.variable, self.guest = {}, REGIONS[0], None, None

    def _write_configuration(self):
        return self.file

    def enroll(self):
        options = ["--name", self.name, "--account", self.accounts[0], "--label", f"region={self.region}"]
        token = self.test.operator(self.west, "edge", "invite", *options).stdout.strip()
        places = ["--listen", f"127.0.0.1:{self.ports['api']}", "--admin-listen", f"127.0.0.1:{self.ports['admin']}"]
        self.test.operator(self, "join", token, "--data", f"{self.directory}/data", *places)
        self.file.write_text(self.file.read_text() + "".join(f"{name}: {json.dumps(self.configuration[name])}\n" for name in ("log", "store")))
        self.start()

    def wanted(self):
        """An edge that no template selects keeps what it has."""
        return self.variable or self.templates[self.region] if self.region in self.templates else self.guest

    def follow(self):
        """Waits until the edge has what the cell gives it, and asks its authorizer."""
        self.guest = self.wanted()
        if self.region in self.templates:
            until("the edge is current", self._is_current)
        bus = harness.bus_arn(self.accounts[0], "shared")
        [token] = Path(self.directory).rglob("*.token")
        for guest in GUESTS:
            question = ["policy", "explain", "--principal", guest, "--action", "events:PutEvents", "--resource", bus]
            result = self.test.operator(self, *question, "--token-file", token, succeeds=guest == self.guest)
            harness.check("Error" not in result.stderr, result.stderr)

    def _is_current(self):
        [template] = self.west.get(f"/fleet/templates/{self.region}")["templates"]
        return template["phase"] == "complete" and [each["state"] for each in template["edges"] if each["name"] == self.name] == ["current"]

    def change(self, *words, **changes):
        """A label or a variable that admits another account needs consent. So does a template for an edge that has had none."""
        former = {name: getattr(self, name) for name in changes}
        is_released = self.region not in self.templates
        vars(self).update(changes)
        if self.wanted() != self.guest or is_released and self.region in self.templates:
            vars(self).update(former)
            refusal = self.test.operator(self.west, *words, succeeds=False).stderr
            harness.check("Gain: " in refusal, refusal)
            self.follow()
            vars(self).update(changes)
            words += ("--yes",)
        self.test.operator(self.west, *words)
        self.follow()

    def apply(self, region, guest):
        statement = {"Effect": "Allow", "Principal": {"AWS": "${var.guest}"}, "Action": "events:PutEvents", "Resource": "*"}
        template = {"name": region, "variables": {"guest": guest}, "buses": [{"Name": "shared", "Policy": {"Statement": [statement]}}]}
        words = ["fleet", "apply", self.test.site.scratch(json.dumps(template)), "--select", f"region={region}", "--no-wait"]
        self.test.operator(self.west, *words, succeeds=False)
        self.test.operator(self.west, *words, "--yes")
        self.templates[region] = guest
        self.follow()

    def is_refused(self):
        """Whether the cell ends the handshake because the edge's certificate is revoked."""
        context = ssl.create_default_context(cafile=Path(cluster.CERTS, "ca.pem"))
        context.check_hostname = False
        context.load_cert_chain(f"{self.directory}/data/node.pem", f"{self.directory}/data/node.key")
        context.set_alpn_protocols(["h2"])
        try:
            with context.wrap_socket(socket.create_connection(("127.0.0.1", self.west.ports["peers"]), 60)) as connection:
                connection.recv(1)
        except ssl.SSLError as error:
            return "REVOKED" in str(error)
        return False


def enable_enrollment(run):
    west, port = run.site.west, free_ports.reserve()
    if "enrollment" in west.extra:
        return
    tool = Path(__file__).parents[3] / "certs/make-edge-authority"
    subprocess.run([tool, "ca.pem", "ca.key", cluster.DOMAIN, ".", "7000xxxxxxxx"], cwd=cluster.CERTS, check=True, capture_output=True)
    files = {"certificate": f"{cluster.CERTS}/edge-ca.pem", "key": f"{cluster.CERTS}/edge-ca.key"}
    west.extra["enrollment"] = {"host": "127.0.0.1", "port": port, "addresses": {west.name: f"127.0.0.1:{port}"}, **files}
    run.restart("stopped", west)


def set_variable(run, edge):
    for guest in (run.pick(set(GUESTS) - {edge.guest}), None):
        edge.change("edge", "set", edge.name, f"guest={guest}" if guest else "guest-", variable=guest)


def relabel(run, edge):
    edge.change("edge", "label", edge.name, "size=large")
    for region in (*set(REGIONS) - {edge.region}, None, run.pick(REGIONS)):
        edge.change("edge", "label", edge.name, f"region={region}" if region else "region-", region=region)


def roll_back(run, edge):
    former = edge.templates[edge.region]
    edge.apply(edge.region, run.pick(set(GUESTS) - {former}))
    run.operator(edge.west, "fleet", "rollback", edge.region, succeeds=False)
    run.operator(edge.west, "fleet", "rollback", edge.region, "--yes", "--no-wait")
    edge.templates[edge.region] = former
    edge.follow()


@action("edge invite", "join", "edge label", "edge set", "edge revoke", "fleet apply", "fleet rollback", "fleet remove", is_costly=True)
def manage_edge(run):
    """At the end, the cell goes back to a time before the revocation."""
    enable_enrollment(run)
    edge = Edge(run)
    edge.enroll()
    for region, guest in zip(REGIONS, run.shuffled(GUESTS), strict=False):
        edge.apply(region, guest)
    for step in run.shuffled([set_variable, relabel, roll_back]):
        step(run, edge)
    for region in REGIONS:
        run.operator(edge.west, "fleet", "remove", region, "--yes")
        del edge.templates[region]
    edge.follow()
    run.backups.pop("west", None)
    back_up(run, "west")
    harness.check(not edge.is_refused(), "the edge is refused before its revocation")
    run.operator(edge.west, "edge", "revoke", edge.name)
    harness.check(edge.is_refused(), "the revoked edge is accepted")
    edge.kill()
    past = run.backups.pop("west")
    with going_back(run, "west", past) as node:
        run.operator(node, "restore", past.source)
    harness.check(edge.is_refused(), "the revoked edge is accepted after the restore")
