"""A cell of `init` and `join` goes through the runbooks of the pages on operations, and keeps its tenant, its messages and its key ring.

This script causes the failures. `backups/recovery_runbook.py` executes the blocks with `busbar recover`.
"""

import shutil
import time

import installed_hosts
import namespaces
import pages
from harness import A, check, equal, until
from installed_hosts import WORK, Host
from recovery_scene import client, eventually
from runbook import OPERATIONS, Runbook


class Machine(Host):
    def __init__(self, name, place):
        super().__init__(place)
        self.name, self.file, self.data = name, self.etc / "busbar/hub.yaml", self.root / "lib/busbar/hub"

    def _stop_unit(self):
        if self.is_running:
            self.stop()


class Manual(Runbook):
    def _localize(self, machine, text):
        for old, new in {"10.0.0.": "10.99.0.", **self.placeholders}.items():
            text = text.replace(old, new)
        return text

    def _run(self, machine, text):
        return machine.run(text, 150)


def lose(*names):
    """Puts fresh machines with the package in the place of some."""
    for index, machine in enumerate(machines):
        if machine.name in names:
            machine.kill()
            machines[index] = Machine(machine.name, machine.place)


def lead(machine):
    eventually(machine, "busbar cell status && echo healthy", "^healthy")
    if manual.leader() is not machine:
        machine.run(f"busbar cell hand-over {machine.name}; until busbar cell status; do sleep 0.5; done")


def queues(machine):
    return client(tenant, "sqs", f"https://{machine.place.host}")


def ring(machine):
    return machine.run("busbar cluster keys list")


def verify(machine):
    """Sends one more message. All earlier ones are still there."""
    sqs, found = queues(machine), set()
    sent.append(f"message {len(sent)}")
    sqs.send_message(QueueUrl="kept", MessageBody=sent[-1])

    def has_all():
        response = sqs.receive_message(QueueUrl="kept", MaxNumberOfMessages=10, VisibilityTimeout=0)
        found.update(message["Body"] for message in response.get("Messages", []))
        return found == set(sent)

    until(f"{machine.name} has all messages", has_all)
    equal(ring(machine), keys, "the key ring")


installed_hosts.prepare("")
machines = [Machine(f"hub-{number}", namespaces.Place(number)) for number in (1, 2, 3)]
# The scenarios `backups/group_*.py` execute the sections for a cell group.
sections = {title: text for title, text in pages.sections(*OPERATIONS).items() if "group" not in title}
first, manual, sent = machines[0], Manual(sections, machines), []
first.run(f"busbar init --address {first.place.host} --start")
for machine in machines[1:]:
    machine.run(f"busbar join {first.run('busbar cell invite').strip()} --start")
shutil.copy(first.etc / "busbar/hub.ca.pem", WORK / "clients.pem")
tenant, keys = first.run(f"busbar tenant add {A}"), ring(first)
queues(first).create_queue(QueueName="kept")
verify(machines[2])

lead(machines[1])
manual.follow("Drain a member")
check("The machine may stop" in manual.follow("Drain a machine"))
manual.follow("Drain a cell or an edge")
lead(first)
manual.follow("Restart and upgrade")
verify(machines[1])

lead(first)
lose("hub-3")
output = manual.follow("Replace a machine")
check("hub-3 has caught up" in output, output)
verify(machines[2])

machines[2].kill()
shutil.rmtree(machines[2].data)
check("hub-3 has caught up" in manual.follow("Replace only the data"))
lead(machines[2])
verify(machines[2])

lead(first)
# The job must not depend on the token's file, which a rotation leaves as it is.
first.run("busbar rotate admin-token --yes --output token")
equal(manual.run_nightly_job(), [first], "the machines with a backup")
first.run("busbar cluster keys rotate --admin http://127.0.0.1:9090")
check(ring(first) != keys, "the key in the backup is still in use")
keys = ring(first)
verify(first)
moment = int(time.time()) + 1
manual.placeholders["2026-12-22T10:04:00Z"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment))
until("the second after the time to restore is over", lambda: time.time() > moment + 1.1)
queues(first).purge_queue(QueueUrl="kept")
manual.follow("Point-in-time recovery")
verify(machines[1])

lead(machines[1])
lose("hub-2", "hub-3")
manual.follow("When two machines are lost")
lead(machines[2])
verify(machines[2])
eventually(first, "busbar doctor", "No problems found")
manual.check_complete()
