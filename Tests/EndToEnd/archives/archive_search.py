"""Searches an archive with the command and in Chromium, through a standby and a gateway. BUSBAR_SCREENSHOTS=DIRECTORY saves the page."""

import by_hand  # noqa: F401

# isort: split
import json
import os
import subprocess

import cluster
from browser import Browser
from cell_members import ACCOUNT, Cell
from console_scene import Tenant, policy
from harness import REGION, bus_arn, check, equal, part, until

cell = Cell()
door = cluster.Node("door", "door", [], gossip={}, extra={"console": {}, "gateway": {"enabled": True}})
cluster.issue(cell.members)
cluster._certificates("make-cluster-certs", "door/door=+gateway")
cell.gossip_with(door.start())
for member in cell.members:
    member.extra["gossip"]["seeds"] = [door.peer_address]
leader = cell.start().await_active()
standby = cell.others(leader)[0]
until("the gateway knows the leader", lambda: door.states().get(leader.name) == "alive", 60)
near, far = Tenant(standby, ACCOUNT), Tenant(door, ACCOUNT)


def search(tenant, *arguments, status=0):
    """The events and the report of the command, with the tenant's key, or else as an operator."""
    key = (tenant or near).key
    environment = {**os.environ, "AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1], "AWS_REGION": REGION}
    where = ["--endpoint", tenant.origin] if tenant else ["--admin", standby.admin_url]
    command = [cluster.BUSBAR, "archive", "search", "all", *arguments, *where]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120, check=False)
    check(result.returncode == status, arguments, result.stderr)
    return [json.loads(line) for line in result.stdout.splitlines()], result.stderr


def ids(tenant, *arguments):
    return [event["id"] for event in search(tenant, *arguments)[0]]


def old(number, **detail):
    time = f"2020-03-0{1 + number // 60}T10:{number % 60:02}:00Z"
    return json.dumps({"id": f"e{number}", "detail-type": "Order placed", "source": "shop", "account": ACCOUNT, "time": time, "region": REGION, "detail": detail})


near("events:CreateArchive", ArchiveName="all", EventSourceArn=bus_arn(ACCOUNT, "default"))
# Quotation marks double in size once more in a response.
LARGE = '"' * 524_000
lines = [old(number, order={"id": number % 40}, note="<img/src=x>") for number in range(120)] + [old(120 + n, large=LARGE) for n in range(2)]
subprocess.run([cluster.BUSBAR, "archive", "import", "all", "--admin", leader.admin_url], input="\n".join(lines), text=True, timeout=120, check=True)
near.rule("orders", {"source": ["shop"]}, near.queue("orders"))
entry = {"Source": "shop", "DetailType": "Order paid", "Detail": json.dumps({"correlation_id": "7f3a"}, indent=1)}
live = near("events:PutEvents", Entries=[entry])["Entries"][0]["EventId"]
until("the event is archived", lambda: near("SearchArchive", archive="all", fields=[f"id={live}"], **{"from": 1.6e9})["events"])

for name, tenant in (("an operator", None), ("a standby", near), ("a gateway", far)):
    part(f"the command: {name}")
    equal(ids(tenant, "correlation_id=7f3a"), [live])
    equal(ids(tenant, "order.id=7", "--from", "2020-03-01T10:08", "--to", "2020-03-02T10:27"), ["e47"])
    events, report = search(tenant, "--pattern", '{"detail-type": [{"suffix": "placed"}]}')
    equal([event["id"] for event in events], [f"e{number}" for number in range(122)])
    check(events[-1]["detail"]["large"] == LARGE and "Found 122 of 123 events." in report, report)
    check("Found 2 of 2 events, up to 2020-03-01T10:0" in search(tenant, "--limit", "2")[1])
    check("FIELD=VALUE" in search(tenant, "7f3a", status=1)[1])
far("SearchArchive", "cursor of an earlier response", archive="all", after="1.1.1_0_0_0")
hiding = {"Effect": "Deny", "Action": "busbar:TailEvents", "Resource": "*", "Condition": {"StringLike": {"busbar:Member": "detail.card"}}}
filtered = near.user("filtered", policy({"Effect": "Allow", "Action": "*", "Resource": "*"}, hiding))
check("hides fields" in search(filtered, "card=4111", status=1)[1])

part("the console")
browser = Browser()


def look(name):
    for width, theme in ((360, "light"), (768, "dark"), (1440, "light")):
        browser.resize(width, height=1300 if width < 1000 else 900, theme=theme)
        check(browser.evaluate("document.documentElement.scrollWidth") <= width, name, "overflows at", width)
        if "BUSBAR_SCREENSHOTS" in os.environ:
            browser.screenshot(f"{os.environ['BUSBAR_SCREENSHOTS']}/search-{name}-{width}.png")


def find(match, expected):
    browser.type(match=match)
    browser.click("Search")
    browser.see(expected)


far.sign_in(browser)
browser.go("events")
browser.click("Search archives")
browser.see("No search yet")
find("correlation_id=7f3a\nsource=shop", "Found 1 of 1 event.")
browser.evaluate("document.querySelector('.row').open = true")
browser.see("Show its path")
look("found")
browser.click("Show its path")
browser.see("Delivered")
browser.evaluate("history.back()")
browser.see("Found 1 of 1 event.")
browser.evaluate("document.querySelector('[name=from]').value = ''")
find('{"detail": {"order": {"id": [{"exists": true}]}}}', "Found 50 of 50 events, up to")
look("paused")
browser.click("Search further")
browser.see("Found 100 of 100 events, up to")

part("a search goes on after a change of the leader")
leader.run("cell", "hand-over", standby.name)
cell.await_active([standby])
until("the gateway knows the new leader", lambda: far.client("events").list_archives(), 60)
browser.click("Search further")
browser.see("Found 120 of 123 events.")
equal(browser.evaluate("[document.querySelectorAll('.row').length, document.querySelectorAll('main img').length]"), [120, 0])
find("order.id=99", "No event matches")

part("a search stops and goes on, also with the largest events")
browser.evaluate(
    "window.stopper = new MutationObserver(() => [...document.querySelectorAll('button')].find(e => e.innerText === 'Stop')?.click());"
    "stopper.observe(document.body, {childList: true, subtree: true})"
)
find('{"detail": {"large": [{"exists": true}]}}', "Found 1 of 121 events, up to")
browser.evaluate("stopper.disconnect()")
browser.click("Search further")
browser.see("Found 2 of 123 events.")
equal(browser.errors, [])

part("refusals")
find("7f3a", "Write a field as FIELD=VALUE")
look("refused")
equal(browser.evaluate("document.querySelector('[name=match]').value"), "7f3a")
browser.sign_out()
actions = ["busbar:SearchArchive", "events:DescribeArchive", "events:StartReplay"]
narrow = near.user("narrow", policy({"Effect": "Allow", "Action": actions, "Resource": f"arn:aws:events:{REGION}:{ACCOUNT}:archive/all"}))
Tenant(door, ACCOUNT, narrow.key).sign_in(browser)
browser.go("search")
browser.type(archive="other")
find("correlation_id=7f3a", "Your policies do not allow this")
browser.type(archive="all")
find("correlation_id=7f3a", "Found 1 of 1 event.")
browser.close()
