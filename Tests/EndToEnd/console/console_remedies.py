"""Remedies, rules made from events, and shared buses, in Chromium. BUSBAR_SCREENSHOTS=DIRECTORY saves each view at three widths."""

import by_hand  # noqa: F401

# isort: split
import io
import json
import os
import zipfile

import harness
from browser import SCOPE, Browser
from console_scene import Tenant, policy, start_node
from harness import A, B, bus_arn, check, equal, part, queue_arn

MARKUP = "<b>bold</b>"
LARGE = 2**53 + 1


def look(name):
    """The view must fit each width, and contain no injected element."""
    for width, theme in ((360, "light"), (768, "dark"), (1440, "light")):
        browser.resize(width, theme=theme)
        check(browser.evaluate(f"{SCOPE}.scrollWidth") <= width, name, "overflows at", width)
        if "BUSBAR_SCREENSHOTS" in os.environ:
            browser.screenshot(f"{os.environ['BUSBAR_SCREENSHOTS']}/{name}-{width}.png")
    equal(browser.evaluate("document.querySelectorAll('b').length"), 0)


def texts(selector):
    return browser.evaluate(f"[...document.querySelectorAll({json.dumps(selector)})].map(e => e.textContent)")


def press(*labels):
    for label in labels:
        browser.click(label)


def explain(event, kind):
    harness.until(kind, lambda: a("ExplainEvent", id=event)["cause"]["kind"] == kind, 30)
    browser.go(f"events/{event}")


def watched(source, bus="default"):
    """Puts an event that the tab sees, so that it has the whole of it."""
    browser.go(f"events?bus={bus}")
    browser.see("Live")
    event = a.put(source, bus=bus, mark="watched")
    browser.see("watched")
    return event


def open_row():
    browser.wait("[...document.querySelectorAll('details.row')].some(e => e.open = true)")


def pick(path, test="equals", row=0):
    browser.wait("!!document.querySelector('.fields')")
    browser.evaluate(
        f"{{ const e = [...document.querySelectorAll('.fields select')].filter(e => e.ariaLabel === {json.dumps('Test of ' + path)})[{row}];"
        f"e.value = '{test}'; e.dispatchEvent(new Event('input', {{bubbles: true}})) }}"
    )


def statements(bus):
    return json.loads(a("events:DescribeEventBus", Name=bus)["Policy"])["Statement"]


def queue_policy(name):
    return json.loads(a("sqs:GetQueueAttributes", QueueUrl=f"{a.origin}/{A}/{name}", AttributeNames=["Policy"])["Attributes"]["Policy"])


node = start_node(partners=[{"domain": "example.com", "account": B}])
a, b, browser = Tenant(node, A), Tenant(node, B), Browser()
a.sign_in(browser)

part("a bus without a rule gets one from the event, and then a target")
explain(a.put("first"), "noRules")
press("Make a rule")
browser.see("This is not the whole event")
press("Continue")
browser.type(Name="first")
press("Review and save", "Save rule")
browser.see("No targets")
equal(json.loads(a("events:DescribeRule", Name="first")["EventPattern"]), {"source": ["first"], "detail-type": ["order"]})
explain(a.put("first"), "noTargets")
press("Add a target")
browser.see("Save target")

part("a missing queue is created, and its letters are redriven")
a.rule("broken", {"source": ["billing"]}, queue_arn(A, "gone"), dead=a.queue("dead"))
broken = a.put("billing")
a.await_depth("dead", 1)
explain(broken, "targetMissing")
equal(texts(".diagnosis a.name"), ["broken", "gone", "dead"])
equal(texts(".command code"), [f"busbar dlq redrive {queue_arn(A, 'dead')} --rule broken --event {broken}"])
look("diagnosis")
press("Edit the target")
browser.see("Target 1")
browser.go("dead-letters/dead")
open_row()
press("Make a rule from this event")
equal(browser.evaluate("document.querySelector('[name=bus]').value"), bus_arn(A, "default"))
browser.go(f"events/{broken}")
press("Create the queue", "Create queue")
browser.see("Create the queue: done")
press("Redrive…", "Redrive 1 letter")
a.await_depth("gone", 1)

part("a disabled rule is enabled, and the event is sent again")
a("events:DisableRule", Name="broken")
disabled = watched("billing")
explain(disabled, "ruleDisabled")
press("Enable the rule", "Enable rule")
browser.see("Enable the rule: done")
press("Send the event again", "Send event")
a.await_depth("gone", 2)

