"""EventBridge Scheduler and scheduled rules with boto3 and the aws command: all operations, errors, and what targets get.

Argument: the aws command.
"""

import datetime
import json
import subprocess
import sys

import harness
from harness import A, REGION, check, equal, fails, metrics, part, queue_arn, receive, rule_arn, until

aws = sys.argv[1]
scheduler, events, sqs = (harness.client(service, "a") for service in ("scheduler", "events", "sqs"))
ROLE = f"arn:aws:iam::{A}:role/scheduler"
OFF = {"Mode": "OFF"}


def schedule_arn(name, group="default"):
    return f"arn:aws:scheduler:{REGION}:{A}:schedule/{group}/{name}"


def soon():
    """The next second but one, as an expression."""
    time = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=2)
    return f"at({time:%Y-%m-%dT%H:%M:%S})"


def target(arn, **members):
    return {"Arn": arn, "RoleArn": ROLE, **members}


def create(name, expression, arn, **members):
    """Creates a schedule without a window; members that begin with a capital letter are those of the target."""
    own = {key: members.pop(key) for key in ("Input", "DeadLetterConfig") if key in members}
    made = scheduler.create_schedule(
        Name=name, ScheduleExpression=expression, FlexibleTimeWindow=OFF, Target=target(arn, **own), **members
    )
    equal(made["ScheduleArn"], schedule_arn(name, members.get("GroupName", "default")))


work = harness.make_queue(sqs, A, "work", policy=False)
dead = harness.make_queue(sqs, A, "dead", policy=False)

part("schedules that are due in two seconds")
create("once", soon(), queue_arn(A, "work"), Input='{"by": "<aws.scheduler.schedule-arn>"}', ActionAfterCompletion="DELETE")
message = json.dumps({"QueueUrl": work, "MessageBody": "from an operation"})
create("operation", soon(), "arn:aws:scheduler:::aws-sdk:sqs:sendMessage", Input=message)
letters = {"Arn": queue_arn(A, "dead")}
create("lost", soon(), queue_arn(A, "nowhere"), Input="precious", DeadLetterConfig=letters)

part("groups and their tags")
tags = [{"Key": "team", "Value": "shop"}]
group = scheduler.create_schedule_group(Name="shop", Tags=tags)["ScheduleGroupArn"]
equal(group, f"arn:aws:scheduler:{REGION}:{A}:schedule-group/shop")
equal(scheduler.get_schedule_group(Name="shop")["State"], "ACTIVE")
equal([each["Name"] for each in scheduler.list_schedule_groups()["ScheduleGroups"]], ["default", "shop"])
scheduler.tag_resource(ResourceArn=group, Tags=[{"Key": "place", "Value": "a b+c"}])
scheduler.untag_resource(ResourceArn=group, TagKeys=["team"])
equal(scheduler.list_tags_for_resource(ResourceArn=group)["Tags"], [{"Key": "place", "Value": "a b+c"}])

part("a schedule from its creation to its deletion")
start = datetime.datetime(2099, 1, 1, tzinfo=datetime.timezone.utc)
create("daily", "cron(0 9 ? * MON-FRI *)", queue_arn(A, "work"), GroupName="shop", StartDate=start, Description="x")
found = scheduler.get_schedule(Name="daily", GroupName="shop")
equal((found["Arn"], found["State"], found["StartDate"]), (schedule_arn("daily", "shop"), "ENABLED", start))
equal(found["Target"]["RetryPolicy"], {"MaximumEventAgeInSeconds": 86400, "MaximumRetryAttempts": 185})
scheduler.update_schedule(
    Name="daily", GroupName="shop", ScheduleExpression="rate(1 days)", State="DISABLED",
    FlexibleTimeWindow={"Mode": "FLEXIBLE", "MaximumWindowInMinutes": 15}, Target=target(queue_arn(A, "work")),
)
found = scheduler.get_schedule(Name="daily", GroupName="shop")
check("Description" not in found and "StartDate" not in found, found)
equal(found["FlexibleTimeWindow"], {"Mode": "FLEXIBLE", "MaximumWindowInMinutes": 15})
pages = scheduler.get_paginator("list_schedules").paginate(GroupName="shop", PaginationConfig={"PageSize": 1})
equal([each["Name"] for page in pages for each in page["Schedules"]], ["daily"])
equal([each["Name"] for each in scheduler.list_schedules(State="DISABLED")["Schedules"]], ["daily"])

part("errors")
missing = scheduler.exceptions.ResourceNotFoundException
try:
    scheduler.get_schedule(Name="none")
    check(False, "a schedule that does not exist is shown")
