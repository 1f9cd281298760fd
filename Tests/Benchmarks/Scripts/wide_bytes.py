"""The wide cases with many bytes: large events, a large store, and long runs of combining marks in files."""

import base64
import json
import random
import shutil

from wide_cell import ACCOUNT, Cell
from wide_tenant import Tenant
from wide_timer import Timer

MESSAGE_BYTES: int = 50_000


def large_events(tenant: Tenant, size: int, timer: Timer) -> None:
    """The detail has a field for each 25 bytes, because fields cost more than one long text."""
    detail = json.dumps({f"field{number:07}": f"{number:07}" for number in range(size // 25)}, separators=(",", ":"))
    entry = {"Source": "bench", "DetailType": "order", "Detail": detail}
    envelope = {"id": "1", "account": ACCOUNT, "source": "bench", "time": "2030-01-01T00:00:00Z", "region": "us-east-1", "detail-type": "order"}
    event = json.dumps(envelope | {"resources": [], "detail": json.loads(detail)}, separators=(",", ":"))
    pattern = json.dumps({"detail": {"field0000001": ["0000001"]}})
    for name, text in (("detail", detail), ("event", event), ("pattern", pattern)):
        (tenant.folder / f"{name}.json").write_text(text)
    url = tenant.queue("inbox")
    tenant.queue("dead")
    tenant.rule("rule", "bench", ["inbox", "absent"], dead="dead")
    bus = tenant.call("eventbridgev2:CreateEventBus", Name="central")["EventBusArn"]
    events, retained, sqs = tenant.sdk("events"), tenant.sdk("eventbridgev2"), tenant.sdk("sqs")
    first = events.put_events(Entries=[entry])["Entries"][0]["EventId"]
    tenant.await_messages("", 2)
    timer.change("put", "SDK", lambda: events.put_events(Entries=[entry])["FailedEntryCount"], 0)
    timer.change("publish", "SDK", lambda: retained.put_events(EventBusArn=bus, Entries=[entry])["FailedEntryCount"], 0)
    timer.change("publish", "command", lambda: tenant.command("bus", "publish", bus, "--file", "detail.json", "--source", "bench", "--detail-type", "order"))
    timer.read("show a message", "SDK", lambda: len(sqs.receive_message(QueueUrl=url, VisibilityTimeout=0)["Messages"]), 1)
    timer.read("show a message", "console", lambda: len(tenant.call("PeekMessages", queue="inbox", limit=1)["messages"]), 1)
    timer.read("show a letter", "command", lambda: tenant.command("dlq", "peek", "dead", "--limit", 1))
    timer.read("show a letter", "console", lambda: len(tenant.call("PeekDeadLetters", queue="dead", limit=1)["letters"]), 1)
    timer.read("tail", "command", lambda: tenant.command("tail", bus, "--from", "start", "--count", 1))
    timer.read("tail", "console", lambda: bool(tenant.call("TailRetainedBus", bus=bus, **{"from": 0})["events"]), True)
    timer.read("test a pattern", "SDK", lambda: events.test_event_pattern(EventPattern=pattern, Event=event)["Result"], True)
    timer.read("test a pattern", "command", lambda: tenant.command("pattern", "test", "--pattern", "pattern.json", "--event", "event.json", "--explain"))
    timer.read("test a pattern", "console", lambda: tenant.call("TestPattern", pattern=pattern, events=[event]))
    timer.read("explain", "command", lambda: tenant.command("explain", first))
    timer.read("explain", "console", lambda: tenant.call("ExplainEvent", id=first))
    timer.read("show the catalog", "console", lambda: tenant.call("DescribeCatalog", bus=bus))


def stored(tenant: Tenant, size: int, timer: Timer) -> None:
    """`size` is in megabytes, which are random messages in ten queues."""
    cell, source, calls = tenant.cell, random.Random(1), max(1, size * 1_000_000 // MESSAGE_BYTES // 100)
    for queue in range(10):
        bodies = [base64.b64encode(source.randbytes(MESSAGE_BYTES * 3 // 4)).decode() for _ in range(10)]
        entries = [{"Id": str(number), "MessageBody": body} for number, body in enumerate(bodies)]
        tenant.repeat(calls, "sqs:SendMessageBatch", QueueUrl=tenant.queue(f"queue-{queue}"), Entries=entries)

    def start() -> None:
        cell.start()
        tenant.await_messages("queue", 100 * calls)

    backup = tenant.folder / "backup"
    timer.change("make a backup", "command", lambda: cell.operate("backup", "make", backup))
    timer.change("verify the backup", "command", lambda: cell.operate("backup", "verify", backup))
    shutil.rmtree(backup)
    timer.change("stop", "command", cell.stop)
    timer.change("start", "command", start)
    other = Cell(cell.servers, cell.program, "other")
    other.join(cell)
    cell.servers.wait_until(lambda: cell.operate("account", "move", ACCOUNT, "--to", other.name, "--dry-run"))
    timer.change("move the account", "command", lambda: cell.operate("account", "move", ACCOUNT, "--to", other.name))
    Tenant(other, tenant.key).await_messages("queue", 100 * calls)


def marks(tenant: Tenant, size: int, timer: Timer) -> None:
    """Each file is refused. The marks of the higher class come first, so that normalizing the key must reorder all of them."""
    key = "a" + "\u0301" * (size // 2) + "\u0316" * (size // 2)
    template = {"Resources": {"Queue": {"Type": "AWS::SQS::Queue", "Properties": {key: 1}}}}
    files = {
        "marks.yaml": f"{tenant.cell.file.read_text()}? {key}\n: 1\n",
        "stack.yaml": f"Resources:\n  Queue:\n    Type: AWS::SQS::Queue\n    Properties:\n      ? {key}\n      : 1\n",
        "stack.json": json.dumps(template),
    }
    for name, text in files.items():
        (tenant.folder / name).write_text(text, encoding="utf-8")
    timer.read("config check", "command", lambda: tenant.command("config", "check", "marks.yaml", status=1))
    timer.read("stack diff of YAML", "command", lambda: tenant.command("stack", "diff", "stack.yaml", "--name", "marks", status=1))
    timer.read("stack diff of JSON", "command", lambda: tenant.command("stack", "diff", "stack.json", "--name", "marks", status=1))
