"""The deployment of the soak test, and what its operator believes about it."""

import functools
import os
import secrets
import subprocess
import threading
from pathlib import Path

import boto3
import cluster
import defaults
import harness
import namespaces
from mosquitto import Broker
from soak_fleet import Fleet
from soak_machines import API, CERTS, ENROLLMENT, WORK, Edge, Machine, wait
from soak_offsite import Offsite
from soak_plan import EDGES, MEMBERS

ROOT = Path(__file__).resolve().parents[3]
# Accounts that are named after their site stay there. `rover` and `nomad` move.
ACCOUNTS = {name: str(digit) * 12 for digit, name in enumerate(("west", "east", "north", "rover", "nomad", *EDGES), 1)}
_creation = threading.Lock()


@functools.lru_cache(256)
def _client(machine, service, key, url=API, config=harness._once, verify=None):
    with _creation:
        return boto3.client(
            service, harness.REGION, endpoint_url=url, config=config, verify=verify,
            **dict(zip(("aws_access_key_id", "aws_secret_access_key", "aws_session_token"), key)),
        )


class Client:
    """A client of boto3 that runs on a machine, and by default does not retry."""

    def __init__(self, machine, service, key, **options):
        self._machine, self._client = machine, _client(machine, service, key, **options)

    def __getattr__(self, operation):
        def call(**arguments):
            with self._machine.place:
                return getattr(self._client, operation)(**arguments)

        return call


class World:
    """`west` has three members, `east` one, and `door` is the gateway. `north` is a spare cell whose settings may differ."""

    def __init__(self, program, bucket):
        cores = [("west", name) for name in MEMBERS] + [(name, name) for name in ("east", "door", "north")]
        self.machines = {name: Machine(number, cell, name, program) for number, (cell, name) in enumerate(cores, 1)}
        self.machines |= {name: Edge(number, name, name, program) for number, name in enumerate(EDGES, 11)}
        self.machines["north"].program = cluster.BUSBAR
        self.members = self.site("west")
        self.hosts = {ACCOUNTS[name]: name for name in ("west", "east", "north", *EDGES)}
        self.hosts |= {ACCOUNTS["rover"]: "west", ACCOUNTS["nomad"]: "east"}
        self.keys, self.fleet = {}, Fleet(self, ACCOUNTS)
        self.offsite = Offsite(self, *bucket)
        self.broker = Broker(WORK / "broker", users={"busbar": secrets.token_hex(16)}, host=namespaces.HUB).start()
        # Functions that try something revoked, by its description.
        self.revoked = {}

    def site(self, name):
        return [machine for machine in self.machines.values() if machine.cell == name]

    def at(self, site, member=MEMBERS[0]):
        return self.machines[member if site == "west" else site]

    def entrance(self, account):
        """Where the clients of an account run."""
        return self.machines[self.hosts[account] if self.hosts[account] in EDGES else "door"]

    def client(self, account, service, key=None):
        return Client(self.entrance(account), service, key or self.keys[account])

    def issue(self, machine):
        scope = "+gateway" if machine.name == "door" else "*"
        cluster._certificates("make-cluster-certs", f"{machine.cell}/{machine.name}={scope}")

    def settings(self, machine):
        value = {
            "encryption": defaults.encryption(machine.cell),
            "gossip": {"port": 7402, "keyRing": str(machine.ring), "seeds": [m.peer_address for m in self.seeds(machine)]},
            "endpoints": {"allowedNetworks": [f"{namespaces.HUB}/32"]},
            "partners": [{"domain": "example.com", "account": ACCOUNTS["west"]}],
            "archives": {"gatherSeconds": 1},
            "mqtt": {"brokers": [{"url": self.broker.url, "accounts": [ACCOUNTS["rover"]]}]},
        }
        if machine.cell == "door":
            value |= {"gateway": {"enabled": True}, "identities": None}
        if machine.cell == "west":
            value["cell"] = {"name": "west", "members": {member.name: member.peer_address for member in self.members}}
            value["enrollment"] = {"port": ENROLLMENT, "certificate": str(CERTS / "edge-ca.pem"), "key": str(CERTS / "edge-ca.key")}
            value["relay"] = {"enabled": True}
        return value

    def seeds(self, machine):
        return [other for other in (*self.members, self.machines["east"]) if other.cell != machine.cell]

    def start(self):
        cores, ring = [m for m in self.machines.values() if m.cell not in EDGES], secrets.token_hex(32) + "\n"
        for machine in cores:
            self.issue(machine)
            machine.extra = self.settings(machine)
            machine.wipe(ring)
        self.offsite.configure()
        for machine in cores:
            machine._write_configuration()
        script = [ROOT / "certs/make-edge-authority", "ca.pem", "ca.key", cluster.DOMAIN, ".", *(ACCOUNTS[name] for name in EDGES)]
        subprocess.run(script, cwd=CERTS, check=True, capture_output=True)
        self._add_tenants("east", "north")
        for machine in cores:
            machine.launch()
        self.await_health()
        self._add_tenants("west")
        for name in EDGES:
            self.keys[ACCOUNTS[name]] = self.machines[name].enroll(self.leader(), ACCOUNTS[name])

    def _add_tenants(self, *sites):
        self.keys |= {account: self.at(site).add_tenant(account) for account, site in self.hosts.items() if site in sites}

    def leader(self):
        found = []
        wait("west has a leader", lambda: found.extend(m for m in self.members if m.view().get("role") == "active") or found)
        return found[0]

    def await_health(self):
        """Waits until all machines that were started serve, and any member may fail."""
        for machine in self.machines.values():
            if machine.is_meant_to_run:
                wait(f"{machine.name} is ready", lambda machine=machine: machine._is_serving() and machine.responds("/readyz"))
        wait("any member of west may fail", lambda: self.leader().ask("cell", "status").returncode == 0)

    def end(self):
        for machine in self.machines.values():
            if machine.process:
                machine.kill()


def first_program(kinds):
    return os.path.abspath(os.environ["BUSBAR_FORMER_BINARY"]) if "upgrade" in kinds else cluster.BUSBAR
