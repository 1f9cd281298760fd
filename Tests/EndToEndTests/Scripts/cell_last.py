"""Two machines of a cell are lost, and the third goes on as a lone node, as docs/cell.md says. Each member is the third in turn.

Without `busbar cell go-alone`, the store is complete after a start and a stop, as in earlier versions.
"""

import json
import os
import subprocess

from by_hand import ACCOUNT
from cell_members import Cell
from cluster import BUSBAR
from harness import check, entry, equal, make_queue, page, part, put, queue_arn, until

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


def said(member, text):
    return sum(line.get("message") == text for line in member.log())


def fill(member):
    """Half of the messages come from events."""
    events, sqs = member.service("events"), member.service("sqs")
    make_queue(sqs, ACCOUNT, "kept")
    events.put_rule(Name="all", EventPattern='{"source":["shop"]}')
    events.put_targets(Rule="all", Targets=[{"Id": "queue", "Arn": queue_arn(ACCOUNT, "kept")}])
    for number in range(0, COUNT, 2):
        put(events, entry(number))
        sqs.send_message(QueueUrl=url(member), MessageBody=json.dumps({"detail": {"number": number + 1}}))


def go_alone(member, status, text):
    result = subprocess.run(
        [BUSBAR, "cell", "go-alone", "--config", member._write_configuration()], capture_output=True, text=True, timeout=60,
    )
    equal(result.returncode, status, result.stdout + result.stderr)
    check(text in result.stdout + result.stderr, result.stdout, result.stderr)


def move_log_away(member, logs_opened):
    until("the member has opened its log", lambda: said(member, "the log is open") > logs_opened, 60)
    member.stop()
    check(said(member, "the store is on disk") == 1, f"the log of {member.name} ends with {member.log()[-5:]}")
    data = os.path.join(member.directory, "data")
    os.rename(os.path.join(data, "cell"), os.path.join(member.directory, "former-cell"))


def serve_alone(member):
    member.is_alone = True
    member.start()
    until(f"{member.name} is ready", lambda: page("/readyz", member.admin_url)[0] == 200, 60)
    equal([rule["Name"] for rule in member.service("events").list_rules()["Rules"]], ["all"], "rules")
    await_messages(member)
    member.stop()


cell = Cell().start()
active = cell.await_active()
standbys = cell.others(active)
fill(active)
# A member renews its view now and then, so only a view that differs from this one surely has all of the above.
seen = active.view()["commitIndex"]
active.service("events").create_event_bus(Name="later")
until("the view is renewed", lambda: active.view()["commitIndex"] > seen, 30)
last = active.view()["commitIndex"]
until("the standbys have everything", lambda: all(m.view().get("appliedIndex", 0) >= last for m in standbys), 60)

part("the active member is left, and begins anew")
opened = said(active, "the log is open")
for standby in standbys:
    standby.kill()
move_log_away(active, opened)
serve_alone(active)

first, second = standbys
part("a standby is left, whose process was killed")
first.start()
first.is_alone = True
go_alone(first, 1, "stop the node first")
move_log_away(first, 0)
serve_alone(first)

part("a standby is left, whose machine has crashed")
os.remove(os.path.join(second.directory, "data", "cell", "committed"))
go_alone(second, 1, "names cell.members")
second.is_alone = True
go_alone(second, 0, "Start the node")
go_alone(second, 1, "nothing to do")
serve_alone(second)
