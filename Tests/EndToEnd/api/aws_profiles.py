"""For each pair of profile files, a command must sign with the key, token and region that botocore finds, or fail like it."""

import os
import pathlib
import re
import subprocess

import boto3
import cluster
import harness
import webhook
from botocore.exceptions import BotoCoreError

hook = webhook.Webhook()
hook.status = 403
URL = f"http://127.0.0.1:{hook.port}"
PLACE = f"region = eu-west-1\nendpoint_url = {URL}\n"
CONFIG = f"[profile dev]\n{PLACE}"


def key(name, indent=""):
    return f"{indent}aws_access_key_id = {name}\n{indent}aws_secret_access_key = secret\n"


DEV = "[dev]\n" + key("DEV")
CASES = [(text, CONFIG) for text in (
    DEV + "[prod]  # careful\n" + key("PROD"),
    DEV + "[prod];see [dev]\n" + key("PROD"),
    DEV + "[ dev ]\n" + key("PROD"),
    DEV + "[prod\n" + key("PROD"),
    DEV + "[dev]\n" + key("PROD"),
    DEV + key("PROD"),
    DEV + "aws_security_token = old\n",
    DEV + "aws_session_token = a=b:c #d\nregion = us-west-2\n",
    DEV.replace("\n", "\r\n"),
    "  [dev] # mine\n  ; comment\n" + key("DEV", "  ") + "  [prod]\n" + key("PROD", "\t"),
    "[dev]\nAWS_ACCESS_KEY_ID: DEV\nAws_Secret_Access_Key:secret",
    "[dev]\n[DEFAULT]\n" + key("SHARED"),
    key("NOBODY") + DEV,
)] + [
    (DEV, CONFIG + key("CONFIG") + "aws_session_token = other\n"),
    ("[dev]\naws_access_key_id = DEV\n", CONFIG + key("CONFIG")),
    ("", f"[profile  'dev' ]\n{PLACE}{key('DEV')}[dev]\n{key('PROD')}"),
    (DEV, CONFIG + "s3 =\n\n  region = us-west-2\n"),
    (DEV, CONFIG + f"services = own\n[services own]\neventbridge =\n  endpoint_url = {URL}/events\n"),
]


def by_botocore():
    try:
        session = boto3.Session(profile_name="dev")
        found, client = session.get_credentials(), session.client("events").meta
        return found.access_key, client.region_name, found.token, client.endpoint_url
    except BotoCoreError:
        return None


def by_busbar():
    result = subprocess.run([cluster.BUSBAR, "tail", "--profile", "dev"], check=False, capture_output=True, timeout=30)
    harness.equal(result.returncode, 1, result.stderr)
    if not hook.requests:
        return None
    # The command has asked for its account first.
    request = hook.requests[-1]
    hook.requests.clear()
    scope = re.search(r"Credential=(\w+)/\d+/([^/]+)", request["headers"]["authorization"])
    return *scope.groups(), request["headers"].get("x-amz-security-token"), URL + request["path"].rstrip("/")


for name in [name for name in os.environ if name.startswith("AWS_")]:
    del os.environ[name]
os.environ.update(
    HOME=harness.WORK, AWS_CONFIG_FILE="~/config", AWS_SHARED_CREDENTIALS_FILE="${HOME}/credentials", AWS_EC2_METADATA_DISABLED="true",
)
for credentials, config in CASES:
    pathlib.Path(harness.WORK, "credentials").write_text(credentials)
    pathlib.Path(harness.WORK, "config").write_text(config)
    harness.equal(by_busbar(), by_botocore(), credentials + config)
