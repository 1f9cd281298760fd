"""A few messages in a queue of a cell, for scripts that check afterwards whether a member still has them."""

import json

from by_hand import ACCOUNT
from harness import entry, make_queue, put, queue_arn, until

COUNT = 40


def url(member):
    return f"{member.api_url}/{ACCOUNT}/kept"


def await_messages(member):
    """Receives until every message was there. After a takeover, that of an event may be there twice."""
    sqs, found = member.service("sqs"), set()

    def has_all():
        answer = sqs.receive_message(QueueUrl=url(member), MaxNumberOfMessages=10, VisibilityTimeout=600)
        found.update(json.loads(message["Body"])["detail"]["number"] for message in answer.get("Messages", []))
        return found == set(range(COUNT))

    until(f"{member.name} has every message", has_all, 30)


def fill(member):
    """Half of the messages come from events."""
    events, sqs = member.service("events"), member.service("sqs")
    make_queue(sqs, ACCOUNT, "kept")
    events.put_rule(Name="all", EventPattern='{"source":["shop"]}')
    events.put_targets(Rule="all", Targets=[{"Id": "queue", "Arn": queue_arn(ACCOUNT, "kept")}])
    for number in range(0, COUNT, 2):
        put(events, entry(number))
        sqs.send_message(QueueUrl=url(member), MessageBody=json.dumps({"detail": {"number": number + 1}}))


def await_standbys(active, standbys):
    """Waits until the standbys have applied everything that was acknowledged."""
    # A member renews its view now and then, so only a view that differs from this one surely has all of it.
    seen = active.view()["commitIndex"]
    active.service("events").create_event_bus(Name=f"after-{seen}")
    until("the view is renewed", lambda: active.view()["commitIndex"] > seen, 30)
    last = active.view()["commitIndex"]
    until("the standbys have everything", lambda: all(m.view().get("appliedIndex", 0) >= last for m in standbys), 60)