except missing as failure:
    equal(failure.response["Error"]["Message"], "Schedule none does not exist.")
    equal(failure.response["ResponseMetadata"]["HTTPStatusCode"], 404)
arguments = dict(Name="daily", FlexibleTimeWindow=OFF, Target=target(queue_arn(A, "work")))
fails(
    "ConflictException", "Schedule daily already exists.", scheduler.create_schedule,
    GroupName="shop", ScheduleExpression="rate(1 hour)", **arguments,
)
for expression in ("rate(10 seconds)", "cron(0 9 * * *)", "at(2030-01-01)"):
    fails(
        "ValidationException", f"Invalid Schedule Expression {expression}.", scheduler.create_schedule,
        ScheduleExpression=expression, **arguments,
    )
arguments["Target"] = target("arn:aws:scheduler:::aws-sdk:ec2:stopInstances", Input="{}")
fails(
    "ValidationException", "Busbar does not have the service ec2.", scheduler.create_schedule,
    ScheduleExpression="rate(1 hour)", **arguments,
)
fails("ValidationException", "default", scheduler.delete_schedule_group, Name="default")

part("what the targets got")
bodies = {receive(sqs, work)["Body"] for _ in range(2)}
equal(bodies, {json.dumps({"by": schedule_arn("once")}), "from an operation"})
letter = receive(sqs, dead)
equal(json.loads(letter["Body"]), {"MessageBody": "precious", "QueueUrl": f"/{A}/nowhere"})
attributes = {key: value["StringValue"] for key, value in letter["MessageAttributes"].items()}
equal(attributes["SCHEDULE_ARN"], schedule_arn("lost"))
equal(attributes["TARGET_ARN"], "arn:aws:scheduler:::aws-sdk:sqs:sendMessage")
check(attributes["ERROR_CODE"] and attributes["EXECUTION_ID"] and attributes["SCHEDULED_TIME"], attributes)


def is_gone(call, **arguments):
    try:
        call(**arguments)
    except missing:
        return True
    return False


until("a completed schedule is deleted", lambda: is_gone(scheduler.get_schedule, Name="once"))
check(not is_gone(scheduler.get_schedule, Name="lost"), "a completed schedule was deleted without being asked for")
for name in ("operation", "lost"):
    scheduler.delete_schedule(Name=name)
scheduler.delete_schedule_group(Name="shop")
until("a group is deleted with its schedules", lambda: is_gone(scheduler.get_schedule_group, Name="shop"))
check(is_gone(scheduler.get_schedule, Name="daily", GroupName="shop"))
equal(scheduler.list_schedules()["Schedules"], [])
figures = metrics()
equal(figures["busbar_schedule_occurrences_total"], 3)
equal(figures["busbar_schedule_occurrences_refused_total"], 0)

part("scheduled rules")
equal(events.put_rule(Name="tick", ScheduleExpression="rate(5 minutes)")["RuleArn"], rule_arn(A, "tick"))
found = events.describe_rule(Name="tick")
equal((found["ScheduleExpression"], found["State"]), ("rate(5 minutes)", "ENABLED"))
equal([rule["ScheduleExpression"] for rule in events.list_rules()["Rules"]], ["rate(5 minutes)"])
fails(
    "ValidationException", "Parameter ScheduleExpression is not valid.", events.put_rule,
    Name="bad", ScheduleExpression="rate(1 minutes)",
)
events.create_event_bus(Name="other")
fails(
    "ValidationException", "ScheduleExpression is supported only on the default event bus.", events.put_rule,
    Name="bad", ScheduleExpression="rate(5 minutes)", EventBusName="other",
)

part("the aws command")


def run(*words):
    command = [aws, "--profile", "a", "--endpoint-url", harness.ENDPOINT, *words]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60)
    equal(result.returncode, 0, result.stderr)
    return json.loads(result.stdout or "{}")


run("events", "put-rule", "--name", "tock", "--schedule-expression", "cron(0 9 ? * MON-FRI *)")
made = run(
    "scheduler", "create-schedule", "--name", "reminder", "--schedule-expression", soon(),
    "--flexible-time-window", "Mode=OFF", "--target", f"Arn={queue_arn(A, 'work')},RoleArn={ROLE},Input=hello",
)
equal(made["ScheduleArn"], schedule_arn("reminder"))
equal(run("scheduler", "get-schedule", "--name", "reminder")["Target"]["Input"], "hello")
equal(receive(sqs, work)["Body"], "hello")
