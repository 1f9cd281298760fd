"""Three teams have a day of traffic, which passes in a few minutes. Chromium then shows each page on a desktop and a phone.

With BUSBAR_SCREENSHOTS=DIRECTORY, the pages are saved there, and the picture of the README as `console.png`.
"""

import by_hand  # noqa: F401

# isort: split
import json
import math
import os
import random
import re
import subprocess
import time
from pathlib import Path

import clock
import cluster
import harness
from browser import Browser
from console_scene import TOKEN, Tenant, Webhook, configure
from harness import A, B, bus_arn, check, equal, part, until
from subscription_scene import command

clock.prepare()
C, DAY, END = "777788889999", 1_440, 15 * 60 + 40
# In minutes of the run. The carrier fails in the morning and again at the end, and the invoices once have no consumer.
OUTAGES, NO_CONSUMER = [range(1_020, 1_125), range(1_418, DAY + 1)], range(1_200, 1_290)
chance, own_clock, webhook, placed = random.Random(1), clock.Own(), Webhook(), []


def prepare():
    node = configure(cluster.Node("main", "main-1", [A, B, C], extra={"endpoints": {"allowedNetworks": ["127.0.0.1/32"]}}))
    cluster.issue([node])
    node.extra["accounts"] = []
    node.extra["identities"] = {"file": f"{node.directory}/identities.json", "sealingKeyFile": f"{node.directory}/sealing.key"}
    Path(node.directory, "busbar.yaml").write_text(json.dumps(node.configuration))
    return node


def tenant(account, name):
    words = [cluster.BUSBAR, "tenant", "add", account, "--name", name, "--config", f"{node.directory}/busbar.yaml"]
    result = subprocess.run(words, capture_output=True, text=True, check=False)
    check(result.returncode == 0, result.stdout, result.stderr)
    return Tenant(node, account, re.findall(r"(?:aws_access_key_id|aws_secret_access_key) *= *(\S+)", result.stdout))


def advance(to):
    """Lets the time pass until a moment, for the node and for this script."""
    shift = int(os.environ["CLOCK_SHIFT"]) + max(0, math.ceil(to - time.time()))
    own_clock.set_ahead(shift)
    os.environ["CLOCK_SHIFT"] = str(shift)


def subscribe(team, name, bus, kind, *receiver):
    command(team, "subscription", "create", name, "--bus", bus, "--pattern", json.dumps({"detail-type": [kind]}), *receiver)


def set_up():
    """Returns the ARN of the retained bus."""
    shop("events:CreateEventBus", Name="orders", Description="What happens to an order, from the cart to the door")
    billing("events:CreateEventBus", Name="payments")
    log = shop("eventbridgev2:CreateEventBus", Name="order-log", StorageConfiguration={"RetentionPeriodInDays": 30})["EventBusArn"]
    shop("events:CreateArchive", ArchiveName="orders", EventSourceArn=bus_arn(A, "orders"), EventPattern='{"detail-type": ["Order refunded"]}')
    key = {"ApiKeyAuthParameters": {"ApiKeyName": "x-api-key", "ApiKeyValue": "secret"}}
    connection = shop("events:CreateConnection", Name="carrier", AuthorizationType="API_KEY", AuthParameters=key)["ConnectionArn"]
    carrier = shop(
        "events:CreateApiDestination", Name="carrier", ConnectionArn=connection, HttpMethod="POST", InvocationEndpoint=f"{webhook.url}/carrier"
    )["ApiDestinationArn"]
    role = f"arn:aws:iam::{A}:role/events"
    shop.rule("ship-orders", {"detail-type": ["Order paid"]}, carrier, bus="orders", description="Books a pickup", RoleArn=role)
    shop.rule("keep-all", {"source": ["shop"]}, log, bus="orders", RoleArn=role)
    shop.schedule("nightly-report", "cron(0 2 * * ? *)", shop.queue("reports"))
    command(shop, "subscription", "allow", "orders", "--account", B)
    command(shop, "subscription", "allow", "order-log", "--account", C)
    command(billing, "subscription", "allow", "payments", "--account", A)
    subscribe(billing, "invoicing", bus_arn(A, "orders"), "Order paid", "--queue", "invoices")
    subscribe(billing, "refunds", bus_arn(A, "orders"), "Order refunded", "--webhook", f"{webhook.url}/refunds")
    subscribe(shop, "payouts", bus_arn(B, "payments"), "Payout sent", "--queue", "payouts")
    subscribe(analytics, "warehouse", log, "Order placed", "--webhook", f"{webhook.url}/warehouse")
    subscribe(analytics, "forecast", log, "Order refunded", "--queue", "forecast")
    return log


