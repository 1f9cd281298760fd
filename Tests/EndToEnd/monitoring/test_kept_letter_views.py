"""How operators configure and see kept letters."""

import json
from datetime import datetime, timedelta

import cluster
import pytest
from harness import REGION, A, entry, make_queue, put, queue_arn, receive, until
from operator_commands import busbar, diagnose
from root_key_scene import await_encrypted, new_key, use

KEPT = f'busbar_kept_letters{{account="{A}"}}'


def new_node(**settings):
    node = cluster.Node("home", "home-1", [A], extra=settings)
    cluster.issue([node])
    return node


def keep_one(node, **target):
    events = node.client("events", A)
    events.put_rule(Name="r", EventPattern='{"source": ["shop"]}')
    events.put_targets(Rule="r", Targets=[{"Id": "t", "Arn": queue_arn(A, "late"), **target}])
    [event] = put(events, entry(1, note='a "quote"'))
    until("the letter is kept", lambda: node.metrics().get(KEPT) == 1)
    return event


def test_a_kept_letter_shows_until_the_advice_of_explain_is_followed():
    node = new_node(keptLetters={"retentionDays": 3}).start()
    event = keep_one(node)
    metrics = node.metrics()
    assert metrics["busbar_deliveries_lost_total"] == metrics["busbar_letters_kept_total"] == 1
    assert metrics[f'busbar_deliveries_kept_total{{account="{A}",region="{REGION}",bus="default"}}'] == 1
    assert metrics["busbar_deliveries_not_kept_total"] == 0
    assert f'busbar_kept_letters_oldest_age_seconds{{account="{A}"}}' in metrics
    assert metrics[f'busbar_kept_letters_bytes{{account="{A}"}}'] == node.get("/quotas")["accounts"][0]["keptBytes"]
    assert node.get("/drain")["keptLetters"] == json.loads(node.run("top", "--once", "-o", "json"))["keptLetters"] == 1
    diagnose(node, f"warning keptLetters account {A}")

    story = json.loads(node.run("explain", event, "--json"))
    [bus] = story["buses"]
    retention = datetime.fromisoformat(bus["rules"][0]["targets"][0]["kept"]["until"]) - datetime.fromisoformat(bus["time"])
    assert round(retention / timedelta(days=1)) == 3
    sqs = node.client("sqs", A)
    url = make_queue(sqs, A, "late")
    [command] = [part["text"] for part in story["cause"]["adviceParts"] if part["kind"] == "command"]
    node.run(*command.split()[1:])
    assert json.loads(receive(sqs, url)["Body"])["id"] == event
    assert KEPT not in node.metrics()
    assert json.loads(node.run("explain", event, "--json"))["cause"]["kind"] == "consumed"


@pytest.mark.long
def test_a_kept_letter_survives_encryption_and_the_offline_tools(workspace):
    node = new_node()
    node.has_root_key = False
    # The body of this letter is the invalid text, and not the event.
    invalid = {"InputPathsMap": {"n": "$.detail.note"}, "InputTemplate": '"Note: <n>"'}
    make_queue(node.start().client("sqs", A), A, "late")
    event = keep_one(node, InputTransformer=invalid)
    use(node, new_key("root.key"))
    busbar(node, "encryption", "enable", "--no-wait")
    await_encrypted(node)
    node.stop()

    node.extra["keptLetters"] = {"enabled": False}
    config = ["--config", node._write_configuration()]
    busbar(None, "store", "check", *config)
    busbar(None, "export", workspace.path / "unsent.jsonl", *config)
    line = json.loads((workspace.path / "unsent.jsonl").read_text())
    assert (line["id"], line["targets"], line["input"]["Entries"][0]["EventBusName"]) == (event, [queue_arn(A, "late")], "default")

    put(node.start().client("events", A), entry(2, note='"'))
    until("the next event is dropped", lambda: node.metrics()["busbar_deliveries_not_kept_total"] == 1)
    assert (node.metrics()[KEPT], node.metrics()["busbar_kept_letters_enabled"]) == (1, 0)
