"""The recipe of docs/guides/keys.md, and a disabled key through a crash and a move between cells with different root keys."""

import json
import re
import secrets
import subprocess
from pathlib import Path

import cluster
import harness
from harness import (
    A,
    B,
    bus_arn,
    check,
    entry,
    equal,
    fails,
    part,
    put,
    queue_arn,
    receive,
    until,
)
from source_scene import Tenant, post

GUIDE = (Path(__file__).resolve().parents[3] / "docs/guides/keys.md").read_text()
BLOCKS = dict(re.findall(r"```(\w+)\n(.*?)```", GUIDE, re.DOTALL))
credentials = {}


def start(cell, accounts, seeds, encrypted=True):
    node = cluster.Node(cell, f"{cell}-1", [], gossip={"seeds": seeds})
    folder = Path(node.directory)
    (folder / "data").mkdir()
    node.extra["identities"] = {"file": str(folder / "data/identities.json"), "sealingKeyFile": str(folder / "sealing")}
    node.extra["partners"] = [{"domain": "example.com", "account": B}]
    node.has_root_key = encrypted
    if encrypted:
        (folder / "secret").touch(0o600)
        (folder / "secret").write_text(secrets.token_hex(32))
        node.extra["endpoints"] = {"allowedNetworks": ["127.0.0.0/8", "fd00::/8"]}
        access = {"id": "K", "secretFile": str(folder / "secret")}
        node.extra["services"] = [{"account": A, "services": ["sns"], "endpoint": "http://127.0.0.1:1", "key": access}]
    else:
        node.extra["regions"] = ["eu-west-1"]
    for account in accounts:
        command = [node.program, "tenant", "add", account, "--json", "--endpoint", "http://127.0.0.1"]
        made = json.loads(subprocess.check_output([*command, "--config", node._write_configuration()], timeout=60))
        credentials[account] = (made["accessKeyId"], made["secretAccessKey"])
    return node.start()


def address(node):
    return f"http://127.0.0.1:{node.ports['api']}"


def clients(node, account):
    session = harness.patient_session(*credentials[account], region_name=harness.REGION)
    return [session.client(name, endpoint_url=address(node), config=harness._once) for name in ("kms", "events", "sqs")]


def await_gossip():
    until("the cells know each other", lambda: all(list(node.states().values()) == ["alive"] * 3 for node in (west, east, plain)))


def expect_pause():
    equal(events.put_events(Entries=[entry(0, "orders")])["Entries"][0]["ErrorCode"], "KMSDisabledException")
    fails("KMS.DisabledException", key, sqs.receive_message, QueueUrl=url)


def names_the_key(node, event):
    cause = json.loads(node.run("explain", event, "--json"))["cause"]
    return cause["kind"] == "keyUnavailable" and key in cause["text"]


west = start("west", [A, "100000000001"], [])
east = start("east", [B], [west.peer_address])
plain = start("plain", ["100000000002"], [west.peer_address], encrypted=False)
await_gossip()

part("the recipe")
kms, events, sqs = clients(west, A)
recipe = {"kms": kms, "events": events, "sqs": sqs}
exec(BLOCKS["python"], recipe)  # noqa: S102 - running the recipe of the guide is the test
key, url = recipe["key"], f"/{A}/orders"
receive(sqs, url)
policy = json.loads(kms.get_key_policy(KeyId=key)["Policy"])
policy["Statement"] += [json.loads(BLOCKS["json"].replace(A, account)) for account in (A, B)]
policy["Statement"].append({"Effect": "Allow", "Principal": {"AWS": B}, "Action": "kms:*", "Resource": "*"})
kms.put_key_policy(KeyId=key, Policy=json.dumps(policy))
data_key = kms.generate_data_key(KeyId="alias/orders", KeySpec="AES_256", EncryptionContext={"a": "b"})

part("a caller of another cell needs the key in its own policies")
sqs.add_permission(QueueUrl=url, Label="b", AWSAccountIds=[B], Actions=["*"])
iam = harness.patient_session(*credentials[B], region_name=harness.REGION).client("iam", endpoint_url=address(east))
iam.create_user(UserName="bob")
access = iam.create_access_key(UserName="bob")["AccessKey"]
credentials["bob"] = (access["AccessKeyId"], access["SecretAccessKey"])
bob = clients(east, "bob")[2]


