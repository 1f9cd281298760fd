"""All three members of a cell of version 0.2.0 start with this program, after a crash. A directory backup of that cell is restored too.

The log names the addresses and ports of the members, so the test needs a network of its own.
"""

import store_script

# isort: split
import json
import os
import time

import clock
import cluster
import harness
import kept_store
from cell_members import ACCOUNT, Cell
from harness import entry, equal, part, put, queue_arn, until
from operator_commands import busbar

NAME = "members-0.2.0"
HOSTS = ["127.0.1.1", "127.0.1.2", "127.0.1.3"]
PORTS = {"api": 8080, "admin": 9090, "peers": 7400}
BACKUP = os.path.join(harness.WORK, "backup")

# A kept store could not be opened again with a random key.
cluster.Node.has_root_key = False


def new_cell():
    cell = Cell(HOSTS, PORTS)
    store_script.issue([f"{member.cell}/{member.name}={ACCOUNT}" for member in cell.members])
    return cell


def send(member, count):
    """Puts an event, and waits until the queue has that many."""
    (event,) = put(member.service("events"), entry(count))
    until("the event is in the queue", lambda: len(peek(member)) == count)
    return event


def peek(member):
    url = f"{member.api_url}/{ACCOUNT}/kept"
    messages = member.service("sqs").receive_message(QueueUrl=url, MaxNumberOfMessages=10, VisibilityTimeout=0).get("Messages", [])
    return {json.loads(message["Body"])["id"] for message in messages}


def make():
    cell = new_cell().start()
    leader = cell.await_active()
    harness.make_queue(leader.service("sqs"), ACCOUNT, "kept")
    cluster.route(leader.service("events"), ACCOUNT, "default", "all", queue_arn(ACCOUNT, "kept"))
    events = [send(leader, 1)]
    leader.run("backup", BACKUP)
    events.append(send(leader, 2))
    cell.kill()
    parts = ["backup", *(f"{member.name}/data" for member in cell.members)]
    kept_store.write(NAME, harness.WORK, {"events": events, "time": int(time.time())}, parts)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 600)
    cell = new_cell()
    kept_store.unpack(NAME, harness.WORK)

    part("the cell has all events, also after a failover")
    leader = cell.start().await_active()
    events = {*noted["events"], send(leader, 3)}
    leader.kill()
    equal(peek(cell.await_active(cell.others(leader))), events)
    cell.kill()

    part("the backup has the first event")
    leader.wipe()
    leader.is_alone = True
    busbar(None, "restore", BACKUP, "--data", leader.data)
    leader.start()
    until("the restored node serves", lambda: harness.page("/readyz", leader.admin_url)[0] == 200, 60)
    event = send(leader, 2)
    equal(peek(leader), {noted["events"][0], event})


store_script.run(make, compare)
