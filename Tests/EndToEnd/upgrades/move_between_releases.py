"""An account with every kind of resource moves from a cell of the program in the argument to `BUSBAR_BINARY`, and back."""

import json
import os
import subprocess
import sys

import cluster
import harness
from harness import bus_arn, entry, equal, part, plain, queue_arn, until

TENANT = "222233334444"


def add_tenant(node, account):
    command = [node.program, "tenant", "add", account, "--json", "--endpoint", "http://127.0.0.1"]
    output = subprocess.check_output([*command, "--config", node._write_configuration()], timeout=60)
    return json.loads(output)


def start(cell, account, program, seeds):
    node = cluster.Node(cell, f"{cell}-1", [], gossip={"seeds": seeds})
    node.program = program
    sealing = {"sealingKeyFile": os.path.join(node.directory, "sealing")}
    node.extra = {"identities": {"file": os.path.join(node.directory, "data/identities.json"), **sealing}}
    os.makedirs(os.path.join(node.directory, "data"))
    add_tenant(node, account)
    node.extra["endpoints"] = sealing
    return node.start()


def clients(node):
    url = f"http://127.0.0.1:{node.ports['api']}"
    return [session.client(service, endpoint_url=url) for service in ("events", "sqs", "scheduler")]


def fill(node):
    events, sqs, scheduler = clients(node)
    bus, queue = bus_arn(TENANT, "default"), queue_arn(TENANT, "q")
    harness.make_queue(sqs, TENANT, "q")
    cluster.route(events, TENANT, "default", "r", queue)
    archive = events.create_archive(ArchiveName="a", EventSourceArn=bus)["ArchiveArn"]
    secret = {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "v"}}
    connection = events.create_connection(Name="c", AuthorizationType="API_KEY", AuthParameters=secret)
    events.create_api_destination(
        Name="d", ConnectionArn=connection["ConnectionArn"], InvocationEndpoint="https://unused.invalid/", HttpMethod="POST"
    )
    scheduler.create_schedule(
        Name="s",
        ScheduleExpression="rate(300 days)",
        State="DISABLED",
        FlexibleTimeWindow={"Mode": "OFF"},
        Target={"Arn": queue, "RoleArn": f"arn:aws:iam::{TENANT}:role/r"},
    )
    events.start_replay(
        ReplayName="p", EventSourceArn=archive, Destination={"Arn": bus}, EventStartTime=60, EventEndTime=120
    )
    until("the replay ends", lambda: events.describe_replay(ReplayName="p")["State"] == "COMPLETED", 60)


def resources(node):
    events, _, scheduler = clients(node)
    responses = [
        events.list_rules(),
        events.list_targets_by_rule(Rule="r"),
        events.describe_connection(Name="c"),
        events.describe_api_destination(Name="d"),
        events.describe_replay(ReplayName="p"),
        scheduler.get_schedule(Name="s"),
    ]
    return [plain(response) for response in responses]


former = start("west", "444455556666", sys.argv[1], [])
current = start("east", "555566667777", cluster.BUSBAR, [former.peer_address])
until("the cells know each other", lambda: former.states().get("east-1") == current.states().get("west-1") == "alive")
key = add_tenant(former, TENANT)
session = harness.patient_session(key["accessKeyId"], key["secretAccessKey"], region_name=harness.REGION)
fill(former)
expected = resources(former)

for count, (source, destination) in enumerate([(former, current), (current, former), (former, current)], 1):
    part(f"from {source.cell} to {destination.cell}")
    harness.put(clients(source)[0], entry(count))
    printed = source.run("account", "move", TENANT, "--to", destination.cell)
    harness.check("could not be checked" not in printed, printed)
    equal(resources(destination), expected)
    equal(clients(destination)[0].describe_archive(ArchiveName="a")["EventCount"], count, "archived events")
queues = clients(current)[1]
equal(len(harness.drain(queues, queues.get_queue_url(QueueName="q")["QueueUrl"], at_least=3)), 3, "messages")
