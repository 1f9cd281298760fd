"""Installed hosts with a bucket, for the scenarios of `busbar recover`."""

import itertools
import json
import re
import time

import boto3
import buckets
import harness
from botocore.config import Config
from harness import REGION, check, entry, put
from installed_hosts import WORK

_numbers = itertools.count()


def bucket_options(bucket):
    (WORK / "bucket.secret").write_text(buckets.SECRET)
    return f"--endpoint {bucket.endpoint} --access-key-id {buckets.KEY_ID} --secret-file {WORK}/bucket.secret"


def eventually(host, command, pattern, seconds=120):
    """Repeats a command until its output has a pattern."""
    deadline = time.monotonic() + seconds * harness.SLOWDOWN
    while not re.search(pattern, "".join((result := host.attempt(command))[1:]), re.MULTILINE):
        check(time.monotonic() < deadline, command, pattern, result, host.log.read_text()[-3000:])
        time.sleep(seconds / 60)


def refused(host, command, says):
    status, out, err = host.attempt(command)
    check(status != 0 and says in err, command, out, err)


def output(host, command):
    """Both outputs of a command that must succeed."""
    return host.run(f"{command} 2>&1")


def client(printed, service, url):
    """A client with the access key that a command has printed. It trusts `clients.pem`."""
    key = re.findall(r"(?:aws_access_key_id|aws_secret_access_key) *= *(\S+)", printed, re.IGNORECASE)
    config = Config(retries={"total_max_attempts": 1})
    return boto3.Session(*key, region_name=REGION).client(service, endpoint_url=url, verify=str(WORK / "clients.pem"), config=config)


def send(host, events):
    """Puts an event on a host, and returns its number."""
    with host.place:
        put(events, entry(number := next(_numbers)))
        events.close()
    return number


def expect(sqs, queue, numbers):
    wanted = set(numbers)
    while wanted:
        wanted -= {json.loads(harness.receive(sqs, queue, 20)["Body"])["detail"]["number"]}


def await_upload(host):
    """Waits until the bucket has all that a host's cell has acknowledged, and its present escrow."""
    eventually(host, "busbar kit list --json", r'"pending":\[\]')
    now = time.time()

    def is_current():
        status = json.loads(host.attempt("busbar backup --status --json")[1] or "{}")
        return status.get("state") == "current" and time.time() - status["lagMilliseconds"] / 1000 > now + 3

    harness.until("the backup is current", is_current, 90)
