"""An enrolled edge has a wrong clock, is away for days, and is replaced. No event is lost."""

import json
import shutil
import time

import clock
import cluster
import harness
from edge_enrollment import Edge, attempt, await_state, busbar, invite, listed, lone_hub
from harness import A, B, check, equal, part, until

clock.prepare()
DAY = 86_400
BEGAN = time.time() - time.monotonic()


def set_clock(ahead):
    """Sets the clock of this script, and of the machines that boot from now on."""
    clock.set_to(BEGAN + time.monotonic() + ahead)


def numbers(sqs, count):
    url = sqs.get_queue_url(QueueName="inbox")["QueueUrl"]
    return sorted(json.loads(harness.receive(sqs, url, 20)["Body"])["detail"]["number"] for _ in range(count))


def ask(*arguments):
    done = attempt(*arguments, "--config", shop.file)
    return done.stdout + done.stderr


def blames_the_clock(event):
    until("the log names the clock", lambda: any(line["message"] == "the clock may prevent the uplink" for line in shop.log()))
    findings = json.loads(ask("doctor", "--json"))["findings"]
    check(any(finding["check"] == "clock" and "clock shows" in finding["problem"] for finding in findings), findings)
    story = ask("explain", event)
    check("clock shows" in story, story)


hub = lone_hub()
shop = Edge("shop").join(invite(hub, "shop", B))

part("with a wrong clock, an edge serves its site, stays disconnected, and says why")
for number, ahead in enumerate((60 - round(time.time()), -5 * DAY, -7_200, 4_000 * DAY)):
    set_clock(ahead)
    shop.start()
    if number == 0:
        cluster.route(shop.service("events"), B, "default", "out", harness.bus_arn(A, "default"))
        local = harness.make_queue(shop.service("sqs"), B, "local")
    (event,) = harness.put(shop.service("events"), harness.entry(number))
    shop.service("sqs").send_message(QueueUrl=local, MessageBody="m")
    blames_the_clock(event)
    check(listed(hub, "shop")["state"] != "connected")
    shop.kill()

part("it connects by itself when its clock is set, and has lost nothing")
set_clock(0)
sqs, events = hub.client("sqs", A), hub.client("events", A)
harness.make_queue(sqs, A, "inbox")
cluster.route(events, A, "default", "in", harness.queue_arn(A, "inbox"), json.dumps({"account": [B]}))
events.put_permission(StatementId="edge", Action="events:PutEvents", Principal=B)
own = clock.Own()
own.set_ahead(-5 * DAY)
own.launch(shop)
until("the log names the clock", lambda: any(line["message"] == "the clock may prevent the uplink" for line in shop.log()))
own.set_ahead(0)
await_state(hub, "shop", "connected")
equal(numbers(sqs, 4), [0, 1, 2, 3])
equal(len(harness.drain(shop.service("sqs"), local, wait=0)), 4)
check("clock shows" not in ask("doctor"))
until("it has reported", lambda: listed(hub, "shop").get("version"))
shop.kill()

part("events wait 13 days for it, also across a restart of the centre, and then for its replacement to be set up")
cluster.route(events, A, "default", "out", harness.bus_arn(B, "default"), json.dumps({"account": [A]}))
harness.put(events, *(harness.entry(number) for number in range(10)))
hub.stop()
set_clock(13 * DAY)
hub.start()
until("the edges are loaded", lambda: listed(hub, "shop"))
busbar("edge", "revoke", "shop", "--admin", hub.admin_url)
shutil.rmtree(shop.directory)
shop = Edge("shop").join(invite(hub, "shop", B)).start()
until("the events have tried", lambda: any(line.get("bus") == harness.bus_arn(B, "default") for line in shop.log()), 60)
shop.service("events").put_permission(StatementId="hub", Action="events:PutEvents", Principal=A)
cluster.route(shop.service("events"), B, "default", "in", harness.queue_arn(B, "inbox"))
harness.make_queue(shop.service("sqs"), B, "inbox")
until("the backlog is gone", lambda: listed(hub, "shop")["waiting"] == 0, 90)
equal(numbers(shop.service("sqs"), 10), list(range(10)))
