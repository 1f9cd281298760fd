"""Health on each page, past events, and actions on letters, in an account with 200 rules."""

import by_hand  # noqa: F401

# isort: split
import json
import shlex
import urllib.parse

from browser import Browser
from console_scene import TOKEN, Tenant, Webhook, policy, start_node
from harness import A, bus_arn, check, equal, part, queue_arn, rule_arn, until
from subscription_scene import command

ROLE = f"arn:aws:iam::{A}:role/events"
ROWS = "main section:last-of-type tbody tr"


def finish(label):
    browser.click(label)
    browser.wait("!document.querySelector('dialog')")
    browser.settle()


def destination(name):
    fields = {"Name": name, "ConnectionArn": connection, "InvocationEndpoint": f"{webhook.url}/{name}", "HttpMethod": "POST"}
    return a("events:CreateApiDestination", **fields)["ApiDestinationArn"]


def rule_name(number):
    return f"fulfilment-notifications-for-the-warehouse-{number:03}"


def letters_after_retry(rule):
    a("RetryRule", bus="default", rule=rule)
    return sum(one["count"] for target in a("ListTargetHealth", rule=rule_arn(A, rule))["targets"] for one in target.get("letters", []))


def await_letters(count):
    browser.wait(f"document.querySelectorAll('.letter').length === {count}")


def await_rows(count):
    browser.wait(f"document.querySelectorAll('{ROWS}').length === {count}")


webhook, node = Webhook(), start_node(endpoints={"allowedNetworks": ["127.0.0.1/32"]})
a, browser = Tenant(node, A), Browser()
key = {"ApiKeyAuthParameters": {"ApiKeyName": "key", "ApiKeyValue": "value"}}
connection = a("events:CreateConnection", Name="partners", AuthorizationType="API_KEY", AuthParameters=key)["ConnectionArn"]
webhook.statuses = {"/shipping": 503, "/billing": 422}
stock = a.queue("stock")
for number in range(198):
    a.rule(rule_name(number), {"source": ["stock"], "detail": {"warehouse": [number], "shelf": [f"shelf-{number}"]}}, stock)
a.rule("ship-orders", {"source": ["shop"], "detail": {"order": [{"exists": True}]}}, destination("shipping"), RoleArn=ROLE)
a.rule("write-invoices", {"source": ["billing"]}, destination("billing"), RoleArn=ROLE)
orders = [a.put("shop", "Order placed", order=number) for number in range(60)]
invoices = [a.put("billing", "Invoice due", total=number) for number in range(8)]
a.schedule("report", "rate(1 minute)", queue_arn(A, "gone"))
sender = {"Source": a.queue("inbox"), "Target": queue_arn(A, "gone"), "RoleArn": ROLE}
a.client("pipes").create_pipe(Name="relay", **sender)
a("sqs:SendMessage", QueueUrl="inbox", MessageBody="{}")
until("all four are reported", lambda: a("ListTargetHealth")["total"] == 4, 180)

part("no page shows a failing target as fine")
a.sign_in(browser)
browser.see("8 letters")
check("No target is failing" not in browser.text() and "0 kept" not in browser.text())
equal(set(browser.texts(".rules > li > .node strong")[:2]), {"ship-orders", "write-invoices"})
browser.look("overview")
for width in (360, 800, 1440):
    browser.resize(width)
    check(browser.evaluate("[...document.querySelectorAll('.node strong')].every(e => e.scrollWidth <= e.clientWidth)"), "a name is cut")
for path in (
    "health", "buses", "buses/default", "buses/default/rules/ship-orders", "destinations", "destinations/shipping", "connections/partners",
    "schedules", "schedules/default/report", "pollers", "pipes/relay", "dead-letters",
):
    browser.go(path)
    browser.see("Failing")
    green = browser.texts(".badge.good")
    check(path in ("buses/default", "connections/partners", "buses/default/rules/ship-orders") or not green, path, green)
    browser.look(path.replace("/", "-"))

part("failures come first, and a search matches inside names")
browser.go("buses/default")
check("ship-orders" in browser.texts("table")[0] and "write-invoices" in browser.texts("table")[0])
browser.search("HOUSE-19")
equal([name for name in browser.texts("td a") if "warehouse" in name], [rule_name(number) for number in range(190, 198)])
browser.search("nowhere")
browser.see("No name contains this")

part("the nearest miss comes first, and an excerpt is not sent again")
missed = a.put("stock", warehouse=150, shelf="other", note="unread")
until("it is recorded", lambda: a("ExplainEvent", id=missed)["buses"], 30)
browser.go(f"events/{missed}")
browser.see("197 more rules did not match")
equal(browser.texts(".timeline .timeline a")[0], rule_name(150))
check("Send again" not in browser.text())
browser.look("nearest-miss")
browser.go(f"events?again={missed}")
browser.see("This event cannot be sent again")

part("an archived event is sent again whole")
a("events:CreateArchive", ArchiveName="all", EventSourceArn=bus_arn(A, "default"), EventPattern='{"source": ["stock"]}')
detail = {"warehouse": 7, "shelf": "shelf-7", "note": "unread", "large": 2**53 + 1}
archived = a.put("stock", **detail)
until("it is archived", lambda: a("SampleArchive", archive="all")["events"], 30)
browser.go(f"events/{archived}")
browser.click("Send again")
browser.click("Send event")
a.await_depth("stock", 2)
equal([json.loads(message["body"])["detail"] for message in a("PeekMessages", queue="stock")["messages"]], [detail, detail])

