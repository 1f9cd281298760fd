"""What the actions of the soak test have in common: commands beside a fault, moves, and the list of what is revoked."""

import functools
import json
import shutil
import tempfile

from harness import check
from soak_audit import try_certificate, try_key
from soak_faults import Saboteur
from soak_machines import WORK, succeeded, wait
from soak_plan import CELLS


class Operator:
    def __init__(self, world, load, audit):
        self.world, self.load, self.audit, self.saboteur = world, load, audit, Saboteur(world)
        self.step = None

    def at(self, site):
        return self.world.at(site, self.step.member)

    def host_of(self, account):
        return self.at(self.world.hosts[account])

    def disturb(self):
        """The step's fault begins."""
        self.saboteur.begin(self.step.fault)

    def recover(self):
        self.saboteur.finish()
        self.world.await_health()

    def command(self, machine, *arguments, is_done=lambda: False):
        """Runs a command beside the step's fault. Only a fault may make it fail, and it must then succeed after the fault.

        `is_done` is for commands that cannot be repeated if their failure hid that they took effect.
        """
        self.disturb()
        result = machine.ask(*arguments)
        if result.returncode and self.step.fault and self.step.fault.victim != "mill":
            self.recover()
            self.step = self.step._replace(fault=None)
            self.await_gossip()
            if is_done():
                return
            result = machine.ask(*arguments)
        succeeded(result)

    def await_gossip(self):
        def knows_all(machine):
            result = machine.ask("cluster", "members", "--json")
            members = [] if result.returncode else json.loads(result.stdout)["members"]
            return {m["node"].split("/")[-3] for m in members if m["state"] == "alive"} >= {*CELLS, "north", "door"}

        for site in (*CELLS, "north"):
            wait(f"{site} knows all cells", functools.partial(knows_all, self.at(site)))

    def move(self, account, site):
        if self.world.hosts[account] != site:
            source = self.host_of(account)
            self.command(source, "account", "move", account, "--to", site, is_done=lambda: account not in self.audit.hosted(source))
            self.world.hosts[account] = site

    def key_is_revoked(self, key):
        """Call this as soon as the command has succeeded: from then on, no cell may accept the key."""
        for machine in (*self.world.members, self.at("east")):
            what = f"access key {key[0]} at {machine.name}"
            check(try_key(machine, key) != "accepted", what, "still works")
            if machine in (self.at("west"), self.at("east")):
                self.world.revoked[what] = functools.partial(try_key, machine, key)

    def certificate_is_revoked(self, name, files):
        """The manual allows a minute for a revocation to spread."""
        for machine in (*self.world.members, self.at("east")):
            attempt = functools.partial(try_certificate, machine, files)
            wait(f"{machine.name} refuses the revoked certificate of {name}", lambda attempt=attempt: attempt() == "refused")
            if machine in (self.at("west"), self.at("east")):
                self.world.revoked[f"the certificate {files[0]} of {name} at {machine.name}"] = attempt

    @staticmethod
    def copies(*files):
        folder = tempfile.mkdtemp(prefix="revoked-", dir=WORK)
        return [shutil.copy(file, folder) for file in files]