def publish(team, bus, source, kinds):
    entries = [
        {"EventBusName": bus, "Source": source, "DetailType": kind,
         "Detail": json.dumps({"order": chance.randrange(100_000, 999_999), "total": chance.randrange(900, 25_000) / 100, "currency": "EUR"})}
        for kind in kinds
    ]
    for first in range(0, len(entries), 10):
        team("events:PutEvents", Entries=entries[first : first + 10])


def consume(team, queue):
    url = f"{team.origin}/{team.account}/{queue}"
    while messages := team("sqs:ReceiveMessage", QueueUrl=url, MaxNumberOfMessages=10).get("Messages"):
        entries = [{"Id": str(number), "ReceiptHandle": message["ReceiptHandle"]} for number, message in enumerate(messages)]
        team("sqs:DeleteMessageBatch", QueueUrl=url, Entries=entries)


def live_through(minute, length):
    """The traffic of some minutes. Few customers order at night."""
    hour = (END + minute) % DAY / 60
    rate = 1 + 5 * math.exp(-((((hour - 12) % 24 + 12) % 24 - 12) / 5) ** 2) + 4 * math.exp(-(((hour - 20) / 2) ** 2))
    count = round(rate * length * chance.uniform(0.85, 1.15))
    is_down = any(minute in outage for outage in OUTAGES)
    webhook.statuses = {"/carrier": 503 if is_down else 200, "/refunds": 422 if minute > 1_400 else 200}
    kinds = chance.choices(["Order placed", "Order paid", "Cart changed", "Order refunded"], [30, 28, 38, 4], k=count)
    publish(shop, "orders", "shop", kinds + ["Order refunded"] * (minute in (1_410, 1_430, DAY)))
    publish(billing, "payments", "billing", ["Payout sent"] * chance.randrange(1 + length // 4, 3 + length // 2))
    placed.extend(kind for kind in kinds if kind == "Order placed")
    end = time.monotonic() + 2
    while len(webhook.events("/warehouse")) < len(placed) and time.monotonic() < end:
        waiting(analytics)
    if minute not in NO_CONSUMER:
        consume(billing, "invoices")
    consume(shop, "payouts")
    if not is_down and minute - length in OUTAGES[0]:
        shop("RetryRule", bus="orders", rule="ship-orders")
    # Retries are paced, and subscribers tell the owner their positions only now and then.
    for _ in range(3):
        settle(is_down)
        advance(time.time() + 16)
    settle(is_down)


def settle(is_down):
    """Wakes the node, and gives it a moment. A request that is open when the clock jumps would time out."""
    end = time.monotonic() + 0.5
    while waiting(shop) and not is_down and time.monotonic() < end:
        pass


def waiting(team):
    return sum(bus["waiting"] for bus in team("GetMap", limit=1)["buses"])


def look(name, path):
    """Returns the text of a page, which must fit a phone and a desktop."""
    browser.go(path)
    for width in (390, 1_440):
        browser.resize(width)
        check(browser.evaluate("document.documentElement.scrollWidth") <= width, path, "overflows at", width)
        if directory := os.environ.get("BUSBAR_SCREENSHOTS"):
            browser.resize(width, min(3_000, browser.evaluate("document.documentElement.scrollHeight")))
            browser.screenshot(f"{directory}/day-{name}-{width}.png")
    check("That did not work" not in browser.text(), path, browser.text())
    return browser.text()


def plotted():
    """The titles of the charts that have values."""
    return browser.texts(".activity figure:has(g:not(.flat)) figcaption strong")


def show(team):
    team.sign_in(browser)
    browser.click("Day")
    browser.settle()


def page_of(arn):
    return f"{'subscribers' if ':subscriber/' in arn else 'retained-buses'}/{arn.partition('/')[2]}"


node = prepare()
shop, billing, analytics = tenant(A, "shop"), tenant(B, "billing"), tenant(C, "analytics")
with harness.variables(CLOCK_PASSES="1", **own_clock.variables):
    node.start()
log = set_up()

part("a day passes, by the quarter of an hour and at last by the minute")
begin = (time.time() // 86_400 + 1) * 86_400 + END * 60 + time.timezone
for minute in [*range(5, DAY - 70, 15), *range(DAY - 70, DAY + 1)]:
    advance(begin + minute * 60 + 1)
    # The samples of the minute come before its traffic.
    for _ in range(5):
        waiting(shop)
    if minute == 1_400:
        command(analytics, "subscription", "pause", "forecast")
    live_through(minute, 15 if minute < DAY - 70 else 1)
until("the refunds are letters", lambda: billing("ListSubscriptions", name="refunds")["subscriptions"][0]["letterCount"], 60)
# The console goes by the node's clock, so Chromium keeps its own.
library = os.environ.pop("LD_PRELOAD")
browser, ALL = Browser(), ["Rate", "Failures", "Backlog", "Lag"]
os.environ["LD_PRELOAD"] = library

part("the owner")
show(shop)
browser.see(f"shop ({A})")
look("overview", "")
browser.see("events/min")
equal(plotted(), ALL)
if directory := os.environ.get("BUSBAR_SCREENSHOTS"):
    browser.wait("!document.querySelector('.stats').innerText.includes('–')")
    browser.resize(1_440, browser.evaluate("document.documentElement.scrollHeight"))
    browser.screenshot(Path(directory, "console.png"))
for name, path in (("bus", "buses/orders"), ("webhook", "destinations/carrier")):
    look(name, path)
    equal(plotted(), ALL, path)
look("retained-bus", page_of(log))
browser.see(f"analytics ({C})")
equal(plotted(), ["Rate", "Backlog", "Lag"])
for path in ("health", "catalog", "events", "history", "sources", "schedules", "buses", "buses/orders/rules/ship-orders", "archives", "destinations"):
    look(path.replace("/", "-"), path)
browser.sign_out()

part("a subscriber of a classic bus sees that its webhook fails, as the command does")
show(billing)
look("subscriber-overview", "")
browser.wait("[...document.querySelectorAll('.senders strong')].filter(e => e.innerText.startsWith('shop')).length === 2")
look("subscriptions", "subscriptions")
browser.click("refunds")
browser.see("Order refunded")
text = look("subscription", browser.evaluate("location.hash")[2:])
shown = command(billing, "subscription", "show", "refunds")
check("Failing" in text and "422" in text and "refunds: failing" in shown and "422" in shown and "of shop" in shown, text, shown)
browser.click("Pause")
browser.click("Pause")
browser.see("It is paused")
until("the command says so too", lambda: "refunds: paused" in command(billing, "subscription", "show", "refunds"), 90)
look("queue", "queues/invoices")
equal(plotted(), ["Rate", "Backlog", "Lag"])
for path in ("queues", "dead-letters", "dead-letters/kept:bus%2Fsubscription-refunds", "buses/subscription-refunds"):
    look(re.sub("[^a-z]+", "-", path), path)
equal(billing("ListAccountNames", accounts=[A, C])["names"], {A: "shop", B: "billing"})
browser.sign_out()

part("a paused subscriber of a retained bus")
show(analytics)
equal(waiting(analytics), 0)
for label in ("Week", "Hour"):
    browser.click(label)
    look(f"subscriber-{label.lower()}", page_of(analytics("GetSubscriberStatus", subscriber="forecast")["subscriber"]))
    equal(plotted()[-2:], ["Backlog", "Lag"])
browser.sign_out()

part("the operator")
browser.sign_in(node.admin_url, token=TOKEN)
check(f"{A}\nshop" in look("cluster", ""), browser.text())
equal(browser.texts(".stat strong")[-1], str(waiting(shop) + waiting(billing)))
for path in ("tenants", "usage", "edges", "certificates", "doctor"):
    look(path, path)
check("busbar dlq redrive" in browser.texts("td code"), browser.text())
browser.close()
