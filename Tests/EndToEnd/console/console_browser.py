"""The console in Chromium. With BUSBAR_SCREENSHOTS=DIRECTORY, it also saves each page at three widths in both themes."""

import by_hand  # noqa: F401

# isort: split
import atexit
import json
import os
import pathlib
import re
import shlex
import subprocess

import cluster
import free_ports
import harness
from browser import Browser
from cell_members import ACCOUNT, Cell
from console_scene import TOKEN, Tenant, policy, start_node
from harness import A, B, bus_arn, check, equal, part, queue_arn

MARKUP = "<img/src=x><b>bold</b><script>alert(1)</script>"


def tour(*paths):
    """Visits pages with all rows open, and returns their texts. None may fail, contain injected elements or overflow."""
    texts = []
    for path in paths:
        browser.go(path)
        browser.evaluate("document.querySelectorAll('details').forEach(e => e.open = true)")
        for width in (360, 2560, 1440):
            for theme in ("dark", "light") if "BUSBAR_SCREENSHOTS" in os.environ else ():
                browser.resize(width, theme=theme)
                browser.screenshot(f"{os.environ['BUSBAR_SCREENSHOTS']}/{re.sub('[^a-z]+', '-', path) or 'start'}-{width}-{theme}.png")
            browser.resize(width)
            check(browser.evaluate("document.documentElement.scrollWidth") <= width, path, "overflows at", width)
        equal(browser.evaluate("document.querySelectorAll('main :is(img, b, script)').length"), 0, path)
        texts.append(browser.text())
        check("That did not work" not in texts[-1], path, texts[-1])
        equal(browser.errors, [], path)
    return texts


def expect_refusals():
    """Chromium logs each refused request."""
    browser.settle()
    check(browser.errors and all("status of 40" in error for error in browser.errors), browser.errors)
    browser.errors.clear()


def stored():
    return browser.evaluate("indexedDB.databases().then(all => JSON.stringify([all, localStorage, sessionStorage, document.cookie]))")


absent_broker = f"mqtt://127.0.0.1:{free_ports.reserve()}"
node = start_node(mqtt={"brokers": [{"url": absent_broker, "accounts": [A]}]})
a, b, browser = Tenant(node, A), Tenant(node, B), Browser()

part("I published it, and nothing arrived")
a.rule("shipped", {"source": ["shop"], "detail": {"state": ["shiped"]}}, a.queue("orders"))
a.sign_in(browser)
check(a.key[1] not in stored())
browser.click("Events")
browser.see("Live")
event = a.put("shop", state="shipped")
browser.see("shipped")
browser.type(id=event)
browser.click("Find event")
browser.see('detail.state must be "shiped", but is "shipped"')
browser.click("shipped")
browser.see("The selected event does not match")
equal(browser.evaluate("[...document.querySelectorAll('.editor mark')].map(e => e.textContent).join('')"), '"state": ["shiped"]')
browser.type(pattern='{"source": ["shop"], "detail": {"state": ["shipped"]}}')
browser.see("The selected event matches")
browser.click("Review and save")
browser.see("Would now match")
browser.click("Save rule")
browser.see("The rule is saved")
browser.click("Send the event again")
browser.click("Send event")
a.await_depth("orders", 1)
browser.click("Show its path")
browser.see("Delivered")
browser.click("orders")
browser.see('"shipped"')
browser.see("Viewing leaves them in the queue")

