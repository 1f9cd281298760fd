"""Reads and redrives the dead letters of the soak test with `busbar dlq`, from dead-letter queues and kept queues alike."""

import json
import time

# Most events that are missing are merely on their way.
SECONDS_BETWEEN_REDRIVES = 5


class Letters:
    def __init__(self, world, ledger):
        self._world, self._ledger = world, ledger
        self._due, self._failures = 0, []

    def read(self, machine):
        """Shows the ledger the letters of a machine's cell. Returns their queues."""
        queues, listing = [], machine.run("dlq", "list", "--json")
        listing += machine.run("dlq", "list", "--kept", "--json")
        for listed in map(json.loads, listing.splitlines()):
            *_, account, name = listed["queue"].split(":", 5)
            # A restored cell still has the queues of an account that has left it.
            if listed["messages"] and self._world.hosts.get(account) == machine.cell:
                queues.append(listed["queue"])
                for letter in machine.run("dlq", "peek", listed["queue"], "--limit", listed["messages"], "--json").splitlines():
                    self._ledger.receive((account, name.partition(":")[0]), letter)
        return queues

    def redrive(self, accounts, member):
        """Call this repeatedly while events of these accounts are missing. Returns why letters stay."""
        if time.monotonic() > self._due:
            self._failures = []
            for site in sorted({self._world.hosts[account] for account in accounts}):
                machine = self._world.at(site, member)
                try:
                    for queue in self.read(machine):
                        machine.run("dlq", "redrive", queue)
                except AssertionError as failure:
                    self._failures.append(str(failure))
            self._due = time.monotonic() + SECONDS_BETWEEN_REDRIVES
        return self._failures
