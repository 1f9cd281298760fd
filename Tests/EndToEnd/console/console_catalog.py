"""A new team in another cell finds a bus, chooses fields, previews, and subscribes from last week. Then the publisher renames a field."""

import by_hand  # noqa: F401

# isort: split
import json
from pathlib import Path

import cluster
from browser import Browser
from console_scene import Tenant
from harness import A, B, bus_arn, check, equal, part, until
from subscription_scene import command

MARKUP = "<img/src=x><b>bold</b>"
LARGE = 2**53 + 1


def publish(details):
    entries = [{"Source": "shop", "DetailType": "placed", "Detail": json.dumps(detail)} for detail in details]
    owner("eventbridgev2:PutEvents", EventBusArn=bus, Entries=entries)


def orders(count, amount="total"):
    return [{amount: 10 * n, "land": ("de", "fr")[n % 2], "id": LARGE, "mail": "ann@example.com", MARKUP: MARKUP} for n in range(count)]


def look(name):
    browser.look(name)
    equal(browser.evaluate("document.querySelectorAll(':is(main, dialog) :is(img, b)').length"), 0, name)
    check("That did not work" not in browser.text(), name, browser.text())


def add_condition(field, test, value):
    browser.choose(field=field)
    browser.choose(test=test)
    browser.type(value=value)
    browser.click("Add to the pattern")


def become(tenant):
    browser.sign_out()
    tenant.sign_in(browser)


west = cluster.Node("west", "west-1", [B], gossip={"seeds": []}, extra={"console": {}})
east = cluster.Node("east", "east-1", [A], gossip={"seeds": [west.peer_address]}, extra={"console": {}})
cluster.issue([west, east])
west.start()
east.start()
until("the cells know each other", lambda: west.states().get("east-1") == east.states().get("west-1") == "alive", 60)
owner, team, browser = Tenant(west, B), Tenant(east, A), Browser()
bus = owner("eventbridgev2:CreateEventBus", Name="orders", Description="Orders of the shop")["EventBusArn"]
owner("eventbridgev2:CreateEventBus", Name="salaries")
publish(orders(40))
command(owner, "subscription", "allow", "orders", "--account", A, "--hide", "detail.mail")
owner("events:CreateEventBus", Name="central")
command(owner, "subscription", "allow", "central", "--account", A)
owner.put("shop", bus="central", total=1)
until("the list is whole", lambda: len(team("ListCatalog")["buses"]) == 2, 60)

part("the catalog has what the team may get, as text")
team.sign_in(browser)
browser.go("catalog")
browser.see("Orders of the shop")
check("salaries" not in browser.text())
look("catalog")
browser.click("orders")
browser.see("placed from shop")
equal(browser.texts("td:first-child code"), ["detail.total", "detail.land", "detail.id", f"detail.{MARKUP}"])
look("catalog-bus")
browser.click("JSON Schema")
browser.see('"required"')
schema = json.loads(browser.texts("pre")[0])
equal(schema, json.loads(command(team, "bus", "schema", "orders", "--json")))
check("mail" not in json.dumps(schema), schema)
browser.click("Close")

part("the team builds its filter from fields, previews it, and subscribes from last week")
browser.go("subscriptions")
browser.click("Subscribe")
browser.type(name="billing", queue="invoices")
browser.choose(bus=f"orders (retained, account {B}): Orders of the shop")
browser.choose(point="A week ago", type="placed from shop")
add_condition("detail.id", "is", str(LARGE))
add_condition("detail.total", "is at least", "300")
add_condition("detail.land", "is", "fr")
browser.click("Preview matches")
browser.see("Matches 5 of 40 sampled events")
check("example.com" not in browser.text())
look("catalog-subscribe")
browser.click("Save subscription")
browser.click("Continue")
browser.wait("!document.querySelector('dialog')")
team.await_depth("invoices", 5)
(subscriber,) = team("eventbridgev2:ListSubscribers")["Subscribers"]
(chosen,) = team("eventbridgev2:DescribeSubscriber", SubscriberArn=subscriber["SubscriberArn"])["FilterConfiguration"]["Filters"]
detail = {"id": [LARGE], "total": [{"numeric": [">=", 300]}], "land": ["fr"]}
equal(json.loads(chosen["Pattern"]), {"source": ["shop"], "detail-type": ["placed"], "detail": detail})

part("the publisher can check first")
samples = Path(west.directory, "samples.json")
for amount, status, text in (("total", 0, "would break no subscriber"), ("amount", 2, "its filter reads detail.total")):
    samples.write_text("\n".join(json.dumps({"Source": "shop", "DetailType": "placed", "Detail": json.dumps(one)}) for one in orders(2, amount)))
    check(text in command(owner, "bus", "check", "orders", str(samples), status=status), amount)

part("the publisher renames the field, and both are told")
for _ in range(2):
    publish(orders(60))
team.await_depth("invoices", 35)


def is_told():
    publish(orders(20, "amount"))
    return team("GetSubscriberStatus", subscriber="billing").get("brokenFields")


until("the contract is broken", is_told, 120)
for tenant, name in ((team, "subscriber"), (owner, "owner")):
    become(tenant)
    browser.go("health")
    browser.see("detail.total")
    look(f"catalog-broken-{name}")

part("the rule editor warns before the owner stops a subscriber")
command(team, "subscription", "create", "audit", "--bus", bus_arn(B, "central"), "--pattern", '{"source": ["shop"]}', "--queue", "audit")
browser.go("buses/central/rules/audit")
browser.type(Description="For the audit")
browser.click("Review and save")
browser.see("Save audit?")
check("This stops" not in browser.text())
browser.click("Save rule")
browser.see("The rule is saved")
equal([target["state"] for rule in owner("ListSubscribers", bus="central")["rules"] for target in rule["targets"]], ["active"])
browser.go("buses/central/rules/audit")
browser.type(pattern='{"source": ["shop", "store"]}')
browser.click("Review and save")
browser.see(f"This stops the subscription of account {A}")
look("rule-stops-subscriber")
browser.click("Close")

part("a cell that is down is named")
become(team)
west.stop()
browser.go("catalog")
browser.see("1 cell did not respond")
check("the buses of cell west are missing" in command(team, "bus", "catalog"))
check(all("Failed to load resource" in error for error in browser.errors), browser.errors)
browser.close()
