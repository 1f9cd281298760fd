"""Opens a store of format 2: a user's key, a session, a webhook source with a delivery id, and a partner's source all still work."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import time
import urllib.request

import store_script  # Before the others, which read the environment.

# isort: split
import boto3
import clock
import kept_store
from harness import REGION, A, entry, equal, part, put

NAME = "identities-2"
OFFER = "aws.partner/example.com/orders"
SETTINGS = {"partners": [{"domain": "example.com", "account": A}]}


def allow(action, **rest):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, **rest}]})


def endpoint(node):
    return f"http://127.0.0.1:{node.ports['api']}"


def format_of(node):
    return pathlib.Path(node.directory, "data/format").read_text().split()[-1]


def deliver(node, secret):
    headers = {"Authorization": f"Bearer {secret}", "Content-Type": "application/json"}
    request = urllib.request.Request(f"{endpoint(node)}/sources/{A}/{REGION}/hook", b'{"id": "1"}', headers)
    with urllib.request.urlopen(request, timeout=60) as response:
        return json.load(response)["outcome"]


def make():
    node = store_script.make_node(**SETTINGS).start()
    iam, events = node.client("iam", A), node.client("events", A)
    policy = iam.create_policy(PolicyName="put", PolicyDocument=allow("events:PutEvents", Resource="*"))["Policy"]["Arn"]
    iam.create_user(UserName="ann")
    iam.create_group(GroupName="producers")
    iam.add_user_to_group(GroupName="producers", UserName="ann")
    iam.attach_group_policy(GroupName="producers", PolicyArn=policy)
    role = iam.create_role(RoleName="put", AssumeRolePolicyDocument=allow("sts:AssumeRole", Principal={"AWS": A}))["Role"]["Arn"]
    iam.attach_role_policy(RoleName="put", PolicyArn=policy)
    keys = [
        iam.create_access_key(UserName="ann")["AccessKey"],
        node.client("sts", A).assume_role(RoleArn=role, RoleSessionName="kept")["Credentials"],
    ]
    events.create_partner_event_source(Name=OFFER, Account=A)
    events.create_event_bus(Name=OFFER, EventSourceName=OFFER)
    root = node.configuration["accounts"][0]["keys"][0]
    os.environ.update(AWS_ACCESS_KEY_ID=root["id"], AWS_SECRET_ACCESS_KEY=root["secret"], AWS_REGION=REGION)
    command = [node.program, "source", "create", "hook", "--kind", "bearer", "--id-from", "$.id", "--endpoint", endpoint(node)]
    secret = re.search(r"^Secret +(\S+)", subprocess.check_output(command, text=True), re.MULTILINE)[1]
    equal(deliver(node, secret), "accepted")
    node.stop()
    keys = [[key["AccessKeyId"], key["SecretAccessKey"], key.get("SessionToken")] for key in keys]
    kept_store.write(NAME, node.directory, {"time": int(time.time()), "keys": keys, "secret": secret})


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 600)

    part("a new store has format 7")
    node = store_script.make_node().start()
    equal(format_of(node), "7")
    node.stop()
    shutil.rmtree(node.directory)

    part("the kept store gets it too")
    node = store_script.open_node(NAME, **SETTINGS)
    equal(format_of(node), "7")
    for key in noted["keys"]:
        put(boto3.Session(*key, REGION).client("events", endpoint_url=endpoint(node)), entry(1))
    equal(deliver(node, noted["secret"]), "duplicate")
    equal(node.client("events", A).describe_event_source(Name=OFFER)["State"], "ACTIVE")
    node.stop()


store_script.run(make, compare)
