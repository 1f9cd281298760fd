"""The shortest way through a node, a cell and a cluster. New scenarios can start from these."""

import json

import pytest
from cluster import route
from harness import A, B, bus_arn, entry, make_queue, put, queue_arn, receive

pytestmark = pytest.mark.core


def test_a_rule_sends_an_event_to_a_queue(node):
    events = node.client("events", A)
    sqs = node.client("sqs", A)
    url = make_queue(sqs, A, "orders")
    route(events, A, "default", "orders", queue_arn(A, "orders"))
    [event] = put(events, entry(1))
    assert json.loads(receive(sqs, url)["Body"])["id"] == event


def test_a_message_outlives_the_leader(cell):
    leader = cell.await_active()
    sqs = leader.service("sqs")
    sqs.create_queue(QueueName="orders")
    sqs.send_message(QueueUrl="orders", MessageBody="kept")
    leader.kill()
    assert receive(cell.await_active().service("sqs"), "orders")["Body"] == "kept"


def test_an_event_reaches_a_cell_that_gossip_found(cluster):
    west, east = cluster
    sender = west.client("events", A)
    receiver = east.client("events", B)
    sqs = east.client("sqs", B)
    url = make_queue(sqs, B, "orders")
    receiver.put_permission(StatementId="west", Action="events:PutEvents", Principal=A)
    route(receiver, B, "default", "orders", queue_arn(B, "orders"))
    route(sender, A, "default", "east", bus_arn(B, "default"))
    [event] = put(sender, entry(1))
    assert json.loads(receive(sqs, url)["Body"])["id"] == event
