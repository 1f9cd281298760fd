"""An account with every kind of resource moves from a cell of the program in the argument to `BUSBAR_BINARY`, and back."""

import json
import os
import subprocess
import sys
import time

import boto3
import cluster
import free_ports
import harness
import session_tools
from harness import bus_arn, entry, equal, part, plain, queue_arn, until
from operator_commands import busbar

TENANT = "222233334444"
# Version 0.3.0 added the check of settings, MQTT and log groups.
IS_BEFORE_0_3 = cluster.is_before("0.3.0", sys.argv[1])
# Version 0.4.0 added further checks.
IS_BEFORE_0_4 = cluster.is_before("0.4.0", sys.argv[1])


def add_tenant(node, account):
    command = [node.program, "tenant", "add", account, "--json", "--endpoint", "http://127.0.0.1"]
    output = subprocess.check_output([*command, "--config", node._write_configuration()], timeout=60)
    return json.loads(output)


def start(cell, account, program, seeds):
    node = cluster.Node(cell, f"{cell}-1", [], gossip={"seeds": seeds})
    # An account does not move from an encrypted cell into that of the first release.
    node.program, node.has_root_key = program, not cluster.is_first_release(sys.argv[1])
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
session = boto3.Session(key["accessKeyId"], key["secretAccessKey"], region_name=harness.REGION)
fill(former)
expected = resources(former)

for count, (source, destination) in enumerate([(former, current), (current, former), (former, current)], 1):
    part(f"from {source.cell} to {destination.cell}")
    harness.put(clients(source)[0], entry(count))
    printed = source.run("account", "move", TENANT, "--to", destination.cell)
    equal("could not be checked" in printed, IS_BEFORE_0_3 or (IS_BEFORE_0_4 and destination is former), printed)
    equal(resources(destination), expected)
    equal(clients(destination)[0].describe_archive(ArchiveName="a")["EventCount"], count, "archived events")
queues = clients(current)[1]
equal(len(harness.drain(queues, queues.get_queue_url(QueueName="q")["QueueUrl"], at_least=3)), 3, "messages")
if not IS_BEFORE_0_3:
    sys.exit()


def expect_refusal(word):
    command = [cluster.BUSBAR, "account", "move", TENANT, "--to", former.cell, "--admin", current.admin_url]
    refused = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    text = (refused.stdout + refused.stderr).lower()
    harness.check(refused.returncode != 0 and "upgrade" in text and word in text, refused)


broker = f"mqtt://127.0.0.1:{free_ports.reserve()}"
current.extra["mqtt"] = {"brokers": [{"url": broker, "accounts": [TENANT]}]}
equal(current.ask_to_reload()[0], 0)
url = f"http://127.0.0.1:{current.ports['api']}"
tenant = session_tools.environment(url, AWS_ACCESS_KEY_ID=key["accessKeyId"], AWS_SECRET_ACCESS_KEY=key["secretAccessKey"])
for kind, options in (("source", ["--kind", "mqtt"]), ("destination", [])):
    part(f"the former release refuses an account with an MQTT {kind}, which keeps it")
    busbar(None, kind, "create", "m", *options, "--url", broker, "--topic", "t", env=tenant)
    expect_refusal("" if cluster.is_first_release(sys.argv[1]) else f"mqtt-{kind}")
    harness.check(broker in busbar(None, kind, "show", "m", env=tenant))
    busbar(None, kind, "delete", "m", env=tenant)

part("the former release refuses an account with log groups, which keeps them")
logs = session.client("logs", endpoint_url=url)
stream = {"logGroupName": "g", "logStreamName": "s"}
logs.create_log_group(logGroupName="g")
logs.create_log_stream(**stream)
logs.put_log_events(**stream, logEvents=[{"timestamp": int(time.time() * 1_000), "message": "kept"}])
expect_refusal("")
equal([event["message"] for event in logs.get_log_events(**stream)["events"]], ["kept"])
