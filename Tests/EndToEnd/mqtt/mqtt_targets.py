"""The recipes of mqtt-targets.md, with Mosquitto. With the arguments terraform and a provider mirror, Terraform attaches the target."""

import by_hand  # noqa: F401

# isort: split
import json
import os
import sys

import cluster
import harness
import operator_commands
import session_tools as tools
from harness import A, check, equal, part, until
from mosquitto import Broker
from session_tools import WORK
from source_scene import start_node

PAGE, PASSWORD = "mqtt.md", "the-password"
ARN = f"arn:aws:events:{harness.REGION}:{A}:mqtt-destination/commands"

broker = Broker(WORK / "broker", tls=True, users={"busbar": PASSWORD}, acl="user busbar\ntopic readwrite shop/#").start()
node, tenant = start_node(mqtt={"brokers": [{"url": broker.url, "accounts": [A], "authorities": str(broker.authorities)}]})
events, commands = tenant.events, broker.subscribe("shop/+/command")
(WORK / "password").write_text(PASSWORD + "\n")
(WORK / "bin").mkdir()
(WORK / "bin/busbar").symlink_to(cluster.BUSBAR)
variables = tools.environment(tenant.url, AWS_ACCESS_KEY_ID=tenant.key[0], AWS_SECRET_ACCESS_KEY=tenant.key[1])
variables["PATH"] = f"{WORK / 'bin'}{os.pathsep}{variables['PATH']}"
access = ["--url", broker.url, "--username", "busbar", "--password-file", WORK / "password"]


def command(*arguments, **options):
    return operator_commands.busbar(None, *arguments, env=variables, **options)


def send(**detail):
    harness.put(events, {"Source": "control", "DetailType": "command", "Detail": json.dumps(detail)})


def with_terraform(program, mirror):
    command("destination", "create", "commands", *access, "--topic", "shop/{$.detail.shop}/command")
    (WORK / "cli.tfrc").write_text(f'provider_installation {{\n  filesystem_mirror {{\n    path = "{mirror}"\n  }}\n}}\n')
    (WORK / "main.tf").write_text(tools.recipe(PAGE, "hcl", folder="reference"))
    settings = variables | {"TF_CLI_CONFIG_FILE": str(WORK / "cli.tfrc"), "CHECKPOINT_DISABLE": "1", "TF_INPUT": "0"}
    for words in (["init"], ["apply", "-auto-approve"], ["plan", "-detailed-exitcode"]):
        tools.run([program, *words, "-no-color"], settings)
    send(shop=17, defrost=True)
    equal(commands.wait_for(1), [("shop/17/command", b'{"shop":17,"defrost":true}')])
    tools.run([program, "destroy", "-auto-approve", "-no-color"], settings)
    equal(events.list_rule_names_by_target(TargetArn=ARN)["RuleNames"], [])


def with_the_aws_command():
    part("the guide's commands")
    tools.run(["bash", "-ec", tools.recipe(PAGE, "sh").replace("mqtts://broker.local:8883", broker.url)], variables)
    equal(commands.wait_for(1), [("shop/17/command", b'{"shop":17,"defrost":true}')])
    shown = command("destination", "show", "commands")
    check(ARN in shown and PASSWORD not in shown and "shop/{$.detail.shop}/command" in command("destination", "list"), shown)
    command("destination", "update", "commands", "--topic", "shop/+/command", status=1, says="wildcard")

    part("dead letters")
    dead = harness.make_queue(tenant.sqs, A, "dead")
    [target] = events.list_targets_by_rule(Rule="commands")["Targets"]
    events.put_targets(Rule="commands", Targets=[target | {"DeadLetterConfig": {"Arn": harness.queue_arn(A, "dead")}}])
    for topic, shop, code in [("shop/{$.detail.shop}", "1/command", "INVALID_PARAMETER"), ("office/{$.detail.shop}", 1, "ERROR_FROM_TARGET")]:
        command("destination", "update", "commands", "--topic", topic)
        send(shop=shop)
        equal(harness.receive(tenant.sqs, dead, wait=20)["MessageAttributes"]["ERROR_CODE"]["StringValue"], code)

    part("a source on the same topics, whose events go to the destination")
    inbox = tenant.inbox("inbox", {"source": ["control"], "detail": {"topic": [{"exists": True}]}})
    command("destination", "update", "commands", "--topic", "shop/{$.detail.payload.shop}/command")
    command("source", "create", "all", "--kind", "mqtt", *access, "--topic", "shop/#", "--source", "control")
    until("the source has subscribed", lambda: broker.subscriptions("shop/#"), 60)
    for number, version in enumerate(["5", "3.1.1"], 1):
        command("destination", "update", "commands", "--protocol", version)
        broker.publish("shop/reading", json.dumps({"shop": number}))
        until("the echo is ignored", lambda n=number: json.loads(command("source", "show", "all", "--json"))["Echoes"] == n, 60)
        equal(json.loads(harness.receive(tenant.sqs, inbox, wait=20)["Body"])["detail"]["payload"], {"shop": number})
    equal([topic for topic, _ in commands.wait_for(3)], [f"shop/{shop}/command" for shop in (17, 1, 2)])

    part("the guide's relay")
    command("source", "delete", "all")
    relay = broker.subscribe("shop/home/#")
    recipe = tools.recipe(PAGE, "bash", folder="reference").replace("mqtts://broker.local:8883", broker.url).replace("'home/", "'shop/home/")
    tools.run(["bash", "-ec", recipe], variables)
    equal(relay.wait_for(1), [("shop/home/attic/lamp/set", b"on")])
    check("text" in command("destination", "show", "relays"))
    command("destination", "update", "relays", "--dialect", "kafka", status=1, says="rabbitmq")
    command("destination", "delete", "relays")

    part("a broker that is down")
    broker.kill()
    until("the doctor names the destination", lambda: ARN in operator_commands.run(node, "doctor").stdout, 60)
    equal(node.metrics()['busbar_mqtt_problems{kind="destination"}'], 1)
    check("Problem" in command("destination", "show", "commands"))

    command("destination", "delete", "commands")
    command("destination", "show", "commands", status=1, says="does not exist")


if sys.argv[1:]:
    with_terraform(*sys.argv[1:])
else:
    with_the_aws_command()
