"""Opens a store of format 4: a paused MQTT source, a fleet's template, and an ordered rule whose events wait for a paused destination."""

import store_script

# isort: split
import json
import os
import pathlib
import subprocess
import time

import clock
import cluster
import free_ports
import harness
import kept_store
import operator_commands
from harness import REGION, A, equal
from mosquitto import Broker

NAME = "mqtt-4"
ROOT, WORK, CERTS = pathlib.Path(__file__).resolve().parents[3], pathlib.Path(harness.WORK), pathlib.Path(cluster.CERTS)
NUMBERS = list(range(5))
TEMPLATE = {"name": "shops", "queues": [{"QueueName": "commands"}]}


def new_node(broker):
    node = store_script.make_node(mqtt={"brokers": [{"url": broker.url, "accounts": [A]}]})
    subprocess.run([ROOT / "certs/make-edge-authority", "ca.pem", "ca.key", cluster.DOMAIN, ".", harness.B], cwd=CERTS, check=True)
    node.extra["enrollment"] = {"port": free_ports.reserve(), "certificate": str(CERTS / "edge-ca.pem"), "key": str(CERTS / "edge-ca.key")}
    return node


def as_tenant(node, *arguments):
    (key,) = node.configuration["accounts"][0]["keys"]
    variables = os.environ | {"AWS_ACCESS_KEY_ID": key["id"], "AWS_SECRET_ACCESS_KEY": key["secret"], "AWS_REGION": REGION}
    return operator_commands.busbar(None, *arguments, "--endpoint", f"http://127.0.0.1:{node.ports['api']}", env=variables)


def contents(node):
    found = {kind: json.loads(as_tenant(node, kind, "show", "shop", "--json")) for kind in ("source", "destination")}
    # These describe the connection, and are not stored.
    del found["destination"]["Connected"], found["destination"]["Problems"]
    harness.buses(node.client("events", A), A, found)
    found["template"] = json.loads(operator_commands.busbar(node, "fleet", "show", "shops"))
    return found


def make():
    broker = Broker(WORK / "broker").start()
    node = new_node(broker).start()
    as_tenant(node, "source", "create", "shop", "--kind", "mqtt", "--url", broker.url, "--topic", "readings/#")
    as_tenant(node, "destination", "create", "shop", "--url", broker.url, "--topic", "commands")
    for kind in ("source", "destination"):
        as_tenant(node, kind, "pause", "shop")
    events = node.client("events", A)
    events.put_rule(Name="commands", EventPattern='{"source":["shop"]}', Tags=[{"Key": "busbar:order-by", "Value": "source"}])
    target = {"Id": "t", "Arn": f"arn:aws:events:{REGION}:{A}:mqtt-destination/shop", "RoleArn": f"arn:aws:iam::{A}:role/publish"}
    equal(events.put_targets(Rule="commands", Targets=[target])["FailedEntryCount"], 0)
    harness.put(events, *map(harness.entry, NUMBERS))
    (WORK / "shops.json").write_text(json.dumps(TEMPLATE))
    operator_commands.busbar(node, "fleet", "apply", WORK / "shops.json", "--select", "region=north", "--yes")
    noted = {"time": int(time.time()), "contents": contents(node)}
    node.stop()
    equal(pathlib.Path(node.directory, "data/format").read_text(), "busbar embedded store, format 4\n")
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 600)
    broker = Broker(WORK / "broker").start()
    node = new_node(broker)
    kept_store.unpack(NAME, node.directory)
    node.start()
    harness.until("the fleet's plan is loaded", lambda: operator_commands.run(node, "fleet", "status").returncode == 0, 60)
    equal(contents(node), noted["contents"])

    commands = broker.subscribe("commands")
    as_tenant(node, "destination", "update", "shop", "--url", broker.url)
    as_tenant(node, "destination", "resume", "shop")
    equal([json.loads(payload)["detail"]["number"] for _, payload in commands.wait_for(len(NUMBERS))], NUMBERS)
    node.stop()


store_script.run(make, compare)
