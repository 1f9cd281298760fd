"""Schedules, archives and pipes in Chromium. With BUSBAR_SCREENSHOTS=DIRECTORY, it also saves each view at three widths."""

import by_hand  # noqa: F401

# isort: split
import json
import os
import shlex
from datetime import UTC, datetime

import harness
from browser import SCOPE, Browser
from console_scene import Tenant, policy, start_node
from harness import A, bus_arn, check, equal, part

LARGE = 2**53 + 1


def look(name):
    """Nothing may fail or overflow."""
    browser.settle()
    for width, theme in ((360, "light"), (768, "dark"), (1440, "light")):
        browser.resize(width, 1500, theme)
        check(browser.evaluate(f"document.documentElement.scrollWidth <= {width} && {SCOPE}.scrollWidth <= {SCOPE}.clientWidth"), name, width)
        if "BUSBAR_SCREENSHOTS" in os.environ:
            browser.screenshot(f"{os.environ['BUSBAR_SCREENSHOTS']}/{name}-{width}.png")
    check("That did not work" not in browser.text(), name, browser.text())


def put(**fields):
    """Sets controls that take no typed text, or empties them."""
    for name, value in fields.items():
        browser.wait(
            f"[...{SCOPE}.querySelectorAll('[name={name}]')]"
            f".some(e => (e.value = {json.dumps(value)}, e.dispatchEvent(new Event('input', {{bubbles: true}})), true))"
        )


def submit(label):
    """Waits for the dialog to close."""
    browser.click(label)
    browser.wait("!document.querySelector('dialog')")
    browser.settle()


def confirm(label):
    browser.click(label)
    browser.wait("!!document.querySelector('dialog')")
    submit(label)


def is_refused_as_stale(label, noun):
    browser.click(label)
    browser.see(f"The {noun} has changed since this page was loaded")
    browser.click("Close")


