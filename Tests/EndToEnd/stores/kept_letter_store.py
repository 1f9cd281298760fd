"""Opens a store of format 5: kept letters of a rule, a schedule and an invocation, an opt-out, and a destination with settings."""

import store_script

# isort: split
import json
import pathlib
import time

import clock
import harness
import kept_store
import operator_commands
import webhook
from harness import REGION, A, equal, queue_arn, until

NAME = "kept-5"
QUEUES = ["kept:bus/default", "kept:schedule-group/default", "kept:function/f"]
SEALING = pathlib.Path(harness.WORK, "sealing.key")


def settings():
    SEALING.write_text("07" * 32)
    failing = webhook.Webhook()
    failing.status = 500
    function = {"arn": f"arn:aws:lambda:{REGION}:{A}:function:f", "url": f"http://127.0.0.1:{failing.port}"}
    return {"functions": [function], "endpoints": {"sealingKeyFile": str(SEALING)}}


def as_tenant(node, *arguments):
    return operator_commands.busbar(None, *arguments, "--endpoint", f"http://127.0.0.1:{node.ports['api']}", env=webhook.credentials(A))


def contents(node):
    found = {queue: kept_store.without_heading(json.loads(node.run("dlq", "peek", queue, "--json"))) for queue in QUEUES}
    found["destination"] = json.loads(as_tenant(node, "destination", "settings", "d", "--json"))["Settings"]
    return found


def make():
    node = store_script.make_node(**settings()).start()
    events, late = node.client("events", A), queue_arn(A, "late")
    events.put_rule(Name="r", EventPattern='{"source":["shop"]}')
    equal(events.put_targets(Rule="r", Targets=[{"Id": "t", "Arn": late, "InputPath": "$.detail"}])["FailedEntryCount"], 0)
    harness.put(events, harness.entry(1))
    node.client("scheduler", A).create_schedule(
        Name="s",
        ScheduleExpression=time.strftime("at(%Y-%m-%dT%H:%M:%S)", time.gmtime(time.time() + 2)),
        FlexibleTimeWindow={"Mode": "OFF"},
        Target={"Arn": late, "RoleArn": f"arn:aws:iam::{A}:role/r", "Input": '{"number": 2}'},
    )
    node.client("lambda", A).invoke(FunctionName="f", InvocationType="Event", Payload=b'{"number": 3}')
    until("the letters are kept", lambda: node.metrics()["busbar_letters_kept_total"] == len(QUEUES), 120)
    secret = {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "v"}}
    connection = events.create_connection(Name="c", AuthorizationType="API_KEY", AuthParameters=secret)["ConnectionArn"]
    events.create_api_destination(Name="d", ConnectionArn=connection, InvocationEndpoint="https://unused.invalid/", HttpMethod="POST")
    as_tenant(node, "destination", "settings", "d", "--timeout", "9", "--retry-statuses", "403,404", "--concurrency", "3")
    as_tenant(node, "dlq", "keep", "off")
    noted = {"time": int(time.time()), "contents": contents(node)}
    node.stop()
    equal(pathlib.Path(node.directory, "data/format").read_text(), "busbar embedded store, format 5\n")
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 86_400)
    node = store_script.open_node(NAME, **settings())
    equal(contents(node), noted["contents"])
    harness.check("opted out" in as_tenant(node, "dlq", "keep"))

    as_tenant(node, "dlq", "keep", "on")
    sqs = node.client("sqs", A)
    url = harness.make_queue(sqs, A, "late", policy=False)
    for number, queue in enumerate(QUEUES[:2], 1):
        node.run("dlq", "redrive", queue)
        equal(json.loads(harness.receive(sqs, url)["Body"]), {"number": number})
    node.stop()


store_script.run(make, compare)
