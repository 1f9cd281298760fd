"""A cell goes back in time, across deployments that have moved, added and removed Denies."""

import atexit
import json
import math
import pathlib
import re
import subprocess
import time

import buckets
import cluster
import free_ports
import harness
from harness import A, check, equal, fails, part, queue_arn, until
from stack_commands import Stacks

WORK = pathlib.Path(harness.WORK)
CONFIG, KIT, TEMPLATE = WORK / "site/etc/hub.yaml", WORK / "hub.kit", WORK / "template.json"
ports = free_ports.reserve_all(["api", "admin", "peer", "gossip", "enrollment"])
bucket = buckets.Directory()
ENDPOINT = f"https://127.0.0.1:{ports['api']}"
INTERN = {"AWS": f"arn:aws:iam::{A}:user/intern"}


def busbar(*words):
    command = [cluster.BUSBAR, *map(str, words), "--config", CONFIG]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)
    check(result.returncode == 0, words, result.stdout, result.stderr)
    return result.stdout + result.stderr


def serve():
    with (WORK / "log-hub").open("a") as log:
        process = subprocess.Popen([cluster.BUSBAR, "serve", "--config", CONFIG], stdout=log, stderr=log)
    atexit.register(process.kill)

    def is_ready():
        check(process.poll() is None, (WORK / "log-hub").read_text()[-3000:])
        try:
            return harness.page("/readyz", f"http://127.0.0.1:{ports['admin']}")[0] == 200
        except OSError:
            return False

    until("the node serves", is_ready, 60)
    return process


def document(effect, action, resource, **more):
    return {"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": action, "Resource": resource, **more}]}


def resource(kind, **properties):
    return {"Type": f"AWS::{kind}", "Properties": properties}


def of_intern(name, effect, queue):
    return resource("IAM::Policy", PolicyName=name, Users=["intern"], PolicyDocument=document(effect, "sqs:SendMessage", queue_arn(A, queue)))


def deploy(name, resources, *options, status=0):
    TEMPLATE.write_text(json.dumps({"Resources": resources}))
    return owner.run("deploy", TEMPLATE, "--name", name, "--yes", *options, status=status)


def expect_denied(queue):
    fails("AccessDenied", "", intern.client("sqs").send_message, QueueUrl=queue, MessageBody="x")


def padded(effect, size):
    condition = {"StringNotEquals": {"events:source": "x" * size}}
    (statement,) = document(effect, "events:PutEvents", harness.bus_arn(A, "default"), Principal=INTERN, Condition=condition)["Statement"]
    return statement | {"Sid": f"S{size}"}


def put_bus_policy(*statements):
    owner.client("events").put_permission(Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}))


