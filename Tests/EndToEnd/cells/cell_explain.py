"""`busbar explain` knows an event wherever the members of a cell have written down what became of it."""

import json

from by_hand import ACCOUNT

import harness
from cell_members import Cell
from harness import check, equal, part, queue_arn, receive, until

part("an event comes to a queue while the first member is active")
cell = Cell().start()
first = cell.await_active()
events, sqs = first.service("events"), first.service("sqs")
url = harness.make_queue(sqs, ACCOUNT, "orders")
events.put_rule(Name="orders", EventPattern='{"source": ["shop"]}')
events.put_targets(Rule="orders", Targets=[{"Id": "t", "Arn": queue_arn(ACCOUNT, "orders")}])
entry = {"Source": "shop", "DetailType": "T", "Detail": "{}"}
event = events.put_events(Entries=[entry])["Entries"][0]["EventId"]


def story(member, kind):
    """Asks a member until its answer has this cause and every record."""

    def ask():
        answer = json.loads(member.run("explain", event, "--json"))
        return answer if answer["cause"]["kind"] == kind and not answer["notes"] else None

    try:
        return until(f"the cause {kind}", ask, 30)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{member.run('explain', event)}\n{cell.describe()}") from None


def delivery(answer):
    [bus] = answer["buses"]
    [rule] = bus["rules"]
    [target] = rule["targets"]
    return target


story(first, "inQueue")

part("after a hand-over, a consumer deletes the message; any member knows the whole story")
second = cell.others(first)[0]
first.run("cell", "hand-over", second.name)
until(f"{second.name} is active", lambda: second.is_active, 60)
receive(second.service("sqs"), url)
for member in cell.members:
    target = delivery(story(member, "consumed"))
    equal((len(target["attempts"]), len(target["received"])), (1, 1), target)

part("without the first member, its records are missing, and the answer says so")
first.kill()


def names_what_is_missing():
    text = second.run("explain", event)
    return all(word in text for word in (first.name, "records", "missing"))


until("the answer names the member", names_what_is_missing, 30)
