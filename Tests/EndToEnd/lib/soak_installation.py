"""An installation of `busbar init` and `busbar join` under the soak test's load, and what its operator believes about it."""

import itertools
import json
import os
import re
import shutil
import time

import harness
import installed_hosts
import namespaces
import soak_checks as checks
import soak_flows
import yaml
from harness import check
from installed_hosts import WORK, Host
from soak_audit import Audit, try_certificate
from soak_load import Load
from soak_machines import API, CERTS, last_words, wait
from soak_operator import Operator
from soak_world import ACCOUNTS, Client

NAME = "hub.example.com"
# The roots that clients trust.
ROOTS = CERTS / "ca.pem"
# The account of each site that has traffic.
TENANTS = {"hub": ACCOUNTS["west"], "east": ACCOUNTS["east"], "shop": ACCOUNTS["shop"]}


class Machine(Host):
    """A host for a node of `cell`. While `is_former` is set, its package is BUSBAR_FORMER_BINARY."""

    def __init__(self, number, cell, is_former):
        self.cell, self.is_former, self._killed = cell, is_former, None
        super().__init__(namespaces.Place(number))
        self.file = self.etc / f"busbar/{cell}.yaml"

    def start(self, text, **options):
        if not text.startswith("sh "):
            with (WORK / "commands.log").open("a") as log:
                print(time.strftime("%T"), self.place.host, text[:300], file=log)
        return super().start(f"PATH={WORK}/former:$PATH\n{text}" if self.is_former else text, **options)

    def ask(self, command):
        """What a command prints with `--json`, whatever its status; empty if it prints nothing."""
        return json.loads(self.attempt(f"busbar {command} --json")[1] or "{}")

    @property
    def name(self):
        return yaml.safe_load(self.file.read_text())["node"]

    @property
    def identity(self):
        """The files of its certificate and key."""
        peers = yaml.safe_load(self.file.read_text())["peers"]
        paths = [os.path.join("/etc/busbar", peers[part]) for part in ("certificate", "key")]
        return [self.root / path.removeprefix("/var").lstrip("/") for path in paths]

    @property
    def death(self):
        """How its node has ended by itself; `None` if it has not."""
        if self.process in (None, self._killed) or self.is_running:
            return None
        return f"the node on {self.place.host} ended with {self.process.returncode}; {last_words(self.log)}"

    def check_process(self):
        check(self.is_running, self.death or f"the node on {self.place.host} does not run")

    def kill(self):
        if self.is_running:
            self._killed = self.process
        super().kill()

    def _stop_unit(self):
        """A restart must not hide that the node had ended."""
        check(not self.death, self.death)
        super()._stop_unit()


class Sequence(soak_flows.Ordered):
    """Without the proxy, because its sender changes machines."""

    seconds_between = 4

    def send(self, text):
        harness.put(self.client("events"), harness.entry(0, None, self.name, text=text, device=f"d{int(checks.MARK.match(text)[2]) % self.devices}"))


