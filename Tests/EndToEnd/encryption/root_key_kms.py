"""The root key in AWS KMS, emulated by moto's server, which checks the signatures. Its path is the argument."""

import json
import sys
import urllib.request

from root_key_scene import (
    ACCOUNT,
    WORK,
    command,
    expect_message,
    expect_refusal,
    new_key,
    secret_file,
    start_server,
    store_message,
    use,
)

# isort: split

import boto3
import cluster
import free_ports
from harness import equal, part, until

port, log = free_ports.reserve(), WORK / "moto.log"
url = f"http://127.0.0.1:{port}"
moto = start_server([sys.argv[1], "-H", "127.0.0.1", "-p", str(port)], log)
until("moto serves", lambda: "Running on" in log.read_text(), 60)
kms, iam = (
    boto3.client(name, endpoint_url=url, region_name="eu-west-1", aws_access_key_id="setup", aws_secret_access_key="setup")
    for name in ("kms", "iam")
)
arn = kms.create_key()["KeyMetadata"]["Arn"]
iam.create_user(UserName="node")
policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["kms:Encrypt", "kms:Decrypt"], "Resource": "*"}]}
iam.put_user_policy(UserName="node", PolicyName="root", PolicyDocument=json.dumps(policy))
access = iam.create_access_key(UserName="node")["AccessKey"]
urllib.request.urlopen(urllib.request.Request(url + "/moto-api/reset-auth", b"0", {"content-type": "text/plain"}), timeout=60).close()

part("a new store is encrypted from its start")
node = cluster.Node("west", "west-1", [ACCOUNT])
key = {"id": access["AccessKeyId"], "secretFile": secret_file("secret", access["SecretAccessKey"])}
use(node, {"awsKms": {"arn": arn, "endpoint": url, "key": key}})
store_message(node.start())
equal(node.get("/encryption")["rootKey"], arn)
node.kill()

part("wrong credentials are refused")
secret_file("secret", "wrong")
expect_refusal(node, "KMS responds to Decrypt")
secret_file("secret", access["SecretAccessKey"])
node.start()

part("traffic needs no key holder, and neither does a rotation away from it")
moto.kill()
moto.wait()
store_message(node)
expect_message(node)
command(node, 1, "unreachable", "encryption", "status")
use(node, new_key("local.key"))
command(node, 0, "local.key", "encryption", "rotate")
node.kill()
expect_message(node.start())
