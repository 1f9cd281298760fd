"""An owner shares a retained bus in Chromium. A team starts in its past, pauses, rewinds, waits, and is revoked."""

import by_hand  # noqa: F401

# isort: split
import base64
import json

from browser import Browser
from console_scene import Tenant, Webhook, policy, start_node
from harness import A, B, check, equal, part, until
from subscription_scene import command

MARKUP = "<img/src=x><b>bold</b><script>alert(1)</script>"
LARGE = 2**53 + 1


def finish(label):
    """Submits a dialog, and waits for the page that follows it."""
    browser.evaluate("document.querySelector('main').classList.add('stale')")
    browser.click(label)
    browser.wait("!document.querySelector('dialog')")
    browser.settle()


def look(name):
    browser.look(name)
    equal(browser.evaluate("document.querySelectorAll('main :is(img, b, script)').length"), 0, name)
    check("That did not work" not in browser.text(), name, browser.text())


def publish(order, kind="placed"):
    entry = {"Source": "shop", "DetailType": kind, "Detail": json.dumps({"order": order})}
    owner("eventbridgev2:PutEvents", EventBusArn=bus, Entries=[entry])


def await_stat(label, value):
    browser.wait(f"[...document.querySelectorAll('.stat')].some(e => e.innerText.startsWith({json.dumps(f'{label}{chr(10)}{value}{chr(10)}')}))")


def await_rows(count):
    browser.wait(f"document.querySelectorAll('.rows .row').length === {count}")


def become(tenant):
    browser.sign_out()
    tenant.sign_in(browser)


def statements():
    return json.loads(owner("eventbridgev2:GetResourcePolicy", ResourceArn=bus)["PolicyDocument"])["Statement"]


def roles():
    return [role["RoleName"] for role in team.client("iam").list_roles()["Roles"]]


node, webhook = start_node(endpoints={"allowedNetworks": ["127.0.0.1/32"]}), Webhook()
owner, team, browser = Tenant(node, A), Tenant(node, B), Browser()

part("a new bus needs a retention, and shows its live and past events as text")
owner.sign_in(browser)
browser.go("buses")
browser.click("Create retained bus")
browser.type(name="orders", description=MARKUP)
check(not browser.evaluate("document.querySelector('dialog form').checkValidity()"))
browser.choose(retention="For a number of days")
browser.type(days="7")
look("retained-new")
finish("Create bus")
await_stat("Retention", "7 days")
bus, bus_page = owner("GetRetainedBus", bus="orders")["bus"], browser.evaluate("location.hash")[2:]
browser.wait("document.querySelector('.card h2 .badge.good')?.innerText === 'Live'")
browser.type(source="shop", type="placed")
browser.click("Send event")
browser.see("Published as sequence")
publish(LARGE)
publish(3, MARKUP)
raw = {"Data": base64.b64encode(json.dumps([MARKUP]).encode()).decode(), "SystemMetadata": {"ContentType": "application/json"}}
owner("eventbridgev2:PutRawEvents", EventBusArn=bus, Entries=[raw])
await_rows(4)
browser.see(str(LARGE))
equal(browser.texts(".rows .row strong"), ["application/json", MARKUP, "placed", "placed"])
await_stat("Events", 4)
browser.choose(point="From the beginning")
browser.type(pattern='{"detail-type": ["placed"]}')
browser.click("Apply")
browser.see("That is all so far")
equal(browser.texts(".rows .row code"), ['{"hello":"world"}', f'{{"order":{LARGE}}}'])
look("retained-past")

part("a team that is not allowed is told what to ask for, and keeps no role")
become(team)
browser.go("subscriptions")
browser.click("Subscribe")
browser.type(name="billing", bus=bus, pattern='{"detail-type": ["placed"]}')
browser.choose(kind="Queue")
browser.type(queue="invoices")
browser.choose(point="At the beginning")
look("retained-subscribe")
browser.click("Save subscription")
browser.see(f"busbar subscription allow {bus} --account {B}")
equal(roles(), [])
browser.click("Close")

part("the console and the command edit the same statements")
become(owner)
browser.go(bus_page)
browser.click("Allow a subscriber")
browser.type(id=B)
finish("Allow")
allowed = statements()
command(owner, "subscription", "allow", "orders", "--organization", "o-partners")
browser.go(bus_page)
browser.click("Exclude an account")
browser.type(id="777788889999")
finish("Exclude")
browser.see("Excluded until you allow them: 777788889999")
excluded = statements()
command(owner, "subscription", "allow", "orders", "--account", "777788889999")
command(owner, "subscription", "disallow", "orders", "--account", "777788889999")
equal(statements(), excluded)
owner("eventbridgev2:PutResourcePolicy", ResourceArn=bus, PolicyDocument=policy(*excluded[:-1]))
browser.go(bus_page)
browser.evaluate("[...document.querySelectorAll('tr')].find(e => e.innerText.includes('o-partners')).querySelector('button').click()")
finish("Disallow")
browser.click("Edit grant")
browser.type(pattern='{"source": ["shop"]}')
browser.choose(form="Only these fields")
browser.type(names="detail.order, detail.items[].sku")
browser.click("Save grant")
browser.see("exactly the name detail.items.sku")
finish("Continue")
limited = statements()
check("Only detail.order, detail.items.sku" in browser.text(), browser.text())
command(owner, "subscription", "allow", "orders", "--account", B, "--everything")
equal(statements(), allowed)
command(owner, "subscription", "allow", "orders", "--account", B, "--pattern", '{"source": ["shop"]}', "--show", "detail.order,detail.items.sku")
equal(statements(), limited)
browser.go(bus_page)
browser.click("Edit grant")
look("grant-limits")
# The form does not know of this, and must not undo it.
command(owner, "subscription", "allow", "orders", "--account", B, "--hide", "detail.order.*.card", "--yes")
browser.type(hidden="hello")
finish("Save grant")
browser.see("Without detail.order.*.card, detail.order.card, hello, detail.hello")
browser.click("Edit grant")
browser.type(pattern=" ")
browser.choose(form="All fields")
browser.click("Save grant")
browser.see(f"{B} may then also get the field detail.hello")
finish("Continue")
equal(statements(), allowed)
browser.click("Allow a publisher")
browser.type(account=B)
finish("Allow")
team("eventbridgev2:PutRawEvents", EventBusArn=bus, Entries=[raw])
browser.click("Withdraw")
finish("Withdraw")
equal(statements(), allowed)

