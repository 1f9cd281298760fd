"""Opens a store with schedules that an earlier version wrote, and compares what the API answers."""

import datetime
import json
import time

import store_script  # Before the others, which read the environment.
import clock
import harness
import kept_store
from harness import A, REGION, bus_arn, equal, part, plain, queue_arn

NAME = "schedules-1"
ROLE = f"arn:aws:iam::{A}:role/scheduler"
OFF = {"Mode": "OFF"}


def answers(node):
    """What the API says about groups, schedules and the scheduled rule."""
    scheduler, events = node.client("scheduler", A), node.client("events", A)
    found = {"groups": plain(scheduler.list_schedule_groups()), "schedules": plain(scheduler.list_schedules())}
    for group in found["groups"]["ScheduleGroups"]:
        found[f"tags of {group['Name']}"] = plain(scheduler.list_tags_for_resource(ResourceArn=group["Arn"]))
    for each in found["schedules"]["Schedules"]:
        name, group = each["Name"], each["GroupName"]
        found[f"schedule {group}/{name}"] = plain(scheduler.get_schedule(Name=name, GroupName=group))
    found["rule"] = plain(events.describe_rule(Name="tick"))
    found["targets"] = plain(events.list_targets_by_rule(Rule="tick"))
    return found


def create_schedules(scheduler):
    """Schedules of each kind. What they do as time passes changes no answer about them."""
    for name in ("books", "shop"):
        tags = [{"Key": "Abteilung", "Value": f"Süd 日本 {name}"}, {"Key": "k", "Value": "v"}]
        scheduler.create_schedule_group(Name=name, Tags=tags)

    def create(name, expression, arn, window=OFF, target=None, **members):
        scheduler.create_schedule(
            Name=name, ScheduleExpression=expression, FlexibleTimeWindow=window,
            Target={"Arn": arn, "RoleArn": ROLE, **(target or {})}, **members,
        )

    dates = {
        "StartDate": datetime.datetime(2100, 1, 1, tzinfo=datetime.timezone.utc),
        "EndDate": datetime.datetime(2120, 1, 1, tzinfo=datetime.timezone.utc),
    }
    event = {"DetailType": "Bestellung №1", "Source": "shop.süd"}
    message = json.dumps({"QueueUrl": f"/{A}/ticks", "MessageBody": "from an operation"})
    create("rate", "rate(1 hour)", queue_arn(A, "ticks"), target={"Input": "<aws.scheduler.schedule-arn>"})
    create(
        "all-members", "cron(0 9 ? * MON-FRI *)", queue_arn(A, "other"), {"Mode": "FLEXIBLE", "MaximumWindowInMinutes": 15},
        {
            "Input": '{"größe": "日本 🚀"}', "DeadLetterConfig": {"Arn": queue_arn(A, "other")},
            "RetryPolicy": {"MaximumEventAgeInSeconds": 3600, "MaximumRetryAttempts": 7},
            "SqsParameters": {"MessageGroupId": "group"},
        },
        GroupName="shop", Description="Größe: 日本", ScheduleExpressionTimezone="Europe/Berlin", State="ENABLED",
        ActionAfterCompletion="DELETE", **dates,
    )
    create(
        "once", "at(2120-12-31T23:59:00)", bus_arn(A, "default"), target={"EventBridgeParameters": event, "Input": "{}"},
        GroupName="shop", ScheduleExpressionTimezone="Asia/Tokyo", ActionAfterCompletion="DELETE",
    )
    for number, expression in enumerate(("rate(5 minutes)", "cron(0/5 * * * ? *)", "at(2120-12-31T23:59:00)")):
        operation = "arn:aws:scheduler:::aws-sdk:sqs:sendMessage"
        create(f"disabled-{number}", expression, operation, target={"Input": message}, GroupName="books", State="DISABLED")


def make():
    node = store_script.make_node().start()
    sqs, events = node.client("sqs", A), node.client("events", A)
    for name in ("kept", "other", "ticks"):
        harness.make_queue(sqs, A, name)
    create_schedules(node.client("scheduler", A))
    events.put_rule(Name="tick", ScheduleExpression="rate(5 minutes)", Description="Größe: 日本")
    targets = [{"Id": "queue", "Arn": queue_arn(A, "other"), "Input": '{"größe": "日本"}'}]
    equal(events.put_targets(Rule="tick", Targets=targets)["FailedEntryCount"], 0)
    sqs.send_message(QueueUrl=harness.queue_urls(sqs)["kept"], MessageBody="für 日本")
    noted = {"answers": answers(node), "time": int(time.time())}
    node.stop()
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 86_400)
    node = store_script.open_node(NAME)

    part("groups, schedules and the scheduled rule")
    found = answers(node)
    equal(sorted(found), sorted(noted["answers"]))
    for key, value in noted["answers"].items():
        equal(found[key], value, key)

    part("the message, and the time that a schedule has missed")
    sqs = node.client("sqs", A)
    urls = harness.queue_urls(sqs)
    equal(harness.receive(sqs, urls["kept"])["Body"], "für 日本")
    equal(harness.receive(sqs, urls["ticks"])["Body"], f"arn:aws:scheduler:{REGION}:{A}:schedule/default/rate")
    node.stop()


store_script.run(make, compare)
