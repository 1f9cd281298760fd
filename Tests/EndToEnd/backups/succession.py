"""An edge, a configured cell and a gossiping cell follow a promoted cell to its standby address, and stop the former one."""

import atexit
import json
import os
import pathlib
import shutil
import subprocess
from typing import Any

import cluster
import harness
from harness import bus_arn, entry, equal, part, put, queue_arn, until

HUB, EDGE, WEST, EAST = "111122223333", "222233334444", "333344445555", "444455556666"
STANDBY = "127.0.0.2"
BUCKET = os.path.join(harness.WORK, "bucket")


class Heir(cluster.Node):
    """A node at the other site."""

    @property
    def configuration(self) -> Any:
        value = super().configuration
        value["peers"]["host"] = value["gossip"]["host"] = STANDBY
        return value


def busbar(node: cluster.Node, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [cluster.BUSBAR, *arguments, "--config", node._write_configuration()]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def has_logged(node: cluster.Node, message: str) -> bool:
    return any(line.get("message") == message for line in node.log())


def expect(node: cluster.Node, numbers: set[int]) -> None:
    """Waits for events in the node's queue. A promoted cell may repeat earlier ones."""
    sqs = node.client("sqs", node.accounts[0])

    def has_all() -> bool:
        for message in sqs.receive_message(QueueUrl="inbox", WaitTimeSeconds=1, MaxNumberOfMessages=10).get("Messages", []):
            numbers.discard(json.loads(message["Body"])["detail"]["number"])
            sqs.delete_message(QueueUrl="inbox", ReceiptHandle=message["ReceiptHandle"])
        return not numbers

    until(f"{node.name} has the events {numbers}", has_all, 120)


def send_from_all(first: int) -> set[int]:
    for number, node in enumerate(others, first):
        put(node.client("events", node.accounts[0]), entry(number))
    return set(range(first, first + len(others)))


part("three kinds of peers send to a cell that names a standby")
os.mkdir(BUCKET)
pathlib.Path(BUCKET, ".busbar-bucket").touch()
hub, heir = cluster.Node("hub", "hub-1", [HUB], gossip={}), Heir("hub", "hub-1", [HUB], gossip={})
heir.directory, heir.ports["peers"] = os.path.join(harness.WORK, "heir"), hub.ports["peers"]
os.mkdir(heir.directory)
edge = cluster.Node("shop", "shop-1", [EDGE], peers=False, uplink={"seeds": [hub.peer_address]})
west = cluster.Node("west", "west-1", [WEST], cells=[hub.as_cell])
east = cluster.Node("east", "east-1", [EAST], gossip={"seeds": [hub.peer_address]})
others = [edge, west, east]
for node in (hub, heir):
    node.extra["offsite"] = {"url": f"file://{BUCKET}", "intervalSeconds": 1, "standby": [STANDBY]}
# The promoted cell dials nobody, so its peers must find it.
hub.cells = [west.as_cell]
cluster.start_all([hub, *others])
for node, senders in ((hub, [EDGE, WEST, EAST]), (edge, [HUB])):
    account = node.accounts[0]
    events = node.client("events", account)
    harness.make_queue(node.client("sqs", account), account, "inbox")
    cluster.route(events, account, "default", "in", queue_arn(account, "inbox"), json.dumps({"account": senders}))
    for sender in senders:
        events.put_permission(StatementId=sender, Action="events:PutEvents", Principal=sender)
for node, target in [*((other, HUB) for other in others), (hub, EDGE)]:
    account = node.accounts[0]
    cluster.route(node.client("events", account), account, "default", "out", bus_arn(target, "default"), json.dumps({"account": [account]}))
expect(hub, send_from_all(10))
for node in others:
    until(f"{node.name} knows the standby", lambda node=node: has_logged(node, "a cell names its standby addresses"), 60)

part("the site is lost, and the peers restart before the promotion")
# A node that stops uploads its last changes.
hub.stop()
restored = busbar(heir, "restore", f"file://{BUCKET}")
equal(restored.returncode, 0, restored.stderr)
shutil.copytree(BUCKET, BUCKET + ".former")
for node in others:
    node.kill()
cluster.start_all(others)
waiting = send_from_all(20)
promotion = busbar(heir, "promote")
equal(promotion.returncode, 0, promotion.stderr)
heir.start()
expect(heir, waiting)
put(heir.client("events", HUB), entry(30))
expect(edge, {30})

part("the former cell returns without the bucket, and learns from its peers")
hub.extra["offsite"]["url"] = f"file://{BUCKET}.former"
hub.launch()


def is_superseded() -> bool:
    try:
        return bool(harness.page("/readyz", hub.admin_url) == (503, "superseded\n"))
    except OSError:
        return False


until("the former cell is superseded", is_superseded, 120)
expect(heir, send_from_all(40))

part("the peers find the promoted cell again after a restart")
for node in others:
    node.kill()
cluster.start_all(others)
expect(heir, send_from_all(50))

part("the promoted cell grows, and its peers follow a failover")
joiners = [Heir("hub", name, [HUB], gossip={}) for name in ("hub-2", "hub-3")]
for node in (heir, *joiners):
    node.extra = heir.extra | {"cell": {"name": "hub", "members": {n.name: f"{STANDBY}:{n.ports['peers']}" for n in (heir, *joiners)}}}
for node in joiners:
    node.launch()
# A node that has begun anew does not end with this process by itself.
for node in (hub, heir, *joiners):
    atexit.register(node.kill)
until("the new machines wait", lambda: all(has_logged(node, "waiting for the cell to form") for node in joiners), 60)
heir.reload()


def has_three_voters() -> bool:
    try:
        return bool(heir.get("/cell").get("spareMembers"))
    except (OSError, ValueError):
        return False


until("the cell has three voters", has_three_voters, 120)
for node in (edge, west):
    # A node that has seen a single node asks for its members only every few minutes.
    node.kill()
    node.start()
    until(f"{node.name} knows the members", lambda node=node: has_logged(node, "following the leader of another cell"), 60)
expect(heir, send_from_all(60))
heir.kill()
waiting = send_from_all(70)
until("another member leads", lambda: any(has_logged(node, "the node serves") for node in joiners), 60)
expect(joiners[0], waiting)
