"""Opens a node of `busbar init` in format 5, with what operators and subscribers have set.

With BUSBAR_RECOVER=1, it recovers the node from its sealed backup instead. That binds the ports in the escrow, so it needs a network of its own.
"""

import store_script

# isort: split
import json
import os
import pathlib
import re
import time

import buckets
import clock
import harness
import kept_store
import operator_commands
from console_scene import policy
from guardrail_scene import NO_QUEUES, ORGANIZATION
from harness import A, B, bus_arn, check, equal, part, queue_arn, rule_arn, until
from init_site import Site, busbar
from stack_commands import Stacks

NAME = "controls-5"
SUSPENDED, BOUND = "222233334444", "777788889999"
ELSEWHERE = "127.0.0.2"
REASON = "Invoice 4711 is overdue"
WORK = pathlib.Path(harness.WORK)
HIDING = {"Effect": "Deny", "Action": "busbar:TailEvents", "Condition": {"StringLike": {"busbar:Member": "detail.card"}}}
TEMPLATE = {"Resources": {"Inbox": {"Type": "AWS::SQS::Queue", "Properties": {"VisibilityTimeout": 45}}}}


def written(name, text):
    (WORK / name).write_text(text)
    return WORK / name


def hub_with_bucket():
    """The store names an endpoint without a port. The bucket is the node's proxy, whose port is only in the file."""
    hub, bucket = Site("hub"), buckets.Fake(page_size=100)
    hub.ports["proxy"] = bucket.port
    return hub, bucket


def add_gateway(hub):
    """A further cell leaves its grant, the recovery credential of its kit, and its address."""
    east = Site("east")
    token = hub("cell", "invite", "--new-cell", "east", "--gateway").strip()
    busbar("join", token, "--address", f"127.0.0.1:{east.ports['peer']}", *east.places, *east.listeners)
    east.start()
    east("kit", "write", WORK / "east.kit")
    until("the credential is registered", lambda: re.search(r"^east/.* 1\b", hub("cell", "registry"), re.MULTILINE), 60)
    return east


