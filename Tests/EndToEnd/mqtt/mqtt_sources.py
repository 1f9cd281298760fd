"""What tenants and operators see of an MQTT source at Mosquitto: its events, its dead letters and its problems."""

import by_hand  # noqa: F401

# isort: split
import json
from pathlib import Path

import cluster
import harness
from harness import A, check, equal, part, until
from mosquitto import Broker
from operator_commands import diagnose
from source_scene import Tenant

ARN = f"arn:aws:events:us-east-1:{A}:mqtt-source/freezers"

broker = Broker(Path(harness.WORK, "broker")).start()
node = cluster.Node("west", "west-1", [A], extra={"mqtt": {"brokers": [{"url": broker.url, "accounts": [A]}]}}).start()
tenant = Tenant(f"http://127.0.0.1:{node.ports['api']}")
inbox = tenant.inbox("inbox", {"detail": {"levels": {"2": ["17"]}, "payload": {"celsius": [{"numeric": [">", -10]}]}}})
unusable = harness.make_queue(tenant.sqs, A, "unusable")


def shown():
    return json.loads(tenant.source("show", "freezers", "--json"))


part("the pattern of the guide matches, behind an oversized message")
tenant.source("create", "freezers", "--kind", "mqtt", "--url", broker.url, fails="Topics must list")
tenant.create("freezers", "--kind", "mqtt", "--url", broker.url, "--topic", "shop/+/freezer/#", "--dead-letter-queue", "unusable")
until("the source has subscribed", lambda: shown()["State"] == "subscribed", 60)
broker.publish("shop/17/freezer/camera", b"\xff" * 2_400_000)
broker.publish("shop/17/freezer/1", '{"celsius": -18}')
broker.publish("shop/17/freezer/2", '{"celsius": -4.5}')
event = tenant.receive(inbox)
equal([event["resources"], event["detail"]["topic"]], [[ARN], "shop/17/freezer/2"])
until("all three are counted", lambda: [shown()[name] for name in ("Accepted", "DeadLettered")] == [2, 1], 60)
for command in (["explain", event["id"]], ["map"]):
    until(f"{command[0]} names the source", lambda command=command: "mqtt-source/freezers" in node.run(*command), 60)
check("MESSAGE_TOO_LARGE" in node.run("dlq", "list"))
equal(tenant.receive(unusable)["size"], 2_400_000)
check("shop/17/freezer/camera" in tenant.source("show", "freezers"))

part("the broker keeps a message for a paused source")
goodbye = f"Client {shown()['ClientId']} "
tenant.source("pause", "freezers")
until("the source has disconnected", lambda: goodbye in broker.log(), 60)
broker.publish("shop/17/freezer/4", '{"celsius": 4}')
tenant.source("resume", "freezers")
equal(tenant.receive(inbox)["detail"]["topic"], "shop/17/freezer/4")

part("a lost session and a lowered QoS")
broker.kill()
broker.listener_settings.append("max_qos 0")
broker.start()
until("the source is back", lambda: any("lost the session" in text for text in shown()["Problems"]), 60)
until("it has subscribed again", lambda: shown()["State"] == "subscribed", 60)
check("only QoS 0" in tenant.source("show", "freezers"), shown())
check("freezers: The broker" in tenant.source("list"))
diagnose(node, f"warning mqtt {ARN}")
series = ['busbar_mqtt_problems{kind="source"}', "busbar_mqtt_sessions_lost_total", 'busbar_mqtt_messages_total{outcome="dead_lettered"}']
equal([node.metrics()[name] for name in series], [1, 1, 1])

part("JSON with a trailing NUL")
tenant.source("update", "freezers", "--trim-nul")
broker.publish("shop/17/freezer/3", b'{"celsius": 2}\0')
equal(tenant.receive(inbox)["detail"]["payload"], {"celsius": 2})
tenant.source("update", "freezers", "--reset", "trim-nul")

part("an update unsubscribes")
tenant.source("update", "freezers", "--reset", "topic", fails="Topics has no default")
tenant.source("update", "freezers", "--topic", "shop/+/door", "--reset", "dead-letter-queue")
until("Mosquitto has the new filter", lambda: broker.subscriptions("shop/+/door"), 60)
until("and has removed the former", lambda: f"{shown()['ClientId']} shop/+/freezer/#" in broker.log(), 60)
equal(shown()["Settings"], {"Topics": ["shop/+/door"]})
tenant.source("delete", "freezers")
tenant.source("show", "freezers", fails="does not exist")
