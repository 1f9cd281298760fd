"""A subscriber in another cell gets a notice, finds the cause, repairs it, and redrives one event and then the rest, through a failover."""

import by_hand  # noqa: F401

# isort: split
import json
import pathlib

import cluster
from browser import Browser
from cell_members import Cell
from console_scene import Tenant, Webhook
from harness import A, B, bus_arn, check, equal, part, until
from subscription_scene import RULE, command


def finish(label):
    browser.click(label)
    browser.wait("!document.querySelector('dialog')")
    browser.settle()


def notices(kind):
    return [event for event in webhook.events("/notices") if event["detail-type"] == kind]


def orders():
    return {event["id"]: event["detail"] for event in webhook.events("/orders")}


webhook, cell = Webhook(), Cell()
east = cluster.Node("east", "east-1", [B], gossip={}, extra={"console": {}})
cluster.issue([*cell.members, east])
cell.gossip_with(east.start())
for member in cell.members:
    key = pathlib.Path(member.directory, "sealing.key")
    key.write_text("ab" * 32)
    key.chmod(0o600)
    member.extra |= {"console": {}, "endpoints": {"allowedNetworks": ["127.0.0.1/32"], "sealingKeyFile": str(key)}}
    member.extra["gossip"]["seeds"] = [east.peer_address]
leader = cell.start().await_active()
until("the cells know each other", lambda: east.states().get(leader.name) == leader.states().get(east.name) == "alive", 60)
owner, team, browser = Tenant(east, B), Tenant(cell.others(leader)[0], A), Browser()
owner("events:CreateEventBus", Name="central")
command(owner, "subscription", "allow", "central", "--account", A)
options = ["--bus", bus_arn(B, "central"), "--pattern", '{"source": ["shop"]}', "--webhook", f"{webhook.url}/orders"]
command(team, "subscription", "create", "orders", *options)
first = owner.put("shop", bus="central")
until("the subscription works", lambda: first in orders(), 60)

part("one action sends the notices to a webhook, and repeating it changes nothing")
team.sign_in(browser)
browser.click("Health")
browser.see("All is well")
browser.look("health-fine")
browser.click("Send notices to a webhook")
browser.type(url=f"{webhook.url}/notices")
browser.look("notices-form")
browser.click("Send notices")
browser.see("The secret is shown only this once")
browser.wait("document.querySelectorAll('dialog').length === 1")
browser.settle()
browser.see("The secret is shown only this once")
finish("Close")
browser.see(f"{webhook.url}/notices")
equal(json.loads(team("events:DescribeRule", Name="busbar-notices")["EventPattern"]), {"source": ["aws.busbar"], "account": [A]})
browser.click("Change the webhook")
browser.click("Preview calls")
browser.see("Nothing was changed")
equal(browser.texts("summary"), [])
finish("Send notices")

part("the role loses its policy, and the subscriber is told")
team.client("iam").delete_role_policy(RoleName="subscription-orders", PolicyName="subscription")
lost = {owner.put("shop", "Order placed", bus="central", order=number): {"order": number} for number in range(5)}
for kind in ("Letters Kept", "Target Failing"):
    notice = until(kind, lambda kind=kind: notices(kind), 120)[0]
    check(notice["account"] == A and RULE in json.dumps(notice), notice)

part("the console names the cause")
browser.click("Overview")
browser.see("5 letters")
check("No target is failing" not in browser.text())
equal(browser.texts(".stat.warn strong"), ["5"])
equal(browser.texts(".senders .node.bad strong"), [B])
browser.look("subscriber-overview")
browser.click("Subscriptions")
browser.wait("[...document.querySelectorAll('main > section table')].pop()?.innerText.includes('Failing')")
check("Running" not in browser.text())
browser.look("subscriptions")
browser.click("Dead letters")
browser.see(f"Subscription to a bus of {B}")
browser.click("Health")
browser.see("The worst come first")
browser.click("orders")
browser.see("Owner's bus")
browser.see("NO_PERMISSIONS")
browser.see("role/subscription-orders")
browser.see('"shop"')
browser.look("subscription")

part("saving the subscription repairs it, and one event is redriven")
browser.click("Edit")
finish("Save subscription")
browser.click("5 letters")
browser.wait("document.querySelectorAll('.letter').length === 5")
equal(set(browser.texts(".letter .subject code")), set(lost))
equal(set(browser.texts(".letter .subject strong")), {"Order placed"})
chosen = browser.texts(".letter .subject code")[1]
browser.look("subscription-letters")
browser.click("Filter by event or period")
browser.type(event=chosen)
browser.click("Filter")
browser.wait("document.querySelectorAll('.letter').length === 1")
browser.settle()
check("did not work" not in browser.text(), browser.text())
browser.evaluate("document.querySelector('.letter').open = true")
browser.click("Redrive this letter…")
browser.see("Dry run: 1 letter would be sent")
browser.look("redrive-one")
browser.click("Redrive 1 letter")
browser.see("1 letter sent")
finish("Close")
until("the event arrives", lambda: chosen in orders(), 60)
equal(set(orders()), {first, chosen})

part("the record survives a failover and a crash of the owner's node, and the rest is redriven")
leader.kill()
east.kill()
east.start()
leader = cell.await_active()
until("the cells know each other again", lambda: east.states().get(leader.name) == leader.states().get(east.name) == "alive", 60)
browser.go("health")
browser.see("4 letters")
browser.look("health-after-failover")
browser.click("4 letters")
browser.click("Redrive all…")
browser.click("Redrive 4 letters")
browser.see("4 letters sent")
finish("Close")
browser.see("No dead letters")
until("all events arrive whole", lambda: orders() == lost | {first: {}}, 60)
until("the subscriber is told of the recovery", lambda: notices("Target Recovered"), 400)
browser.go("health")
until("all is well", lambda: "All is well" in browser.text(), 120)
browser.go("subscriptions")
browser.see("Running")
check(all("Failed to load resource" in error for error in browser.errors), browser.errors)
browser.close()
cell.kill()