part("large integers stay exact")
large = 2**53 + 1
a.rule("large", {"detail": {"n": [2]}}, a.queue("numbers"))
browser.go("events")
browser.see("Live")
event = a.put("numbers", n=large)
browser.see(str(large))
browser.go(f"events/{event}")
browser.see(f'"n": {large}')
browser.click("large")
browser.see("The selected event does not match")
browser.type(pattern=json.dumps({"detail": {"n": [large]}}))
browser.see("The selected event matches")
browser.click("Review and save")
browser.see("Would now match")
# The response arrives after the page was left.
browser.evaluate("""void (window.fetch = (send => async (url, options) => {
    const response = await send(url, options);
    if (options.headers?.["x-amz-target"] === "AWSEvents.PutRule") {
        window.fetch = send;
        await new Promise(resolve => window.respond = resolve);
    }
    return response;
})(window.fetch.bind(window)))""")
browser.click("Save rule")
browser.wait("!!window.respond")
browser.click("Send the event again")
browser.type(type="typed")
browser.evaluate("document.querySelector('.toast')?.remove(); respond()")
browser.see("The rule is saved")
equal(browser.evaluate("document.querySelector('[name=type]')?.value"), "typed")
browser.click("Send event")
a.await_depth("numbers", 1)

part("an edited copy of a recent event is tested as pasted")
browser.click("Show its path")
browser.see("Path of an event")
copy = {"id": browser.evaluate("location.hash").split("/")[-1], "source": "numbers", "detail": {"n": 3}}
browser.click("large")
browser.see("The selected event matches")
browser.click("Paste an event")
browser.type(event=json.dumps(copy))
browser.click("Use event")
browser.see("The selected event does not match")

part("a replay includes the latest events by default")
a("events:CreateArchive", ArchiveName="latest", EventSourceArn=bus_arn(A, "default"))
before = browser.evaluate("Date.now()")
browser.go("archives")
browser.click("Replay…")
check(browser.evaluate("Date.parse(document.querySelector('[name=to]').value)") >= before)
browser.see("No rule would get an event")
browser.click("Close")
a("events:DeleteArchive", ArchiveName="latest")

part("the overview names a disabled key")
kms = a.client("kms")
key = kms.create_key()["KeyMetadata"]["Arn"]
a("events:CreateEventBus", Name="sealed", KmsKeyIdentifier=key)
kms.disable_key(KeyId=key)
[text] = tour("")
check("Needs attention" in text and f"{key} is disabled" in text and "No target is failing" not in text, text)
kms.enable_key(KeyId=key)

part("redrive a dead letter")
a.rule("invoices", {"source": ["billing"]}, queue_arn(A, "invoices"), dead=a.queue("dead"))
a.put("billing")
a.await_depth("dead", 1)
browser.click("Queues")
browser.click("Create queue")
browser.type(name="invoices")
browser.click("Create queue")
browser.see("No messages")
browser.click("Dead letters")
browser.click("dead")
browser.click("Redrive…")
browser.see("Dry run: 1 letter would be sent")
equal(a.depth("dead"), 1)
browser.click("Redrive 1 letter")
browser.see("1 letter sent")
a.await_depth("invoices", 1)
browser.click("Close")
browser.see("No dead letters")

part("create a bus, a policy, a rule and a target")
browser.go("buses")
browser.click("Create bus")
browser.type(name="marked", description=f"it's $HOME {MARKUP}")
browser.click("Show aws command")
equal(shlex.split(browser.wait("document.querySelector('dialog pre')?.textContent"))[-1], f"it's $HOME {MARKUP}")
browser.click("Create bus")
browser.click("Add policy")
grant = {"Sid": "b", "Effect": "Allow", "Principal": {"AWS": B}, "Action": "events:PutEvents", "Resource": bus_arn(A, "marked")}
browser.type(policy=policy(grant | {"Condition": {"StringEquals": {"events:source": MARKUP}}}))
browser.click("Save policy")
browser.see("Edit policy")
browser.click("Create rule")
browser.type(Name="marked", Description=MARKUP, pattern=json.dumps({"source": [MARKUP]}))
browser.click("Review and save")
browser.click("Save rule")
browser.click("Add target")
browser.choose(arn="Enter an ARN…", letters="dead", kind="Expression")
browser.type(arn=queue_arn(A, MARKUP))
browser.type(expression='{% {"loud": $uppercase($events.Data.source)} %}')
browser.see('"loud": "SHOP"')
browser.choose(kind="Transformer")
browser.type(template='{"origin": <source>}')
browser.see('"origin": "shop"')
browser.click("Save target")
browser.see("Edit target")