def set_policy(name, effect, action, resource):
    document = {"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": action, "Resource": resource}]}
    iam.put_user_policy(UserName="bob", PolicyName=name, PolicyDocument=json.dumps(document))


set_policy("queues", "Allow", "sqs:*", "*")
fails("KMS.AccessDeniedException", key, bob.send_message, QueueUrl=url, MessageBody="refused")
set_policy("key", "Allow", "kms:*", key)
bob.send_message(QueueUrl=url, MessageBody="allowed")
equal(receive(bob, url)["Body"], "allowed")
set_policy("deny", "Deny", "kms:Decrypt", key)
fails("KMS.AccessDeniedException", key, bob.receive_message, QueueUrl=url)

part("every way in fails or waits")
_, sender, sender_sqs = clients(east, B)
events.put_permission(EventBusName="orders", Action="events:PutEvents", Principal=B, StatementId="b")
sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": harness.events_may_send(queue_arn(A, "orders"))})
cluster.route(events, A, "default", "local", queue_arn(A, "orders"))
cluster.route(sender, B, "default", "out", bus_arn(A, "orders"))
own = harness.make_queue(sender_sqs, B, "own")
impatient = {"Id": "queue", "Arn": queue_arn(A, "orders"), "RetryPolicy": {"MaximumRetryAttempts": 0}}
sender.put_targets(Rule="out", Targets=[impatient, {"Id": "own", "Arn": queue_arn(B, "own")}])
source = "aws.partner/example.com/x"
sender.create_partner_event_source(Name=source, Account=A)
events.create_event_bus(Name=source, EventSourceName=source, KmsKeyIdentifier=key)
hook = Tenant(address(west), A, credentials[A]).create("hook", "--kind", "bearer", "--bus", "orders")
sqs.send_message(QueueUrl=url, MessageBody=json.dumps({"id": "stored"}))

kms.disable_key(KeyId=key)
expect_pause()
post(hook["Url"], "{}", {"Authorization": f"Bearer {hook['Secret']}", "Content-Type": "application/json"}, status=503)
for response in (sender.put_events(Entries=[entry(0, bus_arn(A, "orders"))]), sender.put_partner_events(Entries=[entry(0, source=source)])):
    check(key in response["Entries"][0]["ErrorMessage"], response)
[local], [remote] = put(events, entry(1)), put(sender, entry(2))
receive(sender_sqs, own)
until("explain names the key", lambda: names_the_key(west, local) and names_the_key(east, remote))

part("a crash")
west.kill()
west.start()
await_gossip()
expect_pause()

part("only an encrypted cell takes the account")
secret = {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "v"}}
connection = events.create_connection(Name="c", AuthorizationType="API_KEY", AuthParameters=secret)["ConnectionArn"]
for name, endpoint in (("address", "http://127.0.0.1:1"), ("name", "http://localhost:1")):
    events.create_api_destination(Name=name, ConnectionArn=connection, InvocationEndpoint=endpoint, HttpMethod="POST")
gaps = ["not encrypted", "`regions` lacks us-east-1", "lacks 127.0.0.1/32", "lacks fd00:0:0:0:0:0:0:0/8", f"use sns:*:{A}"]
for flags, reasons in ((["--dry-run"], gaps), ([], gaps), (["--force"], ["encrypt"])):
    move = [west.program, "account", "move", A, "--to", "plain", "--admin", west.admin_url, *flags]
    refused = subprocess.run(move, capture_output=True, text=True, timeout=60, check=False)
    check(refused.returncode and all(reason in refused.stdout for reason in reasons), refused)
check("can move to cell east" in west.run("account", "move", A, "--to", "east", "--dry-run"))
west.run("account", "move", A, "--to", "east")
kms, events, sqs = clients(east, A)
expect_pause()

part("nothing was lost")
kms.enable_key(KeyId=key)
equal(sorted(json.loads(receive(sqs, url, wait=20)["Body"])["id"] for _ in range(4)), sorted(["stored", local, remote, remote]))
equal(kms.decrypt(CiphertextBlob=data_key["CiphertextBlob"], EncryptionContext={"a": "b"})["Plaintext"], data_key["Plaintext"])
