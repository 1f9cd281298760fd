"""What the scenarios of `busbar guardrail` share."""

import json
import re

import boto3
from botocore.exceptions import ClientError
from harness import REGION, check

ORGANIZATION = "o-acme"


def policy(**statement):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Resource": "*", **statement}]})


NO_QUEUES = policy(Action="sqs:CreateQueue")
PERIMETER = policy(Action="*", Condition={"StringNotEquals": {"aws:ResourceOrgID": ORGANIZATION}})


def is_bound(sqs):
    """Whether the guardrail `no-queues` binds the caller."""
    try:
        sqs.create_queue(QueueName="probe")
    except ClientError as failure:
        check("guardrail no-queues" in failure.response["Error"]["Message"], failure)
        return True
    return False


def session(text):
    """The session of the access key that a command has printed."""
    key = re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", text, re.IGNORECASE)
    return boto3.Session(**{name.lower(): value for name, value in key}, region_name=REGION)


def put_command(name, document, *targets, yes=False):
    options = [f"--attach {target}" for target in targets] + (["--yes"] if yes else [])
    return f"echo '{document}' | busbar guardrail put {name} - " + " ".join(options)


def refused(host, command, reason):
    status, out, error = host.attempt(command)
    check(status != 0 and reason in out + error, command, out, error)


def listing(host):
    return json.loads(host.run("busbar guardrail list --json"))


def lagging(host):
    return {lag["name"]: lag["problem"] for lag in listing(host)["lagging"]}


def findings(host):
    found = json.loads(host.attempt("busbar doctor --json")[1])["findings"]
    return {finding["subject"]: finding["problem"] for finding in found if finding["check"] == "guardrails"}