part("markup stays text")
a("events:CreateArchive", ArchiveName="all", EventSourceArn=bus_arn(A, "marked"))
a("sources:CreateSource", Name="hook", Kind="bearer")
a("sources:CreateSource", Name="sensors", Kind="mqtt", Url=absent_broker, Settings={"Topics": [MARKUP], "DeadLetterQueue": "dead"})
a.schedule("yearly", "cron(0 0 1 1 ? *)", queue_arn(A, MARKUP))
browser.go("events?bus=marked")
browser.see("Live")
marked = a.put(MARKUP, MARKUP, "marked", **{MARKUP: MARKUP})
browser.see(MARKUP)
a.await_depth("dead", 1)
pages = ["", "events?bus=marked", f"events/{marked}", "buses", "buses/marked", "buses/marked/rules/marked", "queues/dead"]
for text in tour(*pages, "dead-letters/dead", "schedules"):
    check(MARKUP.partition("/")[2] in text, text)
browser.go("sources/sensors")
browser.see("Connecting")
browser.see(MARKUP)
tour("sources/sensors", "queues", "dead-letters", "sources", "sources/hook", "buses/marked/new-rule", MARKUP, "archives")
browser.click("Sample")
browser.see(MARKUP)

part("start a replay, edit a bus, and read the policy of a link")
browser.click("Close")
browser.click("Replay…")
browser.type(name="again")
browser.see("0 of 1 rule chosen")
equal(browser.texts("tbody td:last-child"), ["1"])
browser.click("Start replay")
browser.see("Choose the rules that get the events.")
browser.click("Choose all or none")
browser.look("replay")
browser.click("Start replay")
browser.see("100 %")
equal(a("events:DescribeReplay", ReplayName="again")["Destination"]["FilterArns"], [f"arn:aws:events:us-east-1:{A}:rule/marked/marked"])
a.await_depth("dead", 2)
browser.go("")
browser.click(f"Policy from {B} to marked")
browser.see(MARKUP)
browser.go("buses/marked")
browser.click("Edit")
browser.type(Description="Edited")
browser.click("Save bus")
browser.see("Edited")

part("a destructive action asks first")
browser.click("Remove policy")
browser.click("Remove policy")
browser.see("No policy")
browser.go("queues/orders")
browser.click("Purge queue")
browser.see("for good")
equal(a.depth("orders"), 1)
browser.click("Purge queue")
browser.see("No messages")

