"""An account moves into a cell of three and out again, and a failover after each move undoes nothing."""

import by_hand  # noqa: F401

# isort: split
import json
from pathlib import Path

import boto3
import cluster
import harness
from cell_members import Cell
from harness import B, equal, fails, part, until
from operator_commands import busbar


def queues(url):
    return boto3.client(
        "sqs",
        endpoint_url=url,
        region_name=harness.REGION,
        aws_access_key_id=tenant["accessKeyId"],
        aws_secret_access_key=tenant["secretAccessKey"],
    )


def fail_over():
    former = cell.await_whole()
    former.kill()
    leader = cell.await_active()
    former.start()
    cell.await_whole()
    until("the cells know each other", lambda: leader.states().get("east-1") == "alive", 60)
    return cell.others(leader)[0]


def prepare(node, sealing_key):
    key = Path(node.directory, "identities.key")
    key.write_text(sealing_key)
    node.extra["identities"] = {"file": f"{node.directory}/identities.json", "sealingKeyFile": str(key)}
    Path(cluster.CERTS, f"{node.name}.pem").unlink(missing_ok=True)
    cluster._certificates("make-cluster-certs", f"{node.cell}/{node.name}=*")


east = cluster.Node("east", "east-1", ["100000000001"], gossip={})
prepare(east, "cd" * 32)
options = ["--json", "--endpoint", "http://127.0.0.1", "--config", east._write_configuration()]
tenant = json.loads(busbar(None, "tenant", "add", B, *options))
east_url = f"http://127.0.0.1:{east.start().ports['api']}"
cell = Cell()
for member in cell.members:
    prepare(member, "ab" * 32)
    ring = Path(member.directory, "gossip.keys")
    ring.write_text("07" * 32)
    member.extra["gossip"] = {"port": 0, "preset": "local", "keyRing": str(ring), "seeds": [east.peer_address]}
first = cell.start().await_active()
until("the cells know each other", lambda: east.states().get(first.name) == "alive", 60)
url = queues(east_url).create_queue(QueueName="kept")["QueueUrl"]
queues(east_url).send_message(QueueUrl=url, MessageBody="from east")

part("the next leader serves an account that has moved in")
east.run("account", "move", B, "--to", "west")
standby = fail_over()
equal(harness.receive(queues(standby.api_url), url)["Body"], "from east")
queues(standby.api_url).send_message(QueueUrl=url, MessageBody="from west")

part("the next leader refuses an account that has moved out")
standby.run("account", "move", B, "--to", "east")
standby = fail_over()
fails("UnrecognizedClientException", "", queues(standby.api_url).list_queues)
equal(harness.receive(queues(east_url), url)["Body"], "from west")
