"""Opens a store with dead letters that an earlier version wrote, and sends them to their targets."""

import json
import time

import store_script  # Before the others, which read the environment.
import clock
import kept_store
from harness import A, drain, entry, equal, make_queue, part, put, queue_arn, until

NAME = "letters-1"
TEMPLATE = {
    "InputPathsMap": {"n": "$.detail.number"}, "InputTemplate": '{"größe": <n>, "at": <aws.events.event.ingestion-time>}',
}


def letters(node):
    """What the commands say about the letters."""
    rows = [kept_store.without_heading(json.loads(line)) for line in node.run("dlq", "peek", "dead", "--json").splitlines()]
    return {"list": json.loads(node.run("dlq", "list", "--json")), "letters": rows}


def make():
    node = store_script.make_node().start()
    events, sqs = node.client("events", A), node.client("sqs", A)
    make_queue(sqs, A, "dead")
    for rule, members in (("plain", {}), ("template", {"InputTransformer": TEMPLATE})):
        target = {"Id": "t", "Arn": queue_arn(A, rule), "DeadLetterConfig": {"Arn": queue_arn(A, "dead")}, **members}
        events.put_rule(Name=rule, EventPattern='{"source": ["shop.süd"]}')
        equal(events.put_targets(Rule=rule, Targets=[target])["FailedEntryCount"], 0)
    put(events, *(entry(number, source="shop.süd") for number in range(3)))
    until("the letters are there", lambda: len(letters(node)["letters"]) == 6)
    noted = {"time": int(time.time()), **letters(node)}
    node.stop()
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 86_400)
    node = store_script.open_node(NAME)
    sqs = node.client("sqs", A)

    part("the letters with their events")
    found = letters(node)
    equal(found["list"], noted["list"])
    equal(found["letters"], noted["letters"])

    part("each target gets what it would have got then")
    urls = {rule: make_queue(sqs, A, rule) for rule in ("plain", "template")}
    node.run("dlq", "redrive", "dead")
    for rule, url in urls.items():
        expected = [row.get("payload", row["event"]) for row in noted["letters"] if row["target"] == queue_arn(A, rule)]
        equal(len(expected), 3)
        found = []
        until(f"the letters are in {rule}", lambda: found.extend(drain(sqs, url, wait=1)) or len(found) >= 3)
        equal(sorted(found), sorted(expected))
    equal(json.loads(node.run("dlq", "list", "--json"))["messages"], 0)
    node.stop()


store_script.run(make, compare)