part("another tenant, with temporary credentials, sees none of this")
browser.sign_out()
iam, trust = b.client("iam"), policy({"Effect": "Allow", "Principal": {"AWS": B}, "Action": "sts:AssumeRole"})
role = iam.create_role(RoleName="staff", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
iam.put_role_policy(RoleName="staff", PolicyName="p", PolicyDocument=policy({"Effect": "Allow", "Action": "*", "Resource": "*"}))
session = b.client("sts").assume_role(RoleArn=role, RoleSessionName="bo")["Credentials"]
Tenant(node, B, [session[name] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")]).sign_in(browser)
for text in tour("", "events", f"events/{marked}", "buses", "queues", "pollers", "dead-letters", "schedules", "archives", "sources"):
    check(not any(word in text for word in (A, "marked", "invoices", "bold")), text)

part("a read-only user changes nothing")
browser.sign_out()
a.reader().sign_in(browser)
for path, *labels in (
    ("queues/invoices", "Delete queue", "Delete queue"),
    ("dead-letters/dead", "Redrive…", "Redrive 2 letters"),
    ("buses/default/rules/shipped", "Remove target", "Remove target"),
):
    browser.go(path)
    for label in labels:
        browser.click(label)
    browser.see("Your policies do not allow this")
equal((a.depth("invoices"), a.depth("dead"), len(a("events:ListTargetsByRule", Rule="shipped")["Targets"])), (1, 2, 1))
browser.go("events")
browser.see("Your policies do not allow this")
check("Waiting for events" not in browser.text())
browser.go("buses")
expect_refusals()

part("a session expires, and an insecure address offers none")
browser.evaluate("{ const now = Date.now; Date.now = () => now() + 3_600_000 }")
browser.see("Your session has ended")
check("dateKeys" not in stored())
equal(browser.errors, [])
browser.open(f"http://insecure.test:{node.ports['api']}/console/")
browser.see("This address is not secure")
browser.errors = [error for error in browser.errors if "Cross-Origin-Opener-Policy" not in error]

part("an operator")
browser.sign_in(node.admin_url, token=TOKEN)
check(TOKEN not in stored())
check(A in tour("tenants", "", "edges", "certificates", "doctor")[0])
node.stop()

part("the link of a development node")
words = [cluster.BUSBAR, "dev", "--data", f"{harness.WORK}/dev", "--port", "0", "--log", "error"]
development = subprocess.Popen(words, stdout=subprocess.PIPE, text=True)
atexit.register(development.kill)
browser.open(next(line.split()[-1] for line in development.stdout if "/console/" in line))
browser.see(f"Account {A}")
browser.see("Create a rule")
browser.sign_out()
browser.click("I am an operator")
browser.click("Sign in")
browser.see("A single node")
tour("", "edges", "tenants", "certificates", "doctor")
development.terminate()

part("a standby and a gateway serve the console, and an event is followed to another cell")
cell = Cell()
east = cluster.Node("east", "east-1", ["100000000001"], gossip={}, extra={"console": {}, "gateway": {"enabled": True}})
edge = cluster.Node("shop", "shop-1", ["100000000002"], peers=False, uplink={"seeds": [one.peer_address for one in cell.members]})
cluster.issue([*cell.members, edge])
cluster._certificates("make-cluster-certs", "east/east-1=100000000001+gateway")
cell.gossip_with(east.start())
for member in cell.members:
    member.extra["console"] = {}
    member.extra["gossip"]["seeds"] = [east.peer_address]
leader = cell.start().await_active()
edge.start()
harness.until("all are connected", lambda: east.states().get(leader.name) == "alive" and leader.get("/cluster")["uplinks"], 60)
standby = cell.others(leader)[0]
near, far = Tenant(standby, ACCOUNT), Tenant(east, "100000000001")
equal(near("GetMap")["rules"], [])
grant = {"Sid": "near", "Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Resource": bus_arn(far.account, "default")}
far("events:PutPermission", Policy=policy(grant | {"Action": "events:PutEvents"}))
far.rule("distant", {"source": ["shop"]}, far.queue("distant"))
near.rule("forward", {"source": ["shop"]}, grant["Resource"])
event = near.put("shop")
far.await_depth("distant", 1)
near.sign_in(browser)
check("distant" not in "".join(tour("", "queues", "schedules", f"events/{event}")))
far("events:PutPermission", Policy=policy(grant | {"Action": "events:DescribeRule"}))
Tenant(east, ACCOUNT).sign_in(browser)
tour("")
browser.see("forward")
tour(f"events/{event}")
browser.see("rule distant: matched")
browser.sign_in(standby.admin_url, token=pathlib.Path(os.environ["BUSBAR_ADMIN_TOKEN_FILE"]).read_text())
texts = tour("", "edges", "tenants", "certificates", "doctor")
check("Standby" in texts[0] and "Unknown" not in texts[0] and "east-1" in texts[0] and "shop-1" in texts[1], texts)
harness.until("the edge has reported", lambda: leader.get("/edges")["edges"][0].get("version"), 60)
edge.stop()
harness.until("the edge is gone", lambda: not leader.get("/cluster")["uplinks"], 60)
harness.until("the console names it", lambda: "Absent" in tour("", "edges")[1], 5)
browser.close()
cell.kill()