part("the team starts at the beginning, pauses, sees its lag, and rewinds")
become(team)
browser.go("subscriptions")
browser.click("Subscribe")
browser.type(name="billing", bus=bus, pattern='{"detail-type": ["placed"]}')
browser.choose(kind="Queue")
browser.type(queue="invoices")
browser.choose(point="At the beginning")
finish("Save subscription")
team.await_depth("invoices", 2)
browser.click("billing")
await_stat("Lag in events", 0)
await_stat("Queue", "invoices")
await_stat("Messages", 2)
page = browser.evaluate("location.hash")[2:]
browser.click("Pause")
finish("Pause")
publish(4)
publish(5, "paid")
await_stat("State", "Paused")
await_stat("Lag in events", 2)
look("subscriber-paused")
equal(team.depth("invoices"), 2)
browser.click("Resume")
finish("Resume")
team.await_depth("invoices", 3)
await_stat("Lag in events", 0)
browser.click("Edit")
browser.type(pattern='{"detail-type": ["paid"]}', letters="dead")
look("subscriber-edit")
finish("Save subscription")
browser.see('"paid"')
browser.click("Rewind…")
look("subscriber-rewind")
finish("Rewind")
team.await_depth("invoices", 4)

part("a subscriber of the command waits for its webhook, and then has a letter")
webhook.statuses["/orders"] = 503
command(team, "subscription", "create", "shipping", "--bus", bus, "--webhook", f"{webhook.url}/orders")
publish(6)
browser.go("subscriptions")
browser.click("shipping")
browser.see("It waits for its receiver")
browser.see("Needs attention")
look("subscriber-waiting")
browser.click("Retry now")
browser.wait("document.querySelector('.toast')?.innerText.includes('attempted again')")
shipping = browser.evaluate("location.hash")[2:]
browser.go("subscriptions")
browser.see(" behind")
look("retained-subscriptions")
browser.go("")
browser.see("Owner of the bus")
equal(browser.texts(".rules > li > .node strong"), ["billing", "shipping"])
look("subscriber-map")
webhook.statuses["/orders"] = 400
until("the event is a letter", lambda: team("GetSubscriberStatus", subscriber="shipping").get("health", {}).get("letters"), 300)
browser.go(shipping)
await_stat("Letters", 1)
equal([one["waiting"] for one in team("GetMap")["buses"]], [0])
look("subscriber-letters")
browser.click("1 letter")
browser.wait("document.querySelectorAll('.letter').length === 1")
look("subscriber-letter")

part("the owner sends a rule's events to the bus, sees the lag, and revokes")
command(team, "subscription", "pause", "billing")
become(owner)
owner("events:PutRule", Name="retain", EventPattern='{"source": ["shop"]}')
browser.go("buses/default/rules/retain")
browser.click("Add target")
browser.choose(targetKind="Retained bus", arn="orders")
browser.click("Save target")
browser.wait("!document.querySelector('dialog')")
owner.put("shop")
browser.go("buses")
browser.see(MARKUP)
look("retained-buses")
browser.go("")
browser.see("9 events retained")
browser.see("Paused · 1 event and")
look("owner-map")
browser.go(bus_page)
browser.see("Paused")
subscriber, receiver, state, last_match, lag = browser.texts("tbody td")[:5]
equal([*subscriber.split(), *receiver.split(), state, lag], ["billing", B, "invoices", "Queue", "Paused", "1"])
check(last_match.endswith(" ago"), last_match)
look("retained-bus")
browser.click("Revoke")
browser.see("billing")
finish("Revoke")
browser.see("Revoked")
browser.click("Edit")
browser.choose(retention="Until every subscriber has them")
browser.click("Save bus")
finish("Change the retention")
await_stat("Retention", "Until read")
browser.click("Disallow")
finish("Disallow")

part("the team is told, and unsubscribes")
become(team)
browser.go(shipping)
browser.see("It waits for the owner's permission")
look("subscriber-withdrawn")
browser.click("Unsubscribe")
browser.click("Unsubscribe")
browser.see("it may have unread events")
finish("Continue")
browser.go(page)
browser.see("The owner has revoked it")
equal(browser.texts(".heading button"), ["Unsubscribe"])
look("subscriber-revoked")
browser.click("Unsubscribe")
finish("Unsubscribe")
browser.see("No subscriptions")
equal((roles(), team("events:ListApiDestinations")["ApiDestinations"], team.depth("invoices")), ([], [], 4))

part("a reader without payloads sees the rest of the bus, and the owner deletes it")
become(owner.reader())
browser.go(bus_page)
await_stat("Events", 9)
browser.see("Your policies do not allow this")
become(owner)
browser.go(bus_page)
browser.click("Delete bus")
finish("Delete bus")
equal(owner("eventbridgev2:ListEventBuses")["EventBuses"], [])
check(all("Failed to load resource" in error for error in browser.errors), browser.errors)
browser.close()
