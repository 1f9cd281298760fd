"""Pipes reach the queues, buses and functions of another cell, and keep FIFO order while either account moves."""

import by_hand  # noqa: F401

# isort: split
import json
import os
import subprocess

import cluster
import session_tools as tools
from harness import REGION, A, B, bus_arn, equal, part, queue_arn, receive, until
from pipe_scene import FIFO, IN_ORDER, expect_in_order, make_role, send

homes, keys = {}, {}


def start(cell, resident, tenant, seeds):
    node = cluster.Node(cell, f"{cell}-1", [resident], gossip={"seeds": seeds})
    os.makedirs(os.path.join(node.directory, "data"))
    node.extra = {"identities": {"file": f"{node.directory}/data/identities.json", "sealingKeyFile": f"{node.directory}/sealing"}}
    command = [cluster.BUSBAR, "tenant", "add", tenant, "--json", "--endpoint", "http://127.0.0.1"]
    key = json.loads(subprocess.check_output([*command, "--config", node._write_configuration()], timeout=60))
    homes[tenant], keys[tenant] = node, {"AccessKeyId": key["accessKeyId"], "SecretAccessKey": key["secretAccessKey"]}
    return node.start()


def url(account):
    return f"http://127.0.0.1:{homes[account].ports['api']}"


def client(service, account):
    return tools.client(service, url(account), keys[account])


def queue(account, name, **attributes):
    policy = tools.policy({"Principal": {"AWS": A}, "Action": "sqs:*", "Resource": queue_arn(account, name)})
    return client("sqs", account).create_queue(QueueName=name, Attributes={"Policy": policy, **attributes})["QueueUrl"]


cluster._certificates("make-cluster-certs", "east/east-1=*", "north/north-1=*")
east = start("east", "555566667777", B, [])
north = start("north", "777788889999", A, [east.peer_address])
until("the cells know each other", lambda: east.states().get("north-1") == north.states().get("east-1") == "alive")
role = make_role(client("iam", A))

part("source, enrichment and bus in another cell")
worker = tools.start_worker(tools.environment(url(B), AWS_ACCESS_KEY_ID=keys[B]["AccessKeyId"], AWS_SECRET_ACCESS_KEY=keys[B]["SecretAccessKey"]))
tools.expect_echo(client("lambda", B))
client("lambda", B).add_permission(FunctionName="echo", StatementId="a", Action="lambda:InvokeFunction", Principal=A)
client("events", B).put_permission(StatementId="a", Action="events:PutEvents", Principal=A)
source, seen = queue(B, "in"), client("sqs", B).create_queue(QueueName="seen")["QueueUrl"]
cluster.route(client("events", B), B, "default", "all", queue_arn(B, "seen"), '{"source": ["Pipe far"]}')
client("pipes", A).create_pipe(
    Name="far", RoleArn=role, Source=queue_arn(B, "in"), Target=bus_arn(B, "default"),
    Enrichment=f"arn:aws:lambda:{REGION}:{B}:function:echo", EnrichmentParameters={"InputTemplate": '{"text": <$.body>}'},
)
client("sqs", B).send_message(QueueUrl=source, MessageBody="hello")
event = json.loads(receive(client("sqs", B), seen, wait=20)["Body"])
equal((event["account"], event["detail"]), (A, {"text": "hello"}))
worker.kill()

source, target = queue(A, "q.fifo", **FIFO), queue(B, "q.fifo", **FIFO)
client("pipes", A).create_pipe(Name="p", RoleArn=role, Source=queue_arn(A, "q.fifo"), Target=queue_arn(B, "q.fifo"), TargetParameters=IN_ORDER)
for index, (account, destination) in enumerate(((B, north), (B, east), (A, east), (A, north))):
    part(f"{account} moves to {destination.cell}")
    numbers = range(index * 300, (index + 1) * 300)
    client("pipes", A).stop_pipe(Name="p")
    send(client("sqs", A), source, numbers)
    client("pipes", A).start_pipe(Name="p")
    homes[account].run("account", "move", account, "--to", destination.cell)
    homes[account] = destination
    expect_in_order(client("sqs", B), target, numbers)
