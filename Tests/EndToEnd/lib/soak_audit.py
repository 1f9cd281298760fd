"""Observes the deployment of the soak test, and lets the checks judge it."""

import contextlib
import json
import socket
import ssl
import time
from collections import defaultdict

import soak_checks as checks
from botocore.exceptions import ClientError
from harness import check
from soak_letters import Letters
from soak_load import FAILURES
from soak_machines import CERTS, PEERS, WORK, wait_until_empty
from soak_plan import EDGES
from soak_world import Client

# A process that is younger still fills its caches.
SECONDS_TO_LEVEL_OFF = 600


def try_key(machine, key, **options):
    try:
        # An open connection for each revoked key would look like a leak of the node.
        with contextlib.closing(Client(machine, "sts", key, **options)) as sts:
            sts.get_caller_identity()
    except ClientError as failure:
        return "refused" if failure.response["Error"]["Code"] == "InvalidClientTokenId" else str(failure)
    except FAILURES as failure:
        return str(failure)
    return "accepted"


def try_certificate(machine, files):
    context = ssl.create_default_context(cafile=CERTS / "ca.pem")
    context.check_hostname = False
    context.load_cert_chain(*files)
    context.set_alpn_protocols(["h2"])
    try:
        with socket.create_connection((machine.place.host, PEERS), 20) as plain, context.wrap_socket(plain) as connection:
            return "accepted" if connection.recv(1) else "closed"
    except OSError as failure:
        return "refused" if "REVOKED" in str(failure) else str(failure)


class Audit:
    def __init__(self, world, load):
        self.world, self.load, self.ledger = world, load, load.ledger
        self.letters = Letters(world, load.ledger)
        # Pairs of a time and a value, by machine, figure, and the process and its role if these change the figure.
        self._samples = defaultdict(list)

    def wait(self, problems):
        """Like `wait_until_empty`, but what no waiting can repair fails at once."""

        def look():
            for machine in self.world.machines.values():
                machine.check_process()
            fatal = self.load.crashes + self.ledger.wrong()
            check(not fatal, *fatal)
            return problems()

        wait_until_empty(look)

    def findings(self, machines):
        found = []
        for machine in machines:
            for finding in json.loads(machine.ask("doctor", "--json").stdout)["findings"]:
                # Poison events leave kept letters all the time. The slips check this finding.
                if finding["check"] == "keptLetters":
                    continue
                if finding["check"] != "version" or len({m.program for m in self.world.machines.values()}) == 1:
                    found.append("at {}: {severity} {check} {subject}: {problem}".format(machine.name, **finding))
        return found

    def sites(self, member):
        return [self.world.at(site, member) for site in ("west", "east", "north", "door", *EDGES)]

    @staticmethod
    def hosted(machine):
        tenants = json.loads(machine.run("tenant", "list", "--json"))["tenants"]
        return [tenant["account"] for tenant in tenants if tenant["isHosted"]]

    def check_hosts(self, member):
        wrong = checks.wrong_hosts(self.world.hosts, {m.cell: self.hosted(m) for m in self.sites(member) if m.cell != "door"})
        check(not wrong, *wrong)

    def traffic(self, member):
        """Redrives dead letters until every flow has delivered a new event, and nothing earlier is missing."""
        now = time.monotonic()

        def problems():
            missing = self.ledger.missing(now)
            failures = self.letters.redrive(self.ledger.debtors(now), member) if missing else []
            return [f"{name} delivers nothing" for name in self.ledger.stalled(now)] + missing + failures

        try:
            self.wait(problems)
        except AssertionError as failure:
            if any(machine.process.poll() is not None for machine in self.world.machines.values()):
                raise
            calls = [f"{name} fails: {text}" for name, text in list(self.load.failures.items())]
            doctor = [f"doctor {finding}" for finding in self.findings(self.sites(member))] or ["doctor is silent"]
            raise AssertionError("\n  ".join([str(failure), *calls, *doctor])) from None

    def revocations(self):
        outcomes = {what: attempt() for what, attempt in self.world.revoked.items()}
        accepted = checks.working({what: outcome for what, outcome in outcomes.items() if outcome == "accepted"})
        check(not accepted, *accepted)
        return checks.working(outcomes)

    def settle(self, member):
        """What must hold after every step."""
        self.world.await_health()
        self.check_hosts(member)
        self.wait(self.revocations)
        self.traffic(member)
        for machine in self.sites(member):
            self.wait(lambda machine=machine: checks.wrong_diagnosis([], self.findings([machine])))
        self.sample()

    def sample(self):
        leader = self.world.leader()
        for name, machine in self.world.machines.items():
            for figure, value in machine.process_figures().items():
                self._samples[name, figure, (machine.process.pid, machine is leader)].append((time.monotonic(), value))
            self._samples[name, "disk", None].append((time.monotonic(), machine.disk_use()))
        (WORK / "samples.log").write_text("".join(f"{key} {[value for _, value in found]}\n" for key, found in self._samples.items()))

    def growth(self):
        """Fails if a figure does not level off. Returns how many series were long enough to tell."""
        series = {key: found for key, found in self._samples.items() if found[-1][0] - found[0][0] >= SECONDS_TO_LEVEL_OFF and len(found) >= 8}
        growing = [text for (name, figure, _), found in series.items() for text in checks.growing(name, figure, [v for _, v in found])]
        check(not growing, *growing)
        return len(series)

    def peaks(self):
        return {figure: max(v for key, found in self._samples.items() if key[1] == figure for _, v in found) for figure in checks.SLACK}
