"""The unmodified `aws` command, from the first bus to the last deletion. Account b makes a bus, a rule and a queue; a puts events."""

import json
import re

import pytest
import warm_aws
from harness import LONG, A, B, bus_arn, events_may_send, queue_arn, rule_arn, until

BUS = bus_arn(B, "orders")
RULE = rule_arn(B, "shop", "orders")
QUEUE = queue_arn(B, "orders")
ON_BUS = ("--event-bus-name", "orders")
ENTRY = {
    "Source": "shop", "DetailType": "order", "Detail": r'{"number": 7, "note": "f\u00fcr \u65e5\u672c", "price": 1.10}',
    "EventBusName": BUS, "Resources": ["order-7"], "Time": "2026-01-15T12:34:56Z",
}
PUT = ("events", "put-events", "--entries", json.dumps([ENTRY]))


@pytest.mark.core
def test_event_crosses_accounts(dev):
    a = dev.aws("a")
    b = dev.aws("b")
    url = f"{dev.endpoint}/{B}/orders"
    identity = a("sts", "get-caller-identity")
    assert identity["Account"] == A
    assert identity["Arn"] == f"arn:aws:iam::{A}:root"
    if not LONG:
        warm_aws.enable(dev.directory)
    make_bus(b)
    refuse_before_permission(a)
    make_route_to_queue(b, url)
    put_and_receive(a, b, url)
    describe_everything(a, b, url)
    refuse_an_impostor(dev)
    refuse_bad_requests(a, b, url)
    delete_everything(b, url)


def buses(aws):
    return [bus["Name"] for bus in aws("events", "list-event-buses")["EventBuses"]]


def make_bus(b):
    assert b("events", "create-event-bus", "--name", "orders")["EventBusArn"] == BUS
    again = b.failure("events", "create-event-bus", "--name", "orders")
    assert "(ResourceAlreadyExistsException)" in again
    assert "Event bus orders already exists." in again


def refuse_before_permission(a):
    said = a.run(*PUT).transcript
    assert "AccessDeniedException" in said
    reason = "because no resource-based policy allows the events:PutEvents action"
    assert f"is not authorized to perform: events:PutEvents on resource: {BUS} {reason}" in said


def make_route_to_queue(b, url):
    b("events", "put-permission", *ON_BUS, "--statement-id", "account-a", "--action", "events:PutEvents", "--principal", A)
    assert b("sqs", "create-queue", "--queue-name", "orders")["QueueUrl"] == url
    b("sqs", "set-queue-attributes", "--queue-url", url, "--attributes", json.dumps({"Policy": events_may_send(QUEUE, RULE)}))
    pattern = '{"source": ["shop"], "detail": {"number": [{"numeric": ["<", 100]}]}}'
    assert b("events", "put-rule", *ON_BUS, "--name", "shop", "--event-pattern", pattern)["RuleArn"] == RULE
    assert b("events", "put-targets", *ON_BUS, "--rule", "shop", "--targets", f"Id=queue,Arn={QUEUE}")["FailedEntryCount"] == 0


def put_and_receive(a, b, url):
    put = a(*PUT)
    assert put["FailedEntryCount"] == 0
    event = put["Entries"][0]["EventId"]
    [message] = until("the event", lambda: b("sqs", "receive-message", "--queue-url", url, "--wait-time-seconds", "10").get("Messages"))
    # Spec: patterns §1.1, §1.3: compact, keys in this order, the detail's own order and numbers kept.
    assert message["Body"] == (
        f'{{"version":"0","id":"{event}","detail-type":"order","source":"shop","account":"111122223333",'
        '"time":"2026-01-15T12:34:56Z","region":"us-east-1","resources":["order-7"],'
        r'"detail":{"number":7,"note":"f\u00fcr \u65e5\u672c","price":1.10}}'
    )
    b("sqs", "delete-message", "--queue-url", url, "--receipt-handle", message["ReceiptHandle"])


def describe_everything(a, b, url):
    assert b("events", "describe-event-bus", "--name", "orders")["Policy"] == (
        '{"Version":"2012-10-17","Statement":[{"Sid":"account-a","Effect":"Allow",'
        '"Principal":{"AWS":"arn:aws:iam::111122223333:root"},"Action":"events:PutEvents",'
        f'"Resource":"{BUS}"}}]}}'
    )
    assert buses(b) == ["default", "orders"]
    assert buses(a) == ["default"]
    rule = b("events", "describe-rule", *ON_BUS, "--name", "shop")
    assert rule["State"] == "ENABLED"
    assert rule["CreatedBy"] == B
    assert [target["Arn"] for target in b("events", "list-targets-by-rule", *ON_BUS, "--rule", "shop")["Targets"]] == [QUEUE]
    assert b("events", "list-rule-names-by-target", *ON_BUS, "--target-arn", QUEUE)["RuleNames"] == ["shop"]
    assert b("sqs", "list-queues")["QueueUrls"] == [url]


def refuse_an_impostor(dev):
    file = dev.directory / "impostor"
    file.write_text(re.sub("aws_secret_access_key.*", "aws_secret_access_key = " + "x" * 40, (dev.data / "aws/credentials").read_text()))
    said = dev.aws("a", AWS_SHARED_CREDENTIALS_FILE=file).failure("events", "list-event-buses")
    assert "(InvalidSignatureException)" in said
    assert "The request signature we calculated does not match the signature you provided." in said


def refuse_bad_requests(a, b, url):
    unknown = b.failure("events", "describe-event-bus", "--name", "nowhere")
    assert "(ResourceNotFoundException)" in unknown
    assert "Event bus nowhere does not exist." in unknown
    assert "AWS.SimpleQueueService.NonExistentQueue" in b.failure("sqs", "receive-message", "--queue-url", url.replace("orders", "nowhere"))
    assert "AccessDenied" in a.failure("sqs", "receive-message", "--queue-url", url)
    pattern = b.failure("events", "put-rule", "--name", "bad", "--event-pattern", '{"source": "shop"}')
    assert "(InvalidEventPatternException)" in pattern
    assert "Event pattern is not valid. Reason: " in pattern
    assert "ListEndpoints" in b.failure("events", "list-endpoints")


def delete_everything(b, url):
    assert "EventBus can't be deleted since it has rules." in b.failure("events", "delete-event-bus", "--name", "orders")
    assert "Rule can't be deleted since it has targets." in b.failure("events", "delete-rule", *ON_BUS, "--name", "shop")
    assert b("events", "remove-targets", *ON_BUS, "--rule", "shop", "--ids", "queue")["FailedEntryCount"] == 0
    b("events", "delete-rule", *ON_BUS, "--name", "shop")
    b("events", "remove-permission", *ON_BUS, "--statement-id", "account-a")
    assert "Policy" not in b("events", "describe-event-bus", "--name", "orders")
    b("events", "delete-event-bus", "--name", "orders")
    b("sqs", "delete-queue", "--queue-url", url)
    assert buses(b) == ["default"]
    assert "QueueUrls" not in b("sqs", "list-queues")
