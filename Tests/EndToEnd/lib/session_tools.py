"""What the tests of role sessions share."""

import atexit
import json
import os
import pathlib
import subprocess
import sys

import boto3
import cluster
import harness
import pages

WORK = pathlib.Path(harness.WORK)
ROOT = pathlib.Path(__file__).resolve().parents[3]


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **each} for each in statements]})


def allow(action="*", **fields):
    return policy({"Action": action, "Resource": "*", **fields})


def make_role(iam, name, *trusted, **options):
    """A role that may do everything. `trusted` has principals, or statements without their action."""
    statements = [{"Principal": {"AWS": each}} if isinstance(each, str) else each for each in trusted]
    trust = policy(*({"Action": "sts:*", **each} for each in statements))
    arn = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust, **options)["Role"]["Arn"]
    iam.put_role_policy(RoleName=name, PolicyName="all", PolicyDocument=allow())
    return arn


def delete_role(iam, name):
    iam.delete_role_policy(RoleName=name, PolicyName="all")
    iam.delete_role(RoleName=name)


def make_user(iam, name, action=None, **options):
    iam.create_user(UserName=name, **options)
    if action:
        iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=allow(action))
    return iam.create_access_key(UserName=name)["AccessKey"]


def client(service, url, key, config=harness._once):
    return boto3.client(
        service, endpoint_url=url, region_name=harness.REGION, config=config, aws_access_key_id=key["AccessKeyId"],
        aws_secret_access_key=key["SecretAccessKey"], aws_session_token=key.get("SessionToken"),
    )


def assume(sts, role, **options):
    return sts.assume_role(RoleArn=role, RoleSessionName="job", **options)["Credentials"]


def assume_with(sts, role, token):
    return sts.assume_role_with_web_identity(RoleArn=role, RoleSessionName="pod", WebIdentityToken=token)["Credentials"]


def environment(url, **variables):
    """For a program whose only settings for AWS are these variables and the file `config`."""
    return {name: value for name, value in os.environ.items() if not name.startswith("AWS_")} | {
        "AWS_CONFIG_FILE": str(WORK / "config"), "AWS_SHARED_CREDENTIALS_FILE": str(WORK / "none"), "AWS_ENDPOINT_URL": url,
        "AWS_DEFAULT_REGION": harness.REGION, "AWS_EC2_METADATA_DISABLED": "true", "HOME": str(WORK),
        "PATH": f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}", **variables,
    }


def run(command, variables):
    result = subprocess.run(command, env=variables, cwd=WORK, check=False, capture_output=True, text=True, timeout=120)
    harness.check(result.returncode == 0, result)
    return result.stdout


def identities(variables):
    """Who the aws command and boto3 are with these variables."""
    program = "import boto3; print(boto3.client('sts').get_caller_identity()['Arn'])"
    commands = [["aws", "sts", "get-caller-identity", "--query", "Arn", "--output", "text"], [sys.executable, "-c", program]]
    return {run(command, variables).strip() for command in commands}


def recipe(page, language, heading=None, folder="guides"):
    """The first block of a language in a page, or in one of its sections."""
    path = f"docs/guides/{page}" if folder == "guides" else f"docs/reference/{page}"
    text = pages.sections(path)[heading] if heading else pages.read(path)
    return text.split(f"```{language}\n")[1].split("```")[0]


def start_worker(variables):
    """Runs the function `echo`."""
    (WORK / "echo.py").write_text("def handler(event, context):\n    return event\n")
    command = [cluster.BUSBAR, "function", "run", "--name", "echo", "--handler", "echo.handler"]
    worker = subprocess.Popen([*command, "--", sys.executable, ROOT / "deploy/examples/bootstrap.py"], cwd=WORK, env=variables)
    atexit.register(worker.kill)
    return worker


def expect_echo(functions):
    harness.until("the worker has registered", lambda: functions.list_functions()["Functions"], 60)
    harness.until("the worker polls", lambda: functions.get_function(FunctionName="echo")["Configuration"]["State"] == "Active", 60)
    harness.equal(functions.invoke(FunctionName="echo", Payload=b"7")["Payload"].read(), b"7")


def audit(node, name):
    lines = [line for file in pathlib.Path(node.directory).rglob("audit*") if file.is_file() for line in file.read_text().split("\n")[:-1]]
    return [record for record in map(json.loads, lines) if record["eventName"] == name]