part("a queue's policy gains a statement, and loses none, even one that is added meanwhile")
other = {"Sid": "other", "Effect": "Allow", "Principal": {"AWS": B}, "Action": "sqs:SendMessage", "Resource": queue_arn(A, "closed")}
other["Condition"] = {"NumericLessThan": {"aws:EpochTime": LARGE}}
a.rule("refused", {"source": ["locked"]}, a.queue("closed", Policy=json.dumps({"Statement": other, "Version": "2012-10-17"})))
explain(a.put("locked"), "permissionMissing")
look("permission")
press("Allow the rule")
browser.see("aws:SourceArn")
look("statement")
a("sqs:AddPermission", QueueUrl=f"{a.origin}/{A}/closed", Label="late", AWSAccountIds=[B], Actions=["SendMessage"])
before = queue_policy("closed")["Statement"]
press("Add statement")
browser.see("Somebody has changed the policy")
press("Add statement")
browser.see("Allow the rule: done")
equal(queue_policy("closed")["Statement"][:-1], before)
browser.see("The letter is kept until")
press("Redrive…", "Redrive 1 letter")
a.await_depth("closed", 1)
alone = json.dumps({"Statement": other, "Version": "2012-10-17"})
merged = browser.evaluate(f"import('./ui/json.js').then(m => m.withStatement({json.dumps(alone)}, {{Sid: 'new'}}))")
equal(json.loads(merged), {"Statement": [other, {"Sid": "new"}], "Version": "2012-10-17"})

part("a function's policy gains a statement")
functions, package = a.client("lambda"), io.BytesIO()
with zipfile.ZipFile(package, "w") as archive:
    archive.writestr("work.py", "def handler(event, context): pass")
function = functions.create_function(
    FunctionName="work", Role=f"arn:aws:iam::{A}:role/work", Runtime="python3.12", Handler="work.handler", Code={"ZipFile": package.getvalue()}
)["FunctionArn"]
functions.add_permission(FunctionName="work", StatementId="other", Action="lambda:InvokeFunction", Principal=B)
a.rule("invoke", {"source": ["jobs"]}, function)
explain(a.put("jobs"), "permissionMissing")
press("Allow the rule")
look("function")
press("Add statement")
browser.see("Allow the rule: done")
kept, added = json.loads(functions.get_policy(FunctionName="work")["Policy"])["Statement"]
check(kept["Sid"] == "other" and ":rule/invoke" in json.dumps(added["Condition"]), kept, added)

part("messages that were received too often move back")
poison = a.queue("poison")
a.rule("retry", {"source": ["retry"]}, a.queue("retry", RedrivePolicy=json.dumps({"deadLetterTargetArn": poison, "maxReceiveCount": 1})))
event = a.put("retry")
receive = {"QueueUrl": f"{a.origin}/{A}/retry", "VisibilityTimeout": 0}
harness.until("the message has moved", lambda: (a("sqs:ReceiveMessage", **receive), a.depth("poison") == 1)[1], 30)
explain(event, "receivedTooOften")
press("Move the messages back", "Move messages")
a.await_depth("retry", 1)

part("an event for a misspelled bus is not sent again as an excerpt, and the bus is created")
a("events:CreateEventBus", Name="orders")
a.rule("all", {"source": ["shop"]}, a.queue("all"), bus="orders")
misspelled = {"EventBusName": "orderz", "Source": "shop", "DetailType": "t", "Detail": "{}"}
event = a("events:PutEvents", Entries=[misspelled])["Entries"][0]["ErrorMessage"].split()[-1]
explain(event, "busMissing")
browser.see("It cannot be sent again from here")
equal(texts(".diagnosis .actions .button"), ["Create the bus"])
a.put("shop", bus="orders")
a.await_depth("all", 1)
press("Create the bus", "Create bus")
browser.see("Create the bus: done")
a("events:DescribeEventBus", Name="orderz")

part("a queued or archived event makes a rule too, and a mismatch leads to the editor")
a("events:CreateArchive", ArchiveName="kept", EventSourceArn=bus_arn(A, "orders"))
event = a.put("shoq", bus="orders")
explain(event, "patternMismatch")
press("Correct the pattern")
browser.see("The selected event does not match")
harness.until("it is archived", lambda: a("SampleArchive", archive="kept")["events"], 30)
for path, labels in (("queues/all", []), ("archives/kept", ["Sample"])):
    browser.go(path)
    press(*labels)
    open_row()
    press("Make a rule from this event")
    browser.choose(bus="default")
    press("Continue")
    browser.see("The selected event matches")
    check(browser.evaluate("location.hash").startswith("#/buses/default/new-rule"))

