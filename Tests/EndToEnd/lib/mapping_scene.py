"""A tenant with functions that consume queues."""

import io
import json
import os
import zipfile
from pathlib import Path

import boto3
import cluster
import harness
import webhook

CONSUME = ["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"]


def allow(**statement):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})


def lines(path):
    """The complete lines of a file that a handler appends to."""
    return path.read_text().split("\n")[:-1] if path.exists() else []


class Consumer:
    def __init__(self, url, account, key=None):
        key = key or (f"AKIATEST{account}", f"a-secret-of-forty-characters-{account}")
        session = boto3.Session(*key, region_name=harness.REGION)
        self.events, self.sqs, self.iam, self.functions = (session.client(n, endpoint_url=url) for n in ("events", "sqs", "iam", "lambda"))
        self.environment = os.environ | {
            "AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1], "AWS_ENDPOINT_URL": url, "HOME": harness.WORK,
            "AWS_REGION": harness.REGION, "AWS_DEFAULT_REGION": harness.REGION,
        }

    def deploy(self, name, code, actions=CONSUME, timeout=2, **variables):
        """Creates a function, and a role of the same name."""
        trust = allow(Action="sts:AssumeRole", Principal={"Service": "lambda.amazonaws.com"})
        role = self.iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        self.iam.put_role_policy(RoleName=name, PolicyName="read", PolicyDocument=allow(Action=actions, Resource="*"))
        archive = io.BytesIO()
        with zipfile.ZipFile(archive, "w") as files:
            files.writestr("app.py", code)
        self.functions.create_function(
            FunctionName=name, Runtime="python3.11", Handler="app.handler", Role=role, Timeout=timeout, Code={"ZipFile": archive.getvalue()},
            Environment={"Variables": variables},
        )
        return role

    def worker(self, name, *options, reads=()):
        """Its code may write to the test's folder."""
        paths = ["--allow-write", harness.WORK, *(word for path in reads for word in ("--allow-read", path))]
        with Path(harness.WORK, f"{name}.log").open("a") as log:
            command = [cluster.BUSBAR, "function", "run", "--name", name, *options, *(cluster.sandbox_options() or paths)]
            return webhook.spawn(command, env=self.environment, cwd=harness.WORK, stdout=log, stderr=log)

    def is_empty(self, queue):
        names = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
        return set(self.sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=names)["Attributes"].values()) == {"0"}
