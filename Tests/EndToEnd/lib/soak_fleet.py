"""The template of the soak test's edges. Each revision replaces a spare queue, and keeps what the flows need."""

import json

import harness
from soak_machines import WORK, wait
from soak_plan import EDGES


class Fleet:
    def __init__(self, world, accounts):
        self._world, self._accounts, self.revisions = world, accounts, 0

    @property
    def spare_queue(self):
        return f"spare-{self.revisions}"

    def begin(self):
        west = self._world.at("west")
        for edge in map(self._world.at, EDGES):
            west.run("edge", "label", edge.name, "kind=edge")
        west.run(*self.next_revision(), "--no-wait")
        self.await_current()

    def next_revision(self):
        """Returns the arguments of the command."""
        self.revisions += 1
        statement = {
            "Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage", "Resource": "*",
            "Condition": {"StringEquals": {"aws:SourceAccount": self._accounts["east"]}},
        }
        attributes = {"Policy": {"Version": "2012-10-17", "Statement": [statement]}, "VisibilityTimeout": 10}
        target = {"Id": f"t{self.revisions % 2}", "Arn": harness.queue_arn(self._accounts["west"], "inbox")}
        return self._apply(
            buses=[{"Name": "fleet"}],
            queues=[{"QueueName": "fleet", "Attributes": attributes}, {"QueueName": self.spare_queue}],
            rules=[{"Name": "up", "EventBusName": "fleet", "EventPattern": {"source": ["fleet"]}, "Targets": [target]}],
        )

    def bad_revision(self):
        # A rollback returns to the last revision that was completed, so the count stays.
        return self._apply(sources=[{"Name": "till", "Kind": "bearer", "Secret": "${secret.missing}"}])

    def status(self):
        result = self._world.at("west").ask("fleet", "status", "edges", "--json")
        return {} if result.returncode else json.loads(result.stdout)["templates"][0]

    def await_current(self, *names):
        """The centre must report these edges, or all, as current. They must then have the latest queue. No fault may be running."""
        names = names or EDGES

        def is_current(name):
            edges = self.status().get("edges", [])
            sqs = self._world.client(self._accounts[name], "sqs")
            is_reported = any(edge["name"] == name and edge["state"] == "current" for edge in edges)
            # The report of a replaced machine stands until the new one connects.
            return is_reported and any(url.endswith("/" + self.spare_queue) for url in sqs.list_queues().get("QueueUrls", []))

        for name in names:
            wait(f"{name} serves", lambda name=name: self._world.at(name).responds("/readyz"))
            wait(f"{name} has its template", lambda name=name: is_current(name))

    @staticmethod
    def _apply(**resources):
        file = WORK / "template.json"
        file.write_text(json.dumps({"name": "edges", **resources}, indent=1))
        return "fleet", "apply", file, "--select", "kind=edge", "--yes"
