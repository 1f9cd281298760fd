"""A tenant of a group's further cell reaches a closed shop as well as one of the first cell. The argument selects the scenario."""

import json
import re
import sys
import time

import clock
import cluster
import harness
import installed_group
import namespaces
from harness import A, B, check, equal, part
from installed_group import client, eventually

SHOP = "777788889999"
NUMBERS = list(range(50))


def listed():
    return json.loads(host.run("busbar edge list --json"))["edges"][0]


def standing():
    return json.loads(host.run("busbar fleet status shops --json"))["templates"][0]["edges"][0]


def roll_out(*options, has_route):
    allow = {"Sid": "in", "Effect": "Allow", "Principal": {"AWS": B}, "Action": "events:PutEvents", "Resource": harness.bus_arn(SHOP, "default")}
    template = {"name": "shops", "buses": [{"Name": "default", "Policy": {"Version": "2012-10-17", "Statement": [allow]}}]}
    if has_route:
        template["queues"] = [{"QueueName": "inbox"}]
        template["rules"] = [{"Name": "in", "EventPattern": {"source": ["shop"]}, "Targets": [{"Id": "t", "Arn": harness.queue_arn(SHOP, "inbox")}]}]
    (host.home / "shops.json").write_text(json.dumps(template))
    host.run(" ".join(["busbar fleet apply shops.json --select kind=shop --yes", *options]))


def open_shop():
    invitation = host.run(f"busbar edge invite --account {SHOP} --name shop --label kind=shop").strip()
    printed = shop.run(f"busbar join {invitation} --start")
    eventually("the edge has reported", lambda: listed().get("keptLetters") != 0)
    return dict(zip(("accessKeyId", "secretAccessKey"), re.findall(r"AWS_\w+=(\S+)", printed), strict=True))


def backlog():
    host.run(f"busbar tenant add {A} --config /etc/busbar/hub.yaml")
    tenant = installed_group.tenants(host.run(f"busbar tenant add {B} --json"))[B]
    equal(tenant["cell"], "hub-b")
    key = open_shop()
    roll_out(has_route=True)

    part("the edge's list shows the events that wait in hub-b")
    shop.kill()
    events = client("events", tenant, host)
    cluster.route(events, B, "default", "down", harness.bus_arn(SHOP, "default"))
    for start in NUMBERS[::10]:
        harness.put(events, *(harness.entry(number) for number in range(start, start + 10)))
    eventually("50 events wait", lambda: listed()["waiting"] != 50)

    part("a template removes their route, and two days pass")
    roll_out("--no-wait", has_route=False)
    host.kill()
    clock.set_to(time.time() + 2 * 86_400)
    host.run("systemctl start busbar@hub busbar@hub-b")
    eventually("50 events still wait", lambda: host.attempt("busbar edge list")[0] or listed()["waiting"] != 50)

    part("the edge keeps the route while hub-b is down")
    host.kill("hub-b")
    shop.run("systemctl start busbar@shop")
    eventually("the edge has the template", lambda: standing()["state"] != "current")
    check(any("inbox" in line for line in standing()["kept"]), standing())

    part("all events arrive, and the route ends afterwards")
    host.run("systemctl start busbar@hub-b")
    eventually("only the messages keep the queue", lambda: standing()["kept"] != ["queue inbox: it has messages"] and standing())
    with shop.place:
        sqs = client("sqs", key, host, "http://127.0.0.1:8080")
        url = sqs.get_queue_url(QueueName="inbox")["QueueUrl"]
        equal(sorted(json.loads(harness.receive(sqs, url)["Body"])["detail"]["number"] for _ in NUMBERS), NUMBERS)
    eventually("the queue is deleted", lambda: standing()["kept"])


def labels():
    host.run("install -d -o busbar /var/lib/backups && busbar backup /var/lib/backups/early")
    open_shop()
    host.run("busbar edge set shop till=secret-4711")
    roll_out(has_route=True)
    stored = shop.root / "lib/busbar/shop"
    eventually("the edge has its labels", lambda: not any(b"group/labels/shop" in file.read_bytes() for file in stored.glob("rocksdb/*") if file.is_file()))
    check(not any(b"secret-4711" in file.read_bytes() for file in stored.rglob("*") if file.is_file()), "a variable is stored as plaintext")

    part("the cell is recovered from a backup that is older than the edge")
    host.kill()
    host.run(f"busbar recover /var/lib/backups/early --kit hub.kit --address {host.place.host} --set-aside --start --yes", 240)
    eventually(
        "the edge has its labels back",
        lambda: [entry["labels"] for entry in json.loads(host.run("busbar cell registry --json"))["entries"] if entry["name"] == "shop"] != [{"kind": "shop"}],
        180,
    )
    roll_out(has_route=False)
    eventually("the next rollout has reached it", lambda: standing()["state"] != "current" and standing())


clock.prepare()
(host,) = installed_group.install(1, {"backlog": 2, "labels": 1}[sys.argv[1]])
shop = installed_group.Host(namespaces.Place(2))
{"backlog": backlog, "labels": labels}[sys.argv[1]]()