def put_trust_and_key_policies(effect):
    """The account may use both, and the intern has this effect."""
    root = {"AWS": f"arn:aws:iam::{A}:root"}
    trust = [{"Effect": "Allow", "Principal": root, "Action": "sts:AssumeRole"}, {"Effect": effect, "Principal": INTERN, "Action": "sts:AssumeRole"}]
    iam.update_assume_role_policy(RoleName="reader", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": trust}))
    policy = document("Allow", "kms:*", "*", Principal=root)
    policy["Statement"] += document(effect, "kms:DescribeKey", "*", Principal=INTERN)["Statement"]
    owner.client("kms").put_key_policy(KeyId=own_key, PolicyName="default", Policy=json.dumps(policy))


def assume_reader():
    intern.client("sts").assume_role(RoleArn=f"arn:aws:iam::{A}:role/reader", RoleSessionName="intern")


def inline_policies():
    return sorted(owner.client("iam").list_user_policies(UserName="intern")["PolicyNames"])


part("a tenant with stacks")
busbar(
    "init", "--address", "127.0.0.1", "--data", WORK / "site/data", "--kit", KIT, "--listen", f"127.0.0.1:{ports['api']}",
    "--admin-listen", f"127.0.0.1:{ports['admin']}", "--peer-port", ports["peer"], "--gossip-port", ports["gossip"],
    "--enrollment-port", ports["enrollment"],
)
node = serve()
root = re.findall(r"(?:aws_access_key_id|aws_secret_access_key) *= *(\S+)", busbar("tenant", "add", A))
with harness.variables(AWS_CA_BUNDLE=str(CONFIG.with_name("hub.ca.pem"))):
    owner = Stacks.at(ENDPOINT, *root)
    iam = owner.client("iam")
    iam.create_user(UserName="intern")
    allowed = [queue_arn(A, "moved"), queue_arn(A, "deleted"), queue_arn(A, "open"), harness.bus_arn(A, "default")]
    iam.put_user_policy(UserName="intern", PolicyName="own", PolicyDocument=json.dumps(document("Allow", "*", allowed)))
    key = iam.create_access_key(UserName="intern")["AccessKey"]
    intern = Stacks.at(ENDPOINT, key["AccessKeyId"], key["SecretAccessKey"])
    for name in ("open", "outside"):
        owner.client("sqs").create_queue(QueueName=name)
    moved = {"Queue": resource("SQS::Queue", QueueName="moved")}
    deploy("moved", moved | {"Deny": of_intern("moved", "Deny", "moved")})
    deleted = {
        "Key": resource("KMS::Key"), "Deny": of_intern("deleted", "Deny", "deleted"),
        "Queue": resource("SQS::Queue", QueueName="deleted", KmsMasterKeyId={"Ref": "Key"}),
    }
    deploy("deleted", deleted)
    owner.client("sqs").send_message(QueueUrl="deleted", MessageBody="before the mistake")
    widened = {"Deny": of_intern("widened", "Deny", "outside")}
    deploy("widened", widened)
    # These Denies return as an inline policy, for which they are too large, and the later ones overfill the bus's policy.
    large = document("Deny", "sqs:*", [queue_arn(A, f"unused-{number}") for number in range(60)])
    managed = iam.create_policy(PolicyName="large", PolicyDocument=json.dumps(large))["Policy"]["Arn"]
    iam.attach_user_policy(UserName="intern", PolicyArn=managed)
    put_bus_policy(padded("Allow", 9_000))
    trust = {"Statement": [{"Effect": "Allow", "Principal": INTERN, "Action": "sts:AssumeRole"}]}
    iam.create_role(RoleName="reader", AssumeRolePolicyDocument=json.dumps(trust))
    own_key = owner.client("kms").create_key()["KeyMetadata"]["KeyId"]
    put_trust_and_key_policies("Deny")
    busbar("backup", "enable", bucket.url)
    moment = math.ceil(time.time())
    until("the recovery point is over", lambda: time.time() > moment + 1.1)

    part("later deployments")
    statement = document("Deny", "sqs:SendMessage", queue_arn(A, "moved"), Principal=INTERN)
    moved["Policy"] = resource("SQS::QueuePolicy", Queues=[{"Ref": "Queue"}], PolicyDocument=statement)
    deploy("moved", moved, "--accept-risks")
    owner.delete("deleted", "--delete-data")
    deploy("widened", widened | {"Allow": of_intern("allow", "Allow", "outside")})
    created = {"Role": resource("IAM::Role", RoleName="late", AssumeRolePolicyDocument={
        "Statement": [{"Effect": "Allow", "Principal": INTERN, "Action": "sts:AssumeRole"}],
    })}
    deploy("created", created)
    iam.detach_user_policy(UserName="intern", PolicyArn=managed)
    put_trust_and_key_policies("Allow")
    assume_reader()
    of_logs = document("Deny", "logs:PutLogEvents", "*", Principal={"Service": "events.amazonaws.com"})
    owner.client("logs").put_resource_policy(policyName="later", policyDocument=json.dumps(of_logs))
    put_bus_policy(padded("Deny", 3_000), padded("Deny", 3_001))
    busbar("backup", "enable", bucket.url)
    node.kill()
    node.wait()

    part("the Denies of both times apply")
    printed = busbar(
        "recover", bucket.url, "--kit", KIT, "--address", "127.0.0.1", "--set-aside", "--yes",
        "--until", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment)),
    )
    named = [f"queue us-east-1/{A}/moved", f"bus us-east-1/{A}/default", f"{A}/user/intern", "cancel-key-deletion"]
    check(all(text in printed for text in named), printed)
    node = serve()
    for name in ("moved", "deleted", "outside"):
        expect_denied(name)
    fails("AccessDeniedException", "explicit deny", intern.client("events").put_events, Entries=[harness.entry(1)])
    fails("AccessDenied", "", assume_reader)
    fails("AccessDeniedException", "explicit deny", intern.client("kms").describe_key, KeyId=own_key)
    equal([policy["policyName"] for policy in owner.client("logs").describe_resource_policies()["resourcePolicies"]], ["BusbarRestored"])
    intern.client("sqs").send_message(QueueUrl="open", MessageBody="x")

    part("the stacks know their IAM and their keys")
    equal(inline_policies(), ["BusbarRestored", "allow", "own", "widened"])
    owner.delete("widened", "--accept-risks")
    equal(inline_policies(), ["BusbarRestored", "own"])
    deploy("created", created)
    deploy("moved", moved)
    key_id = re.search(r"cancel-key-deletion --key-id ([\w-]+)", deploy("deleted", deleted, status=1).stderr)[1]
    owner.client("kms").cancel_key_deletion(KeyId=key_id)
    owner.client("kms").enable_key(KeyId=key_id)
    deploy("deleted", deleted)
    equal(harness.receive(owner.client("sqs"), "deleted")["Body"], "before the mistake")
    equal(len(owner.client("kms").list_keys()["Keys"]), 2)

    part("the owner removes what the restore has added")
    iam.delete_user_policy(UserName="intern", PolicyName="BusbarRestored")
    owner.client("sqs").remove_permission(QueueUrl="moved", Label="BusbarRestored1")
    for number in (1, 2):
        owner.client("events").remove_permission(StatementId=f"BusbarRestored{number}")
    for name in ("moved", "deleted"):
        expect_denied(name)
    harness.put(intern.client("events"), harness.entry(2))
    owner.client("logs").delete_resource_policy(policyName="BusbarRestored")
    put_trust_and_key_policies("Allow")
    assume_reader()
    equal(intern.client("kms").describe_key(KeyId=own_key)["KeyMetadata"]["KeyId"], own_key)
