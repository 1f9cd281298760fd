"""The wide cases with many resources: lists of buses, rules and queues, and the subscribers of a retained bus."""

import json
from collections.abc import Callable
from typing import Any

from wide_tenant import QUEUES, Fields, Tenant
from wide_timer import Timer


def count_all(call: Callable[..., Fields], items: str, **fields: Any) -> int:
    """The items on all pages of a list of AWS."""
    count = 0
    while True:
        page = call(**fields)
        count += len(page.get(items, []))
        if "NextToken" not in page:
            return count
        fields["NextToken"] = page["NextToken"]


def lists(tenant: Tenant, size: int, timer: Timer) -> None:
    def make(number: int) -> None:
        tenant.call("events:CreateEventBus", Name=f"bus-{number}")
        tenant.queue(f"queue-{number}")
        tenant.rule(f"rule-{number}", f"source-{number}", [f"queue-{number}"])

    tenant.each(size, make)
    events, sqs = tenant.sdk("events"), tenant.sdk("sqs")
    timer.read("list all buses", "SDK", lambda: count_all(events.list_event_buses, "EventBuses"), size + 1)
    timer.read("list all buses", "command", lambda: tenant.command("bus", "list").count("classic"), size + 1)
    timer.read("list all rules", "SDK", lambda: count_all(events.list_rules, "Rules"), size)
    timer.read("find a target's rules", "SDK", lambda: count_all(events.list_rule_names_by_target, "RuleNames", TargetArn=f"{QUEUES}queue-0"), 1)
    timer.read("list all queues", "SDK", lambda: count_all(sqs.list_queues, "QueueUrls", MaxResults=1_000), size)
    timer.read("list all queues", "console", lambda: tenant.count("ListQueueSizes", "queues"), size)
    timer.read("show the map", "command", lambda: tenant.command("map"))
    timer.read("show the map", "console", lambda: tenant.call("GetMap"))
    timer.read("show the catalog", "command", lambda: tenant.command("bus", "catalog"))
    timer.read("show the catalog", "console", lambda: tenant.call("ListCatalog"))
    timer.read("list no letters", "command", lambda: tenant.command("dlq", "list"))
    timer.read("list no letters", "console", lambda: tenant.call("ListDeadLetterQueues")["queues"], [])
    timer.read("doctor", "command", lambda: tenant.cell.operate("doctor"))


def delivery_role(tenant: Tenant) -> str:
    def policy(**statement: object) -> str:
        return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})

    iam = tenant.sdk("iam")
    role = iam.create_role(RoleName="deliver", AssumeRolePolicyDocument=policy(Principal={"Service": "events.amazonaws.com"}, Action="sts:AssumeRole"))
    iam.put_role_policy(RoleName="deliver", PolicyName="send", PolicyDocument=policy(Action="sqs:SendMessage", Resource="*"))
    return str(role["Role"]["Arn"])


def subscribers(tenant: Tenant, size: int, timer: Timer) -> None:
    bus = tenant.call("eventbridgev2:CreateEventBus", Name="central")["EventBusArn"]
    tenant.queue("inbox")
    target = {"TargetArn": f"{QUEUES}inbox", "RoleArn": delivery_role(tenant)}
    retained = tenant.sdk("eventbridgev2")

    def subscribe(number: int) -> None:
        filters = [{"Scope": "DATA", "Pattern": json.dumps({"detail": {"to": ["all", number]}})}]
        tenant.call("eventbridgev2:CreateSubscriber", Name=f"s{number}", EventBusArn=bus, InvokeConfiguration=target, FilterConfiguration={"Filters": filters})

    def deliver(to: object, total: int) -> None:
        retained.put_events(EventBusArn=bus, Entries=[{"Source": "bench", "DetailType": "order", "Detail": json.dumps({"to": to})}])
        tenant.await_messages("inbox", total)

    timer.change("create all", "console", lambda: tenant.each(size, subscribe))
    timer.change("deliver to all", "SDK", lambda: deliver("all", size))
    timer.change("deliver to one", "SDK", lambda: deliver(0, size + 1))
    timer.read("list the bus's", "SDK", lambda: count_all(retained.list_subscribers, "Subscribers", EventBusArn=bus), size)
    timer.read("list the bus's", "command", lambda: tenant.command("subscription", "subscribers", "central").count("running"), size)
    timer.read("list the bus's", "console", lambda: tenant.count("ListBusSubscribers", "subscribers", bus=bus), size)
    timer.read("list the account's", "SDK", lambda: count_all(retained.list_subscribers, "Subscribers"), size)
    timer.read("list the account's", "command", lambda: tenant.command("subscription", "list").count("retained"), size)
    timer.read("list the account's", "console", lambda: tenant.count("ListSubscriptions", "subscriptions"), size)
    timer.read("show one", "command", lambda: tenant.command("subscription", "show", "s0"))
    timer.read("show one", "console", lambda: tenant.count("ListSubscriptions", "subscriptions", name="s0"), 1)
    (tenant.folder / "sample.json").write_text(json.dumps({"source": "bench", "detail-type": "order", "detail": {"to": "all"}}))
    timer.read("check an event", "command", lambda: tenant.command("bus", "check", "central", "sample.json"))
    timer.change("pause one", "command", lambda: tenant.command("subscription", "pause", "s0"))
    timer.change("delete one", "command", lambda: tenant.command("subscription", "delete", "s1"))
    timer.change("stop", "command", tenant.cell.stop)
    timer.change("start", "command", tenant.cell.start)
