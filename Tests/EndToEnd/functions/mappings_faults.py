"""A killed worker, a killed node, a move and a failover, each during a batch, lose no message and keep FIFO order.

One queue moves with the function. The other belongs to an account that stays, so it is in another cell afterwards.
"""

import by_hand  # noqa: F401

# isort: split
import contextlib
import fcntl
import json
from pathlib import Path

import cluster
import harness
from cell_members import Cell
from harness import B, equal, part, queue_arn, until
from mapping_scene import CONSUME, Consumer, allow, lines
from operator_commands import busbar

OWNER = "100000000001"
HANDLER = """
import fcntl, os

def handler(event, context):
    for record in event["Records"]:
        with open(os.environ["SEEN"], "a") as seen:
            seen.write(record["body"] + "\\n")
            seen.flush()
            fcntl.flock(seen, fcntl.LOCK_SH)
"""


def prepare(node, sealing_key):
    key = Path(node.directory, "identities.key")
    key.write_text(sealing_key)
    node.extra["identities"] = {"file": f"{node.directory}/identities.json", "sealingKeyFile": str(key)}
    Path(cluster.CERTS, f"{node.name}.pem").unlink(missing_ok=True)
    cluster._certificates("make-cluster-certs", f"{node.cell}/{node.name}=*+gateway")


east = cluster.Node("east", "east-1", [OWNER], gossip={}, extra={"gateway": {"enabled": True}})
prepare(east, "cd" * 32)
made = json.loads(busbar(None, "tenant", "add", B, "--json", "--endpoint", "http://127.0.0.1", "--config", east._write_configuration()))
url = f"http://127.0.0.1:{east.start().ports['api']}"
tenant, owner = Consumer(url, B, (made["accessKeyId"], made["secretAccessKey"])), Consumer(url, OWNER)
seen = Path(harness.WORK, "seen")
role = tenant.deploy("ordered", HANDLER, SEEN=str(seen))
shared = allow(Principal={"AWS": role}, Action=CONSUME, Resource="*")
queues = {B: tenant, OWNER: owner}
for account, client in queues.items():
    attributes = {"FifoQueue": "true", "ContentBasedDeduplication": "true", "VisibilityTimeout": "3", "Policy": shared}
    client.sqs.create_queue(QueueName="q.fifo", Attributes=attributes)
    tenant.functions.create_event_source_mapping(FunctionName="ordered", EventSourceArn=queue_arn(account, "q.fifo"), BatchSize=4)
sent = {f"{account}-{group}": [] for account in queues for group in "abc"}


@contextlib.contextmanager
def during_a_batch(name):
    """The lock stops each handler after its first message."""
    part(name)
    before = len(lines(seen))
    with seen.open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        for group, bodies in sent.items():
            bodies.extend([f"{group} {len(bodies) + n}" for n in range(10)])
            entries = [{"Id": str(n), "MessageBody": body, "MessageGroupId": group} for n, body in enumerate(bodies[-10:])]
            equal(len(queues[group[:12]].sqs.send_message_batch(QueueUrl="q.fifo", Entries=entries)["Successful"]), 10)
        until("a batch runs", lambda: len(lines(seen)) > before, 60)
        yield
    until("all messages arrive", lambda: len(set(lines(seen))) == sum(map(len, sent.values())), 90)
    until("the queues are empty", lambda: all(client.is_empty("q.fifo") for client in queues.values()), 60)
    for group, bodies in sent.items():
        equal([body for body in dict.fromkeys(lines(seen)) if body.startswith(group)], bodies)


worker = tenant.worker("ordered", "--concurrency", "3")
with during_a_batch("a killed worker"):
    worker.kill()
    worker = tenant.worker("ordered", "--concurrency", "3")
with during_a_batch("a killed node"):
    east.kill()
    east.start()

cell = Cell()
for member in cell.members:
    prepare(member, "ab" * 32)
    ring = Path(member.directory, "gossip.keys")
    ring.write_text("07" * 32)
    member.extra["gossip"] = {"port": 0, "preset": "local", "keyRing": str(ring), "seeds": [east.peer_address]}
leader = cell.start().await_active()
until("the cells know each other", lambda: east.states().get(leader.name) == "alive", 60)
with during_a_batch("a move"):
    east.run("account", "move", B, "--to", "west")
with during_a_batch("a failover"):
    leader.kill()

part("the policy of a queue in another cell decides, and that cell explains a filtered event")
queue = harness.make_queue(owner.sqs, OWNER, "events")
cluster.route(owner.events, OWNER, "default", "all", queue_arn(OWNER, "events"))
[event] = harness.put(owner.events, harness.entry(1))
until("the event is in the queue", lambda: not owner.is_empty(queue))
criteria = {"Filters": [{"Pattern": '{"body":["never"]}'}]}
route = {"FunctionName": "ordered", "EventSourceArn": queue_arn(OWNER, "events"), "FilterCriteria": criteria}
harness.fails("InvalidParameterValueException", "not authorized", tenant.functions.create_event_source_mapping, **route)
owner.sqs.set_queue_attributes(QueueUrl=queue, Attributes={"Policy": shared})
tenant.functions.create_event_source_mapping(**route)
until("explain knows", lambda: "the filter of mapping" in east.run("explain", event))
worker.terminate()