class Installation:
    """The issuing cell `hub` has three members, the cell `east` has one, and `shop` is an edge."""

    def __init__(self, is_former=False):
        self.is_former, self.sites = is_former, {site: [] for site in TENANTS}
        self.hosts, self.keys = {account: site for site, account in TENANTS.items()}, {}
        self.labels, self.settings = {}, {"hub": {}, "east": {}}
        # Functions that try something revoked, by its description.
        self.revoked = {}
        self._all, self._names, self._numbers = [], "", itertools.count(1)
        installed_hosts.prepare("")
        CERTS.mkdir(exist_ok=True)
        if is_former:
            (WORK / "former").mkdir()
            (WORK / "former/busbar").symlink_to(os.path.abspath(os.environ["BUSBAR_FORMER_BINARY"]))
        self.load = Load(self)
        self.audit = InstallationAudit(self, self.load)

    @property
    def machines(self):
        """Those that are meant to run."""
        return {machine.place.host: machine for site in self.sites.values() for machine in site}

    def wait(self, what, condition):
        """Fails at once if a node has ended by itself."""
        wait(what, lambda: self.check_deaths() or condition())

    def number(self):
        return next(self._numbers)

    def new_account(self):
        return f"9{self.number():011}"

    def new_machine(self, cell, is_former=None):
        check(len(self._all) < 250, "the network has no further address")
        self._all.append(machine := Machine(len(self._all) + 1, cell, self.is_former if is_former is None else is_former))
        (machine.etc / "hosts").write_text(f"127.0.0.1 localhost\n{self._names}")
        return machine

    def point_name(self):
        """The hub's DNS name leads to its present members."""
        self._names = "".join(f"{machine.place.host} {NAME}\n" for machine in self.sites["hub"])
        for machine in self._all:
            (machine.etc / "hosts").write_text(f"127.0.0.1 localhost\n{self._names}")

    def at(self, site):
        return self.sites[site][0]

    def entrance(self, account):
        return self.at(self.hosts[account])

    def address(self, site):
        """The options of a client that runs on a site's first machine."""
        return {"url": API} if site == "shop" else {"url": f"https://{self.at(site).place.host}", "verify": str(ROOTS)}

    def client(self, account, service):
        return Client(self.entrance(account), service, self.keys[account], **self.address(self.hosts[account]))

    def install(self, options="", configure=lambda machine: None):
        """`options` are those of `init`, and `configure` edits the first node of each cell before its start."""
        hub, east, shop = (self.new_machine(site) for site in TENANTS)
        hub.run(f"busbar init --address {hub.place.host} --name {NAME} --kit {WORK}/hub.kit {options}")
        shutil.copy(hub.etc / "busbar/hub.ca.pem", ROOTS)
        self._start(hub, configure)
        self.grow()
        east.run(f"busbar join {hub.run('busbar cell invite --new-cell east').strip()}")
        self._start(east, configure)
        token = hub.run(f"busbar edge invite --name shop --account {TENANTS['shop']}").strip()
        self.keys[TENANTS["shop"]] = access_key(shop.run(f"busbar join {token} --start"))
        self.sites["shop"].append(shop)
        for site in ("hub", "east"):
            self.add_tenant(site, TENANTS[site])

    def _start(self, machine, configure):
        configure(machine)
        machine.run(f"systemctl start busbar@{machine.cell}")
        self.sites[machine.cell].append(machine)
        self.leader(machine.cell)

    def begin_load(self):
        """Each site sends ordered events, and receives events."""
        self.load.add([soak_flows.Forward(self, "west", "shop"), Sequence(self, "shop", "east", hub="west"), Sequence(self, "east", "west")])

    def grow(self):
        while len(self.sites["hub"]) < 3:
            machine = self.new_machine("hub")
            machine.run(f"busbar join {self.at('hub').run('busbar cell invite').strip()} --start")
            self.sites["hub"].append(machine)
        self.point_name()

    def add_tenant(self, site, account):
        self.keys[account] = access_key(self.at(site).run(f"busbar tenant add {account}"))
        self.hosts[account] = site

    def leader(self, site="hub"):
        found = []

        def look():
            view = self.at(site).ask("cell status")
            found.extend(machine for machine in self.sites[site] if view.get("serving") and view.get("active") == machine.name)
            return found

        self.wait(f"{site} has a leader", look)
        return found[0]

    def await_health(self):
        self.wait("any member of the hub may fail", lambda: self.at("hub").attempt("busbar cell status")[0] == 0)

    def await_upload(self, site):
        """Waits until the bucket has all that a site has acknowledged."""
        now = time.time()

        def is_current():
            status = self.at(site).ask("backup --status")
            return status.get("state") == "current" and time.time() - status["lagMilliseconds"] / 1000 > now + 3

        self.wait(f"the backup of {site} is current", lambda: time.sleep(2) or is_current())

    def enroll_edge(self, invitation=None, **options):
        """Returns a machine that has got an edge's certificate, but runs no node."""
        name, token = invitation or self.invite_edge()
        (machine := self.new_machine(name, **options)).run(f"busbar join {token}")
        return machine

    def invite_edge(self):
        name = f"kiosk-{self.number()}"
        return name, self.at("hub").run(f"busbar edge invite --name {name} --account {self.new_account()}").strip()

    def is_revoked(self, machine, files=None):
        """From now on, both cells must refuse a machine's certificate, wherever they run."""
        files = files or Operator.copies(*machine.identity)
        for site in ("hub", "east"):
            what = f"the certificate {files[0]} of {machine.name} at {site}"
            self.revoked[what] = lambda site=site: try_certificate(self.at(site), files)
            self.wait(f"{what} is refused", lambda what=what: self.revoked[what]() == "refused")

    def destroy(self, site):
        for machine in self.sites[site]:
            machine.kill()

    def deaths(self):
        """Describes the nodes that have ended without being killed. They may be the cause of any other failure."""
        return [machine.death for machine in self._all if machine.death]

    def check_deaths(self):
        deaths = self.deaths()
        check(not deaths, *deaths)

    def end(self):
        self.load.end()
        for machine in self._all:
            machine.kill()


def access_key(printed):
    return tuple(re.findall(r"(?:aws_access_key_id|aws_secret_access_key) *= *(\S+)", printed, re.IGNORECASE))


class InstallationAudit(Audit):
    """Nothing here may become a dead letter, so it redrives none."""

    def findings(self, machines):
        found = [(machine, finding) for machine in machines for finding in machine.ask("doctor")["findings"]]
        return ["at {}: {severity} {check} {subject}: {problem}".format(machine.name, **finding) for machine, finding in found]

    def sites(self, member=None):
        return [self.world.at(site) for site in TENANTS]

    @staticmethod
    def hosted(machine):
        return [tenant["account"] for tenant in machine.ask("tenant list")["tenants"] if tenant["isHosted"]]

    def traffic(self, member=None):
        now = time.monotonic()
        try:
            self.wait(lambda: [f"{name} delivers nothing" for name in self.ledger.stalled(now)] + self.ledger.missing(now))
        except AssertionError as failure:
            calls = [f"{name} fails: {text}" for name, text in list(self.load.failures.items())]
            doctor = self.findings([machine for machine in self.sites() if machine.is_running])
            raise AssertionError("\n  ".join([str(failure), *calls, *doctor])) from None

    def wrong_registry(self):
        """Exactly the nodes that run are enrolled and not revoked, and the edge has its labels."""
        world, entries = self.world, self.world.at("hub").ask("cell registry").get("entries", [])
        found = {
            "nodes": sorted(node["name"] for entry in entries for node in entry["nodes"] if not node["isRevoked"]),
            "labels": [entry["labels"] for entry in entries if entry["name"] == "shop"],
        }
        expected = {"nodes": sorted(machine.name for machine in world.machines.values()), "labels": [world.labels]}
        return [f"the registry has the {part} {found[part]}, instead of {expected[part]}" for part in found if found[part] != expected[part]]

    def settle(self, member=None):
        """What must hold after every step, in either release."""
        self.world.await_health()
        self.traffic()
        self.check_hosts(member)
        self.wait(self.revocations)