part("past events are filtered and paged")
browser.go("buses/default/rules/ship-orders")
browser.wait("[...document.querySelectorAll('.samples strong')].some(e => e.innerText === 'Order placed')")
browser.evaluate("document.querySelector('.heading a[href*=history]').click()")
browser.see("the newest first")
await_rows(50)
browser.look("past-events")
browser.click("Next page")
await_rows(10)
browser.type(fields="source=shop; order=17")
browser.click("Search")
await_rows(1)
browser.click("Order placed")
browser.see('"order": 17')
browser.go("history?fields=note%3Dunread")
browser.see("The history has a gap")
browser.look("past-gap")
billing = a("events:DescribeApiDestination", Name="billing")["ApiDestinationArn"]
browser.go(f"history?outcome=deadLettered&target={urllib.parse.quote(billing)}")
await_rows(8)
browser.look("past-letters")

part("the page of an event redrives only that event")
del webhook.statuses["/billing"]
browser.go(f"events/{invoices[0]}")
browser.click("Redrive…")
browser.click("Redrive 1 letter")
browser.see("1 letter sent")
equal([event["id"] for event in until("it arrives", lambda: webhook.events("/billing"), 30)], invoices[:1])

part("one letter, a selection and a period")
browser.go("dead-letters/kept:bus%2Fdefault")
await_letters(7)
listed = browser.texts(".letter .subject code")
browser.evaluate("[...document.querySelectorAll('.letter input')].slice(0, 2).forEach(e => e.click())")
browser.see("2 selected")
browser.look("letters")
browser.click("Purge selected…")
browser.see("2 letters would be deleted for good")
browser.look("purge")
browser.click("Purge 2 letters")
browser.see("2 letters purged")
finish("Close")
await_letters(5)
equal(browser.texts(".letter .subject code"), listed[2:])
browser.click("Filter by event or period")
browser.type(event=listed[4])
browser.click("Filter")
await_letters(1)
browser.go("dead-letters/kept:bus%2Fdefault?to=2001-01-01T00:00:00Z")
browser.click("Purge these…")
browser.see("No such letters")
browser.go("dead-letters/kept:bus%2Fdefault?to=never")
browser.see("invalid time")
browser.go("dead-letters/kept:bus%2Fdefault?from=2001-01-01T00:00:00Z")
browser.click("Redrive these…")
browser.click("Show command")
words = shlex.split(browser.wait("document.querySelector('dialog pre')?.textContent").replace("\\\n", ""))
check("5 letters" in command(a, *words[1:4], *words[6:], "--dry-run"), words)
browser.click("Redrive 5 letters")
until("the rest arrives", lambda: {event["id"] for event in webhook.events("/billing")} == {invoices[0], *listed[2:]}, 60)

part("what waits for a former target is shown, becomes letters, and is redriven to the present one")
# Without the pause, the next retry would end the wait.
browser.go("destinations/shipping")
browser.click("Pause")
finish("Pause")
a.rule("ship-orders", {"source": ["shop"]}, destination("carrier"), RoleArn=ROLE)
for path in ("destinations/carrier", "destinations/shipping", "buses/default/rules/ship-orders"):
    browser.go(path)
    browser.see("60 events still go to the former target shipping")
browser.see("These become dead letters at their next retry")
browser.look("former-target")
browser.go("destinations/shipping")
browser.click("Resume")
finish("Resume")
until("they are letters", lambda: letters_after_retry("ship-orders") == 60, 120)
browser.go("buses/default/rules/ship-orders")
browser.click("60 letters")
browser.click("Redrive these…")
browser.click("Redrive 60 letters")
browser.see("60 letters sent")
finish("Close")
until("they arrive", lambda: {event["id"] for event in webhook.events("/carrier")} == set(orders), 60)
equal(browser.errors, [])

part("the role of notices is no first role")
browser.go("health")
browser.click("Send notices to a webhook")
browser.type(url=f"{webhook.url}/notices", connection="partners")
finish("Send notices")
browser.see(f"{webhook.url}/notices")
equal([role["RoleName"] for role in a.client("iam").list_roles()["Roles"]], [f"busbar-notices-{a.client('events').meta.region_name}"])
equal(a.node.get(f"/iam/{A}")["placeholderRoles"], "any")

part("a node without the records, or a caller who may not read them, gets unknown")
browser.evaluate("""void (window.fetch = (send => async (url, options) =>
    /ListTargetHealth|ListEvents$/.test(options.headers?.["x-amz-target"])
        ? Response.json({ __type: "UnknownOperationException" }, { status: 400 }) : send(url, options)
)(window.fetch.bind(window)))""")
browser.go("history")
browser.see("cannot list past events")
allow = {"Effect": "Allow", "Action": "*", "Resource": "*"}
denied = a.user("denied", policy(allow, allow | {"Effect": "Deny", "Action": "busbar:ListTargetHealth"}))
on_bus = a.user("on-bus", policy(allow, {"Effect": "Deny", "Action": "busbar:ListTargetHealth", "Resource": bus_arn(A, "default")}))
webhook.statuses["/billing"] = 422
a.put("billing")
until("it fails again", lambda: a("ListTargetHealth", rule=rule_arn(A, "write-invoices"))["targets"], 30)
for user in (None, on_bus, denied):
    if user:
        browser.sign_out()
        user.sign_in(browser)
    for path in ("health", "buses/default", "destinations", "destinations/carrier", "queues", "", "buses/default/rules/write-invoices"):
        browser.go(path)
        browser.wait("/Health unknown|list is not complete/.test(document.body.innerText)")
        equal([text for text in browser.texts(".badge.good") if "match" not in text], [], path)
        check("All is well" not in browser.text())
browser.go("destinations")
browser.look("unknown")

part("the operator sees the same records")
browser.sign_in(node.admin_url, token=TOKEN)
browser.see("Rule write-invoices")
browser.see("Failing")
browser.look("cluster")
browser.close()
node.stop()
