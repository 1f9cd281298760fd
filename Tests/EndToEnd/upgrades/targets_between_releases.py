"""A cell of the program in the argument beside one of `BUSBAR_BINARY`."""

import json
import os
import subprocess
import sys

import cluster
import harness
import session_tools
from harness import (
    A,
    B,
    bus_arn,
    entry,
    equal,
    part,
    put,
    queue_arn,
    receive,
    until,
)

TENANT = "222233334444"


def start(cell, account, program, seeds):
    node = cluster.Node(cell, f"{cell}-1", [account], gossip={"seeds": seeds})
    node.program = program
    os.makedirs(os.path.join(node.directory, "data"))
    files = {"file": "data/identities.json", "sealingKeyFile": "sealing"}
    node.extra = {"identities": {key: os.path.join(node.directory, name) for key, name in files.items()}}
    command = [program, "tenant", "add", TENANT if seeds else "555566667777", "--json", "--endpoint", "http://127.0.0.1"]
    key = json.loads(subprocess.check_output([*command, "--config", node._write_configuration()], timeout=60))
    return node.start(), harness.patient_session(key["accessKeyId"], key["secretAccessKey"], region_name=harness.REGION)


former, _ = start("east", B, sys.argv[1], [])
current, _ = start("west", A, cluster.BUSBAR, [former.peer_address])
until("the cells know each other", lambda: former.states().get("west-1") == current.states().get("east-1") == "alive")
events, their_sqs = current.client("events", A), former.client("sqs", B)
direct = harness.make_queue(their_sqs, B, "direct")
cluster.route(events, A, "default", "direct", queue_arn(B, "direct"), json.dumps({"source": [A]}))

part("events pass in both directions, also in a batch with messages")
sent = {}
for sender, source, receiver, owner in ((current, A, former, B), (former, B, current, A)):
    pattern, sqs = json.dumps({"source": [source]}), receiver.client("sqs", owner)
    url = harness.make_queue(sqs, owner, "in")
    cluster.route(receiver.client("events", owner), owner, "default", "in", queue_arn(owner, "in"), pattern)
    receiver.client("events", owner).put_permission(Action="events:PutEvents", Principal=source, StatementId="s")
    cluster.route(sender.client("events", source), source, "default", "out", bus_arn(owner, "default"), pattern)
    (sent[source],) = put(sender.client("events", source), entry(1, source=source))
    equal(json.loads(receive(sqs, url)["Body"])["id"], sent[source])

part("several copies of an event pass in both directions")
for sender, source, receiver, owner in ((current, A, former, B), (former, B, current, A)):
    pattern, sqs, theirs = '{"source": ["copies"]}', receiver.client("sqs", owner), receiver.client("events", owner)
    url = harness.make_queue(sqs, owner, "copies")
    for bus in ("one", "two"):
        theirs.create_event_bus(Name=bus)
        cluster.route(theirs, owner, bus, "in", queue_arn(owner, "copies"), pattern)
        theirs.put_permission(EventBusName=bus, Action="events:PutEvents", Principal=source, StatementId="s")
        cluster.route(sender.client("events", source), source, "default", bus, bus_arn(owner, bus), pattern)
    ids = put(sender.client("events", source), *(entry(number, source="copies") for number in range(5)))
    equal(sorted(json.loads(body)["id"] for body in harness.drain(sqs, url, wait=0, at_least=10)), sorted(2 * ids))
    equal(receiver.metrics()["busbar_peer_frames_refused_total"], 0)

part("a delivery and a call reach its queue")
equal(json.loads(receive(their_sqs, direct)["Body"])["id"], sent[A])
statement = {"Effect": "Allow", "Principal": {"AWS": A}, "Action": "sqs:SendMessage", "Resource": queue_arn(B, "direct")}
their_sqs.set_queue_attributes(QueueUrl=direct, Attributes={"Policy": json.dumps({"Statement": [statement]})})
current.client("sqs", A).send_message(QueueUrl=direct, MessageBody="m")
equal(receive(their_sqs, direct)["Body"], "m")

part("calls on a bus work in both directions")
shared = {}
for node, owner, guest in ((former, B, A), (current, A, B)):
    shared[guest] = {"Name": "guest", "EventBusName": bus_arn(owner, "shared"), "EventPattern": '{"source": ["shop"]}'}
    rules = bus_arn(owner, "shared").replace(":event-bus/", ":rule/") + "/*"
    statement = {"Sid": "s", "Effect": "Allow", "Principal": {"AWS": guest}, "Action": "events:*", "Resource": rules}
    node.client("events", owner).create_event_bus(Name="shared")
    node.client("events", owner).put_permission(EventBusName="shared", Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
role = session_tools.make_role(current.client("iam", A), "receive", {"Principal": {"Service": "events.amazonaws.com"}})
targets = {"Rule": "guest", "EventBusName": bus_arn(B, "shared"), "Targets": [{"Id": "t", "Arn": bus_arn(A, "default"), "RoleArn": role}]}
former.client("events", B).put_rule(**shared[B])
events.put_rule(**shared[A])
equal(events.put_targets(**targets)["FailedEntries"], [])