part("a partner's source is accepted")
source = "aws.partner/example.com/orders"
b("events:CreatePartnerEventSource", Name=source, Account=A)
for _ in ("without its bus", "deactivated"):
    [refusal] = b("events:PutPartnerEvents", Entries=[{"Source": source, "DetailType": "t", "Detail": "{}"}])["Entries"]
    explain(refusal["ErrorMessage"].split()[-1], "sourcePending")
    press("Accept the source", "Accept source")
    browser.see("Accept the source: done")
    equal(a("events:DescribeEventSource", Name=source)["State"], "ACTIVE")
    a("events:DeactivateEventSource", Name=source)

part("a rule is made from the fields of a live event")
browser.open(f"{a.origin}/console/")
browser.go("events?bus=orders")
browser.see("Live")
detail = {"n": LARGE, "total": 5, "tags": ["a", "b", {"c": None}], "__proto__": {'q"': MARKUP}, "who": {"mail": "private@example.com"}}
a.put("shop", bus="orders", **detail)
open_row()
press("Make a rule from this event")
for field in (["detail.n"], ["detail.total", "least"], ["detail.tags", "equals", 1], ['detail.__proto__.q"'], ["detail.who.mail", "exists"]):
    pick(*field)
look("fields")
press("Continue")
browser.see("The selected event matches")
check("bold" not in browser.evaluate("location.href"))
browser.type(Name="made")
look("new-rule")
press("Review and save", "Save rule")
browser.see("No targets")
wanted = {"n": [LARGE], "total": [{"numeric": [">=", 5]}], "tags": ["b"], "__proto__": {'q"': [MARKUP]}, "who": {"mail": [{"exists": True}]}}
saved = json.loads(a("events:DescribeRule", Name="made", EventBusName="orders")["EventPattern"])
equal(saved, {"source": ["shop"], "detail-type": ["order"], "detail": wanted})
press("Make the pattern from this event")
pick("detail.tags")
pick("detail.tags.c")
press("Replace the pattern")
equal(json.loads(browser.evaluate("document.querySelector('[name=pattern]').value"))["detail"], {"tags": ["a"], "tags.c": [None]})

part("sharing and its withdrawal keep the other statements")
common = {"Action": "events:PutEvents", "Resource": bus_arn(A, "orders")}
present = [
    {"Sid": "both", "Effect": "Allow", "Principal": {"AWS": ["100000000001", "100000000002"]}, **common},
    {"Effect": "Deny", "Principal": "*", "Condition": {"StringEquals": {"events:source": MARKUP}}, **common},
]
a("events:PutPermission", EventBusName="orders", Policy=policy(*present))
entries = [{"Source": "shop", "DetailType": "t", "Detail": "{}", "EventBusName": common["Resource"]}]
browser.go("buses/orders")
press("Allow a publisher")
browser.type(account=A)
press("Allow")
browser.see("This is your own account")
look("share")
a("events:PutPermission", EventBusName="orders", StatementId="late", Principal="100000000003", Action="events:PutEvents")
present = statements("orders")
browser.type(account=B)
press("Allow")
browser.see("100000000003")
look("shared")
equal(statements("orders")[:-1], present)
equal(b("events:PutEvents", Entries=entries)["FailedEntryCount"], 0)
equal(texts("td .button"), ["Withdraw", "Withdraw"])
browser.evaluate("[...document.querySelectorAll('td .button')].pop().click()")
browser.see(f"{B} loses")
look("withdraw")
press("Withdraw")
harness.until("the statement is gone", lambda: statements("orders") == present, 30)
b("events:PutEvents", error="AccessDenied", Entries=entries)
equal(browser.errors, [])

part("a remedy needs the caller's own permission")
a("events:DisableRule", Name="broken")
browser.sign_out()
allowed = ["busbar:ExplainEvent", "busbar:GetMap", "events:List*", "events:Describe*"]
a.user("viewer", policy({"Effect": "Allow", "Action": allowed, "Resource": "*"})).sign_in(browser)
browser.go(f"events/{disabled}")
press("Enable the rule", "Enable rule")
browser.see("Your policies do not allow this")
equal(a("events:DescribeRule", Name="broken")["State"], "DISABLED")
browser.close()
node.stop()