def subscribe(team, owner):
    rules = {"Effect": "Allow", "Principal": {"AWS": A}, "Action": ["events:PutRule", "events:PutTargets"], "Resource": rule_arn(B, "*", "central")}
    owner("events:CreateEventBus", Name="central")
    owner("events:PutPermission", EventBusName="central", Policy=policy({"Sid": "rules", **rules}))
    iam = team.client("iam")
    trust = policy({"Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "sts:AssumeRole"})
    role = iam.create_role(RoleName="receive", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="receive", PolicyName="p", PolicyDocument=policy({"Effect": "Allow", "Action": "events:*", "Resource": "*"}))
    for name in ("active", "void"):
        team.rule(name, {"source": [name]}, bus_arn(A, "default"), bus=bus_arn(B, "central"), RoleArn=role)
    owner("events:PutRule", Name="void", EventBusName="central", EventPattern='{"source": ["payroll"]}')
    team.rule("all", {"account": [B]}, team.queue("orders"))


def call_a_public_host(team):
    secret = {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "v"}}
    connection = team("events:CreateConnection", Name="c", AuthorizationType="API_KEY", AuthParameters=secret)["ConnectionArn"]
    destination = team(
        "events:CreateApiDestination", Name="d", ConnectionArn=connection, InvocationEndpoint="https://hooks.invalid/", HttpMethod="POST",
    )
    team.rule("out", {"source": ["out"]}, destination["ApiDestinationArn"], RoleArn=f"arn:aws:iam::{A}:role/receive")


def delete_a_hiding_bus(owner):
    """Returns the key of a user from whom the bus has hidden a field."""
    owner("events:CreateEventBus", Name="cards")
    owner("events:PutPermission", EventBusName="cards", Policy=policy({"Sid": "hide", "Principal": "*", "Resource": bus_arn(B, "cards"), **HIDING}))
    owner("events:DeleteEventBus", Name="cards")
    owner("events:CreateEventBus", Name="cards")
    owner.rule("lost", {"source": ["shop"]}, queue_arn(B, "missing"), bus="cards")
    return owner.user("reader", policy({"Effect": "Allow", "Action": "*", "Resource": "*"})).key


def credentials(bucket):
    return ["--access-key-id", buckets.KEY_ID, "--secret-file", bucket.folder / "bucket.secret"]


def figures(report):
    return {one["account"]: [one[name] for name in ("events", "deliveries", "messages", "bytes")] for one in report["accounts"]}


def make():
    hub, bucket = hub_with_bucket()
    first_kit, kit = WORK / "first.kit", hub.path / "hub.kit"
    own_ports = ["--peer-port", hub.ports["peer"], "--enrollment-port", hub.ports["enrollment"]]
    busbar("init", "--address", "127.0.0.1", "--kit", first_kit, *hub.places, *hub.listeners, *own_ports)
    with hub.config.open("a") as file:
        file.write(f'proxy: {{url: "{bucket.endpoint}"}}\nstore: {{journalSegmentMegabytes: 4, minimumFreeMegabytes: 16}}\n')
    hub.start()
    added = hub("tenant", "add", A, B, SUSPENDED, "--json") + hub("tenant", "add", BOUND, "--organization", ORGANIZATION, "--json")
    keys = {one["account"]: [one["accessKeyId"], one["secretAccessKey"]] for one in map(json.loads, added.splitlines())}
    team, owner, suspended = (hub.tenant(account, keys[account]) for account in (A, B, SUSPENDED))
    east = add_gateway(hub)

    subscribe(team, owner)
    event = owner.put("active", bus="central")
    team.await_depth("orders", 1)
    call_a_public_host(team)
    reader = delete_a_hiding_bus(owner)
    Stacks.at(team.origin, *team.key).deploy(written("shop.json", json.dumps(TEMPLATE)), "--name", "shop")
    suspended("sqs:CreateQueue", QueueName="held", Attributes={"MessageRetentionPeriod": "600"})
    suspended("sqs:SendMessage", QueueUrl="held", MessageBody="kept")
    hub("tenant", "suspend", SUSPENDED, "--reason", REASON)
    hub("guardrail", "put", "no-queues", written("guardrail.json", NO_QUEUES), "--attach", ORGANIZATION)
    hub("config", "set", "quotas.queues", "2")
    hub("network", "put", "closed", "--to", A, "--no-public-hosts")
    hub("rotate", "admin-token", "--yes")
    hub("backup", "enable", bucket.url, "--endpoint", "http://bucket.invalid", *credentials(bucket))
    hub("kit", "replace", kit, "--from", first_kit, "--yes")
    east.stop()

    month = time.strftime("%Y-%m", time.gmtime())
    noted = {
        "path": str(hub.path), "ports": hub.ports, "keys": keys, "reader": reader, "event": event,
        "month": month, "usage": figures(hub.json("tenant", "usage", "--month", month)),
        "registry": hub.json("cell", "registry"),
    }
    hub("backup", hub.path / "backup")
    hub.stop()
    equal((hub.path / "data/format").read_text(), "busbar embedded store, format 5\n")
    for name in bucket.objects():
        (hub.path / "bucket" / name).parent.mkdir(parents=True, exist_ok=True)
        (hub.path / "bucket" / name).write_bytes(bucket.read(name))
    kept_store.write(NAME, hub.path, noted | {"time": int(time.time())}, sorted(os.listdir(hub.path)))


def await_letters(tenant, bus):
    """The kept letters of a bus, as text."""
    until(f"{bus} has a letter", lambda: f"kept:bus/{bus}" in json.dumps(tenant("ListDeadLetterQueues")["keptQueues"]))
    return json.dumps(until("it can be read", lambda: tenant("PeekDeadLetters", queue=f"kept:bus/{bus}")["letters"]))


def check_tenants(site, noted):
    team, owner, suspended, bound = (site.tenant(account, noted["keys"][account]) for account in (A, B, SUSPENDED, BOUND))
    suspended("sqs:ListQueues", error=f"Account {SUSPENDED} is suspended: {REASON}")
    bound("sqs:CreateQueue", error="guardrail no-queues", QueueName="refused")
    # The account has the queue of its subscription and that of its stack.
    team("sqs:CreateQueue", error="quota", QueueName="third")

    reader = site.tenant(B, noted["reader"])
    owner.put("shop", bus="cards", card="visa-4111")
    check("visa-4111" in await_letters(owner, "cards"))
    check("visa-4111" not in await_letters(reader, "cards"), "the policy of the deleted bus hides the field")

    equal([binding["rule"] for binding in team("ListRoleBindings")["bindings"]], [rule_arn(B, name, "central") for name in ("active", "void")])
    owner.put("payroll", bus="central")
    event = owner.put("active", bus="central")
    check("The role binding is void" in (letters := await_letters(reader, "central")), letters)
    team.await_depth("orders", 2)
    messages = team("sqs:ReceiveMessage", QueueUrl="orders", MaxNumberOfMessages=10)["Messages"]
    equal({json.loads(message["Body"])["id"] for message in messages}, {noted["event"], event})

    team.put("out")
    check("networks.closed" in (letters := await_letters(team, "default")), letters)

    Stacks.at(site.origin, *team.key).assert_no_changes(written("shop.json", json.dumps(TEMPLATE)), "--name", "shop")


def check_operators(hub, noted):
    registry = hub.admin("/registry")
    equal(registry, noted["registry"])
    equal([registry["entries"][0][name] for name in ("name", "isGateway", "recoveryCredentials")], ["east", True, 1])
    equal(figures(hub.admin(f"/usage?month={noted['month']}")), noted["usage"])
    hub.admin("/registry", token=(hub.path / "etc/hub.admin.token").read_text().strip(), status=401)
    until("the backup goes on with the stored credentials", lambda: hub.admin("/backup/offsite")["state"] == "current", 60)


def open_files(hub, noted):
    hub.adapt(noted)
    hub.start()
    hub.token = hub("rotate", "show", "admin-token").strip()
    check_operators(hub, noted)
    check_tenants(hub, noted)
    # The message would have expired if the time of the suspension counted.
    hub("tenant", "resume", SUSPENDED)
    held = hub.tenant(SUSPENDED, noted["keys"][SUSPENDED])("sqs:ReceiveMessage", QueueUrl="held")["Messages"]
    equal([message["Body"] for message in held], ["kept"])
    hub.kill()
    check("opens it" in busbar("backup", "verify", hub.path / "backup", "--kit", hub.path / "hub.kit"))


def recover(hub, noted):
    kit = ["--kit", hub.path / "hub.kit"]
    part("the kit opens the objects in the bucket, from before and after it has replaced the first one")
    (hub.path / "bucket/.busbar-bucket").touch()
    check("is whole" in busbar("backup", "verify", f"file://{hub.path}/bucket", *kit))

    part("the sealed backup")
    site = Site("recovered", ELSEWHERE)
    site.ports["proxy"] = hub.ports["proxy"]
    result = operator_commands.run(None, "recover", hub.path / "backup", *kit, "--address", ELSEWHERE, "--without-bucket", "--yes", *site.places)
    equal(result.returncode, 0, result.stderr)
    # It would name east too if the address book lacked that.
    equal(re.findall(r"warning: (.*) would not find the cell", result.stderr), ["a peer that has enrolled or moved since the backup"])
    site.adapt(noted)
    site.start()
    equal(site.json("cell", "registry")["entries"][0], noted["registry"]["entries"][0], "east")
    check_tenants(site, noted)
    site.kill()


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 3_600)
    hub, bucket = hub_with_bucket()
    kept_store.unpack(NAME, hub.path)
    for file in filter(pathlib.Path.is_file, (hub.path / "bucket").rglob("*")):
        bucket.write(str(file.relative_to(hub.path / "bucket")), file.read_bytes())
    if os.environ.get("BUSBAR_RECOVER") == "1":
        recover(hub, noted)
    else:
        open_files(hub, noted)


store_script.run(make, compare)
