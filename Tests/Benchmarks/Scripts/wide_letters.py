"""The wide cases with dead letters: many in one queue, and many queues. Their targets do not exist."""

import json

from wide_lists import count_all
from wide_tenant import QUEUES, Fields, Tenant
from wide_timer import Timer

ENTRY: Fields = {"Source": "bench", "DetailType": "order", "Detail": json.dumps({"text": "x" * 200})}
ABSENT_EVENT: str = "00000000-0000-4000-8000-000000000000"


def count_letters(tenant: Tenant, queue: str, operation: str = "GetDeadLetterCauses") -> int:
    return sum(group["count"] for page in tenant.pages(operation, queue=queue) for group in page["groups"])


def letters(tenant: Tenant, size: int, timer: Timer) -> None:
    """Each of four rules has a quarter of the letters, so that the command and the console can both redrive and purge some."""
    url, quarter = tenant.queue("dead"), size // 100 * 25
    for rule in range(4):
        tenant.rule(f"rule-{rule}", "bench", [f"target-{rule}-{number}" for number in range(25)], dead="dead")
    tenant.repeat(quarter // 25, "events:PutEvents", Entries=[ENTRY])
    tenant.await_messages("dead", 4 * quarter)
    sqs = tenant.sdk("sqs")

    def remove(operation: str, **choice: str) -> int:
        return sum(page["done"] for page in tenant.pages(operation, queue="dead", **choice))

    timer.read("count", "SDK", lambda: sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"]))
    timer.read("count by cause", "console", lambda: count_letters(tenant, "dead"), 4 * quarter)
    timer.read("list, counting 100,000 at most", "command", lambda: tenant.command("dlq", "list"))
    timer.read("show ten", "SDK", lambda: len(sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, VisibilityTimeout=0)["Messages"]), 10)
    timer.read("show ten", "command", lambda: tenant.command("dlq", "peek", "dead", "--json").count("\n"), 10)
    timer.read("show ten", "console", lambda: len(tenant.call("PeekDeadLetters", queue="dead", limit=10)["letters"]), 10)
    timer.read("search for an event", "console", lambda: tenant.count("PeekDeadLetters", "letters", queue="dead", eventIds=[ABSENT_EVENT]), 0)
    timer.change("export a quarter", "command", lambda: tenant.command("dlq", "export", "dead", "letters.jsonl", "--rule", "rule-0"))
    tenant.each(50, lambda number: tenant.queue(f"target-{number // 25}-{number % 25}"))
    timer.change("redrive a quarter", "command", lambda: tenant.command("dlq", "redrive", "dead", "--rule", "rule-0"))
    timer.change("redrive a quarter", "console", lambda: remove("RedriveDeadLetters", rule="rule-1"), quarter)
    tenant.await_messages("target", 2 * quarter)
    timer.change("purge a quarter", "command", lambda: tenant.command("dlq", "purge", "dead", "--rule", "rule-2", "--yes"))
    timer.change("purge a quarter", "console", lambda: remove("PurgeDeadLetters"), quarter)


def letter_queues(tenant: Tenant, size: int, timer: Timer) -> None:
    """Each queue has a rule of its own, and ten letters."""

    def make(number: int) -> None:
        tenant.queue(f"dead-{number}")
        tenant.rule(f"rule-{number}", "bench", [f"target-{number}"], dead=f"dead-{number}")

    def count_by_cause() -> int:
        return sum(count_letters(tenant, queue["queue"].removeprefix(QUEUES)) for queue in tenant.call("ListDeadLetterQueues")["queues"])

    tenant.each(size, make)
    tenant.call("events:PutEvents", Entries=[ENTRY] * 10)
    tenant.await_messages("dead", 10 * size)
    sqs = tenant.sdk("sqs")
    timer.read("list the queues", "SDK", lambda: count_all(sqs.list_queues, "QueueUrls", QueueNamePrefix="dead", MaxResults=1_000), size)
    timer.read("list the queues", "console", lambda: len(tenant.call("ListDeadLetterQueues")["queues"]), size)
    timer.read("count all by cause", "command", lambda: tenant.command("dlq", "list").count("10 messages"), size)
    timer.read("count all by cause, as operator", "command", lambda: tenant.cell.operate("dlq", "list").count("10 messages"), size)
    timer.read("count all by cause", "console", count_by_cause, 10 * size)
    timer.read("list failing targets", "console", lambda: tenant.count("ListTargetHealth", "targets"))
    timer.read("show one queue", "command", lambda: tenant.command("dlq", "peek", "dead-0", "--json").count("\n"), 10)
    timer.read("show one queue", "console", lambda: len(tenant.call("PeekDeadLetters", queue="dead-0")["letters"]), 10)
    tenant.queue("target-0")
    timer.change("redrive one queue", "command", lambda: tenant.command("dlq", "redrive", "dead-0"))
    tenant.await_messages("target", 10)
