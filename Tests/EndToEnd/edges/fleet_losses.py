"""Neither a removal nor a mistyped account in a template loses events. The argument selects the scenario."""

import by_hand  # noqa: F401, I001

import json
import sys

import cluster
import harness
from edge_enrollment import WORK, C, Edge, attempt, busbar, invite, listed, lone_hub
from harness import A, B, check, equal, part, until

MISTYPED = A[:-1] + "4"
NUMBERS = list(range(50))


def roll_out(*options, **sections):
    allow = {"Sid": "in", "Effect": "Allow", "Principal": {"AWS": A}, "Action": "events:PutEvents", "Resource": harness.bus_arn(B, "default")}
    buses = [{"Name": "default", "Policy": {"Version": "2012-10-17", "Statement": [allow]}}]
    file = WORK / "shops.json"
    file.write_text(json.dumps({"name": "shops", "buses": buses, **sections}))
    return attempt("fleet", "apply", file, "--select", "kind=shop", "--yes", "--admin", hub.admin_url, *options)


def rule(name, arn):
    return {"Name": name, "EventPattern": {"source": ["shop"]}, "Targets": [{"Id": "t", "Arn": arn}]}


def put(events, **fields):
    for start in NUMBERS[::10]:
        harness.put(events, *(harness.entry(number, **fields) for number in range(start, start + 10)))


def expect_all(sqs):
    url = sqs.get_queue_url(QueueName="inbox")["QueueUrl"]
    equal(sorted(json.loads(harness.receive(sqs, url)["Body"])["detail"]["number"] for _ in NUMBERS), NUMBERS)


def standing():
    return json.loads(harness.page("/fleet/templates/shops", hub.admin_url)[1])["templates"][0]["edges"][0]


def removal():
    part("the backlog of a closed shop reaches a queue that has left the template")
    equal(roll_out(queues=[{"QueueName": "inbox"}], rules=[rule("in", harness.queue_arn(B, "inbox"))]).returncode, 0)
    shop.kill()
    cluster.route(events, A, "default", "down", harness.bus_arn(B, "default"))
    put(events)
    equal(roll_out("--no-wait").returncode, 0)
    shop.start()
    until("only the messages keep the queue", lambda: standing()["kept"] == ["queue inbox: it has messages"])
    expect_all(shop.service("sqs"))
    until("the queue is deleted", lambda: standing()["kept"] == [])


def typo():
    sqs = hub.client("sqs", A)
    harness.make_queue(sqs, A, "inbox")
    cluster.route(events, A, "default", "in", harness.queue_arn(A, "inbox"))
    events.put_permission(StatementId="edge", Action="events:PutEvents", Principal=B)

    part("an edge that is offline is no mistake")
    Edge("plant").join(invite(hub, "plant", C))
    # It stays in each revision, because the events of a removed target become letters.
    aside = rule("aside", harness.bus_arn(C, "default")) | {"EventPattern": {"source": ["aside"]}}
    done = roll_out(rules=[rule("out", harness.bus_arn(A, "default")), aside])
    equal((done.returncode, done.stderr), (0, ""))
    harness.put(shop.service("events"), harness.entry(0), harness.entry(0, source="aside"))
    harness.receive(sqs, sqs.get_queue_url(QueueName="inbox")["QueueUrl"])

    part("a wrong digit stops the rollout")
    done = roll_out(rules=[rule("out", harness.bus_arn(MISTYPED, "default")), aside])
    check(done.returncode == 1 and f"warning: a target leads to account {MISTYPED}" in done.stderr, done)
    check(f"stopped at shop: a target leads to account {MISTYPED}" in done.stderr, done)
    check("unrouted" in hub.run("edge", "list", "--unhealthy"))
    put(shop.service("events"))

    part("after the rollback, the centre counts the kept letters, and their redrive arrives")
    hub.run("fleet", "rollback", "shops", "--yes")
    until("the letters are kept", lambda: listed(hub, "shop")["keptLetters"] == 50, 90)
    equal(hub.metrics()['busbar_edge_kept_letters{edge="shop"}'], 50)
    check("50 kept letters" in hub.run("fleet", "status", "shops"))
    busbar("dlq", "redrive", harness.queue_arn(B, "kept:bus/default"), "--config", shop.file)
    expect_all(sqs)
    until("only the event for the plant waits", lambda: [listed(hub, "shop").get(k) for k in ("keptLetters", "unrouted", "backlog")] == [0, None, 1])

    part("the same holds for a correction by hand at the centre")
    cluster.route(events, A, "default", "own", harness.bus_arn(MISTYPED, "default"), '{"source":["own"]}')
    put(events, source="own")
    cluster.route(events, A, "default", "own", harness.queue_arn(A, "inbox"), '{"source":["own"]}')
    until("the letters are kept", lambda: " 50 " in hub.run("dlq", "list"), 90)
    hub.run("dlq", "redrive", harness.queue_arn(A, "kept:bus/default"))
    expect_all(sqs)


def releases():
    cluster.route(events, A, "default", "down", harness.bus_arn(B, "default"))
    for name, older in (("edge", shop), ("centre", hub)):
        part(f"a template and a backlog arrive while the {name} runs the earlier release")
        for node in (shop, hub):
            node.stop()
            node.program = sys.argv[2] if node is older else cluster.BUSBAR
        hub.start()
        put(events)
        rules = [rule(name, harness.queue_arn(B, "inbox"))]
        equal(roll_out("--no-wait", queues=[{"QueueName": "inbox"}], rules=rules).returncode, 0)
        shop.start()
        until("the edge is current", lambda: standing()["state"] == "current")
        expect_all(shop.service("sqs"))
        check("connected" in hub.run("edge", "list"))


hub = lone_hub()
events = hub.client("events", A)
shop = Edge("shop")
if sys.argv[1] == "releases":
    shop.program = sys.argv[2]
shop.join(invite(hub, "shop", B, "--label", "kind=shop")).start()
until("the edge has reported", lambda: listed(hub, "shop").get("keptLetters") == 0)
{"removal": removal, "typo": typo, "releases": releases}[sys.argv[1]]()
