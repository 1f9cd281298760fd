"""Opens a store of format 7: an expired message as a kept letter, a retention for letters, and a paused rule with a waiting event."""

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
from harness import A, check, equal, until

NAME = "keeping-7"
LETTERS = "kept:queue/jobs"
RULE = harness.rule_arn(A, "r")
DAY = 86_400


def as_tenant(node, *arguments):
    return operator_commands.busbar(None, *arguments, "--endpoint", f"http://127.0.0.1:{node.ports['api']}", env=webhook.credentials(A))


def contents(node):
    return {
        "letters": kept_store.without_heading(json.loads(node.run("dlq", "peek", LETTERS, "--json"))),
        "tags": node.client("events", A).list_tags_for_resource(ResourceARN=RULE)["Tags"],
    }


def make():
    clock.prepare()
    node = store_script.make_node().start()
    sqs = node.client("sqs", A)
    sqs.send_message(QueueUrl=harness.make_queue(sqs, A, "jobs", policy=False), MessageBody="expired")
    node.stop()
    clock.set_to(int(time.time()) + 5 * DAY)
    node.start()
    until("the message is kept", lambda: LETTERS in node.run("dlq", "list"), 180)
    as_tenant(node, "dlq", "keep", "--retention", "30d")
    events = node.client("events", A)
    events.put_rule(Name="r", EventPattern='{"source":["shop"]}', Tags=[{"Key": "busbar:paused", "Value": "true"}])
    equal(events.put_targets(Rule="r", Targets=[{"Id": "t", "Arn": harness.queue_arn(A, "jobs"), "InputPath": "$.detail"}])["FailedEntryCount"], 0)
    harness.put(events, harness.entry(1))
    noted = {"time": int(time.time()), "contents": contents(node)}
    node.stop()
    equal(pathlib.Path(node.directory, "data/format").read_text(), "busbar embedded store, format 7\n")
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 3_600)
    node = store_script.open_node(NAME)
    equal(contents(node), noted["contents"])
    check("30 days" in as_tenant(node, "dlq", "keep"))

    sqs = node.client("sqs", A)
    node.run("dlq", "redrive", LETTERS)
    equal(harness.drain(sqs, "jobs", wait=1, at_least=1), ["expired"])
    node.client("events", A).untag_resource(ResourceARN=RULE, TagKeys=["busbar:paused"])
    equal(json.loads(harness.receive(sqs, "jobs", wait=20)["Body"]), {"number": 1})
    node.stop()


store_script.run(make, compare)