def receive(queue):
    url = f"{a.origin}/{A}/{queue}"
    [message] = harness.until(f"a message in {queue}", lambda: a("sqs:ReceiveMessage", QueueUrl=url).get("Messages"), 30)
    a("sqs:DeleteMessage", QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
    return message["Body"]


def send(**body):
    a("sqs:SendMessage", QueueUrl=f"{a.origin}/{A}/incoming", MessageBody=json.dumps(body))


def definition(response):
    changing = ("ResponseMetadata", "LastModificationDate", "LastModifiedTime", "CurrentState", "StateReason")
    return {name: value for name, value in response.items() if name not in changing}


def schedule(name, group="default"):
    return definition(scheduler.get_schedule(Name=name, GroupName=group))


def pipe(name):
    return definition(pipes.describe_pipe(Name=name))


def grants(role):
    document = iam.get_role_policy(RoleName=role.split("/")[-1], PolicyName="deliver")["PolicyDocument"]
    return [statement["Resource"] for statement in document["Statement"]]


node = start_node()
a, browser = Tenant(node, A), Browser()
scheduler, pipes, iam = a.client("scheduler"), a.client("pipes"), a.client("iam")
ticks, dead, incoming, large = map(a.queue, ("ticks", "dead", "incoming", "large"))
ordered = a.queue("ordered.fifo", FifoQueue="true", ContentBasedDeduplication="true")
key = a.client("kms").create_key()["KeyMetadata"]["Arn"]
a.sign_in(browser)

part("a schedule is created in a new group, and runs")
browser.go("schedules")
browser.see("No schedules")
look("no-schedules")
browser.click("Create schedule")
browser.click("New…")
browser.type(name="reports")
browser.click("Create group")
browser.see("Time zone")
browser.type(name="a/b", every="1", input="tick")
browser.choose(unit="Days", arn="ticks", letters="dead", role="Placeholder")
browser.click("Create schedule")
browser.see("A name consists of letters")
browser.type(name="daily")
submit("Create schedule")
equal(receive("ticks"), "tick")
made = schedule("daily", "reports")
equal((made["ScheduleExpression"], made["Target"]["DeadLetterConfig"]), ("rate(1 day)", {"Arn": dead}))
equal(iam.list_roles()["Roles"], [])

part("a cron expression is explained while it is typed")
browser.click("Edit")
browser.choose(repeats="By a cron expression", targetKind="Bus", arn="default")
browser.type(cron="0 9 * * * *", zone="Europe/Berlin", input="{}")
browser.type(EventBridgeParameters_Source="clock", EventBridgeParameters_DetailType="tick")
problem = a("TestSchedule", expression="cron(0 9 * * * *)")["problem"]
browser.see(problem)
browser.click("Save schedule")
browser.see(f"Invalid Schedule Expression cron(0 9 * * * *).\n{problem}")
browser.type(cron="0 9 1 1 ? 2150")
browser.see("January 1, 2150 at 09:00 Europe/Berlin")
submit("Save schedule")
browser.see("January 1, 2150 at 09:00 Europe/Berlin")
equal(schedule("daily", "reports")["Target"]["EventBridgeParameters"], {"Source": "clock", "DetailType": "tick"})

part("editing, pausing and resuming a schedule change nothing else")
target = {
    "Arn": ordered, "RoleArn": made["Target"]["RoleArn"], "Input": f'\n{{"n":  {LARGE}}}\r\n', "SqsParameters": {"MessageGroupId": "g"},
    "RetryPolicy": {"MaximumRetryAttempts": 0, "MaximumEventAgeInSeconds": 61}, "DeadLetterConfig": {"Arn": dead},
}
scheduler.create_schedule(
    Name="full", ScheduleExpression="rate(1 hours)", ScheduleExpressionTimezone="Asia/Tokyo", Description="two\nlines", KmsKeyArn=key,
    StartDate=datetime(2150, 1, 1, 0, 0, 7, tzinfo=UTC), EndDate=datetime(2151, 1, 1, 0, 0, 9, tzinfo=UTC), Target=target,
    FlexibleTimeWindow={"Mode": "FLEXIBLE", "MaximumWindowInMinutes": 5}, ActionAfterCompletion="DELETE",
)
before = schedule("full")
browser.go("schedules")
look("schedules")
browser.click("full")
browser.see(str(LARGE))
look("schedule")
browser.click("Edit")
browser.click("Period, retries and time window")
browser.see("2150 at 09:00 Asia/Tokyo")
look("edit-schedule")
submit("Save schedule")
equal(schedule("full"), before)
confirm("Pause")
browser.see("None while the schedule is paused")
equal(schedule("full"), before | {"State": "DISABLED"})
browser.click("Edit")
browser.type(description="Edited")
submit("Save schedule")
browser.see("Edited")
equal(schedule("full"), before | {"State": "DISABLED", "Description": "Edited"})
confirm("Resume")
browser.see("Enabled")
equal(schedule("full"), before | {"Description": "Edited"})

part("a stale page does not undo a change")
scheduler.update_schedule(Name="full", ScheduleExpression="rate(2 hours)", FlexibleTimeWindow={"Mode": "OFF"}, Target=target)
browser.click("Pause")
browser.click("Pause")
browser.see("The schedule has changed")
equal(schedule("full")["ScheduleExpression"], "rate(2 hours)")
browser.click("Close")
confirm("Delete schedule")
equal([one["Name"] for one in scheduler.list_schedules()["Schedules"]], ["daily"])

part("a one-time schedule gets a narrow role, and its group is deleted")
browser.go("schedules/reports")
look("group")
browser.click("Create schedule")
browser.choose(repeats="Once", arn="ticks", letters="dead", role="Create a role for this")
browser.type(name="once", input="once")
put(at="2020-01-01T09:00")
browser.see("which may use only what this form names")
browser.see("Next runs")
look("new-schedule")
browser.click("Show aws command")
words = shlex.split(browser.wait("document.querySelector('dialog pre.code')?.textContent"))
check(words[1:3] == ["scheduler", "create-schedule"] and "at(2020-01-01T09:00:00)" in words, words)
submit("Create schedule")
equal(receive("ticks"), "once")
equal(grants(schedule("once", "reports")["Target"]["RoleArn"]), [ticks, dead])
browser.go("schedules/reports")
confirm("Delete group")
harness.until("the group is gone", lambda: len(scheduler.list_schedule_groups()["ScheduleGroups"]) == 1, 30)

part("an archive is created, edited and repaired")
browser.go("archives")
browser.see("No archives")
browser.click("Create archive")
browser.type(name="orders", pattern="{")
browser.click("Create archive")
browser.see("That did not work")
browser.type(pattern=json.dumps({"detail": {"n": [LARGE]}}, indent=2))
submit("Create archive")
browser.see(str(LARGE))
stored = a("events:DescribeArchive", ArchiveName="orders")
equal((stored["EventPattern"], stored["RetentionDays"]), (f'{{"detail":{{"n":[{LARGE}]}}}}', 30))
equal(stored["EventSourceArn"], bus_arn(A, "default"))
a("events:UpdateArchive", ArchiveName="orders", KmsKeyIdentifier=key, EventPattern=f'{{"detail": {{"n": [{LARGE}]}}}}')
before = a("events:DescribeArchive", ArchiveName="orders")
a("events:RemoveTargets", Rule="Events-Archive-orders", Ids=["Events-Archive-orders"], Force=True)
browser.go("archives")
look("archives")
browser.click("orders")
browser.see("Needs attention")
look("archive")
confirm("Repair")
equal(a("events:DescribeArchive", ArchiveName="orders"), before)
browser.click("Edit")
browser.type(days="7")
look("edit-archive")
browser.click("Save archive")
browser.see("Events older than 7 days will be deleted")
equal(a("events:DescribeArchive", ArchiveName="orders")["RetentionDays"], 30)
submit("Delete older events")
browser.see("7 days")
equal(a("events:DescribeArchive", ArchiveName="orders"), before | {"RetentionDays": 7})
browser.click("Edit")
put(days="", pattern="")
submit("Save archive")
browser.see("All events of the bus are kept")
browser.see("Unlimited")
browser.click("Edit")
browser.type(days="30")
a("events:UpdateArchive", ArchiveName="orders", RetentionDays=365)
is_refused_as_stale("Save archive", "archive")
equal(a("events:DescribeArchive", ArchiveName="orders")["RetentionDays"], 365)

part("a stale page removes no Deny")
browser.go("queues/incoming")
browser.click("Add policy")
browser.type(policy=json.dumps({"Statement": [{"Effect": "Allow", "Principal": {"AWS": A}, "Action": "sqs:*", "Resource": "*"}]}))
deny = json.dumps({"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "sqs:PurgeQueue", "Resource": "*"}]})
a("sqs:SetQueueAttributes", QueueUrl=f"{a.origin}/{A}/incoming", Attributes={"Policy": deny})
is_refused_as_stale("Save policy", "policy")

part("a pipe with a narrow role filters and reshapes, and keeps messages while it is paused")
browser.go("pollers")
browser.see("No pipes")
browser.click("Create pipe")
browser.choose(source="incoming", arn="large", role="Create a role for this")
browser.type(name="large", filter0='{"body": {"price": [{"numeric": [">", 100]}]}}', template="Order <$.body.id>")
browser.click("Add a filter")
browser.type(filter1='{"body": {"urgent": [true]}}')
look("new-pipe")
submit("Create pipe")
browser.see("Running")
equal(grants(pipe("large")["RoleArn"]), [large, incoming])
send(id=1, price=5)
send(id=2, urgent=True)
equal(receive("large"), "Order 2")
browser.see("Why the last filtered message did not match")
look("pipe")
confirm("Pause")
browser.see("Paused")
send(id=3, price=250)
a.await_depth("incoming", 1)
equal(a.depth("large"), 0)
confirm("Resume")
equal(receive("large"), "Order 3")

part("an edit of a pipe keeps what the form does not show, and removes what was emptied")
authorization = {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "v"}}
connection = a("events:CreateConnection", Name="prices", AuthorizationType="API_KEY", AuthParameters=authorization)["ConnectionArn"]
prices = a("events:CreateApiDestination", Name="prices", ConnectionArn=connection, HttpMethod="POST", InvocationEndpoint="https://prices.test/")
pipes.update_pipe(
    Name="large", RoleArn=pipe("large")["RoleArn"], DesiredState="STOPPED", Target=bus_arn(A, "default"), KmsKeyIdentifier=key,
    SourceParameters={"SqsQueueParameters": {"BatchSize": 1, "MaximumBatchingWindowInSeconds": 2}}, Enrichment=prices["ApiDestinationArn"],
    EnrichmentParameters={"InputTemplate": "{}\r\n", "HttpParameters": {"HeaderParameters": {"x-shop": "1"}}},
    TargetParameters={"InputTemplate": f'{{"n": {LARGE}}}', "EventBridgeEventBusParameters": {"Source": "s", "Resources": [large]}},
)
before = pipe("large")
browser.go("pollers")
look("pipes")
browser.go("pipes/large")
browser.click("Edit")
browser.type(description="Edited")
look("edit-pipe")
submit("Save pipe")
browser.see("Edited")
equal(pipe("large"), before | {"Description": "Edited"})
browser.click("Edit")
put(filter0="", filter1="", template="")
browser.choose(enrichment="None", targetKind="Queue", arn="ordered.fifo")
browser.type(SqsQueueParameters_MessageGroupId="$.body.id")
browser.see("The role must allow the new target")
submit("Save pipe")
browser.see("All messages pass")
after = pipe("large")
equal((after["TargetParameters"], after.get("Enrichment")), ({"SqsQueueParameters": {"MessageGroupId": "$.body.id"}}, None))
equal(after["SourceParameters"], {"SqsQueueParameters": before["SourceParameters"]["SqsQueueParameters"]})
browser.click("Edit")
browser.type(description="Stale")
pipes.update_pipe(Name="large", RoleArn=after["RoleArn"], SourceParameters={"SqsQueueParameters": {"BatchSize": 9}})
is_refused_as_stale("Save pipe", "pipe")

part("a caller who may list nothing types ARNs, and sees why a deletion fails")
browser.sign_out()
actions = ["events:CreateArchive", "events:DescribeArchive", "pipes:DescribePipe", "kms:Decrypt"]
a.user("narrow", policy({"Effect": "Allow", "Action": actions, "Resource": "*"})).sign_in(browser)
browser.go("archives")
browser.see("Your policies do not allow this")
browser.click("Create archive")
browser.see("The list is not available")
browser.choose(bus="Enter an ARN…")
browser.type(name="typed", bus=bus_arn(A, "default"))
submit("Create archive")
browser.see("All events of the bus are kept")
browser.go("pipes/large")
browser.see("All messages pass")
browser.click("Delete pipe")
browser.click("Delete pipe")
browser.see("Your policies do not allow this")
browser.click("Close")

part("a pipe and an archive are deleted")
browser.sign_out()
a.sign_in(browser)
browser.go("pipes/large")
confirm("Delete pipe")
browser.see("No pipes")
equal(pipes.list_pipes()["Pipes"], [])
browser.go("archives/orders")
confirm("Delete archive")
equal([one["ArchiveName"] for one in a("events:ListArchives")["Archives"]], ["typed"])
# Chromium logs each refused request.
equal([error for error in browser.errors if "status of 40" not in error], [])
browser.close()
node.stop()
