"""Queues and events with an aws command, whose words are the arguments.

Runs with the current command, and with that of Debian 12: it speaks the query protocol to queues, and ignores the endpoint of a
profile.
"""

import json
import os
import subprocess
import sys

import harness
from harness import A, B, check, equal, part, queue_arn

TRACE = "Root=1-5759e988-bd862e3fe1be46a994272793;Sampled=1"


def run(profile, *words, **variables):
    """Runs a command as our instructions write it; returns its status and what it printed."""
    command = [*sys.argv[1:], "--endpoint-url", harness.ENDPOINT, "--profile", profile, *words]
    environment = {**os.environ, "AWS_PAGER": "", **variables}
    result = subprocess.run(command, capture_output=True, text=True, timeout=60, env=environment)
    return result.returncode, result.stdout + result.stderr


def aws(profile, *words, **variables):
    """The answer of a command that must succeed."""
    status, text = run(profile, *words, **variables)
    equal(status, 0, (words, text))
    return json.loads(text) if text.strip() else {}


def refused(expected, profile, *words):
    status, text = run(profile, *words)
    check(status != 0 and expected in text, words, text)


def receive(*words):
    [message] = aws("a", "sqs", "receive-message", "--queue-url", "orders", "--wait-time-seconds", "5", *words)["Messages"]
    aws("a", "sqs", "delete-message", "--queue-url", "orders", "--receipt-handle", message["ReceiptHandle"])
    return message


part("the first commands of our instructions")
equal([bus["Name"] for bus in aws("a", "events", "list-event-buses")["EventBuses"]], ["default"])
equal(aws("a", "sqs", "list-queues").get("QueueUrls"), None)

part("a queue by its bare name, with attributes of messages and a trace")
url = aws("a", "sqs", "create-queue", "--queue-name", "orders")["QueueUrl"]
equal(url, f"{harness.ENDPOINT}/{A}/orders")
attributes = {"größe": {"DataType": "Number", "StringValue": "7"}}
aws(
    "a", "sqs", "send-message", "--queue-url", "orders", "--message-body", "m",
    "--message-attributes", json.dumps(attributes), AWS_LAMBDA_FUNCTION_NAME="f", _X_AMZN_TRACE_ID=TRACE,
)
message = receive("--message-attribute-names", "*", "--attribute-names", "All")
equal((message["Body"], message["MessageAttributes"]), ("m", attributes))
# The command of Debian 12 sends no trace.
equal(message["Attributes"].get("AWSTraceHeader"), None if "aws-cli/2.9." in run("a", "--version")[1] else TRACE)

part("a permission for another account")
where = ["--queue-url", url]
refused("(AccessDenied)", "b", "sqs", "send-message", *where, "--message-body", "m")
aws("a", "sqs", "add-permission", *where, "--label", "b", "--aws-account-ids", B, "--actions", "SendMessage")
aws("b", "sqs", "send-message", *where, "--message-body", "from b")
equal(receive()["Body"], "from b")
aws("a", "sqs", "remove-permission", *where, "--label", "b")
refused("(AccessDenied)", "b", "sqs", "send-message", *where, "--message-body", "m")

part("a policy that allows TLS only, over plain HTTP")
statement = {
    "Effect": "Deny", "Principal": "*", "Action": "sqs:*", "Resource": "*",
    "Condition": {"Bool": {"aws:SecureTransport": "false"}},
}
policy = json.dumps({"Policy": json.dumps({"Version": "2012-10-17", "Statement": statement})})
aws("a", "sqs", "set-queue-attributes", *where, "--attributes", policy)
refused("(AccessDenied)", "a", "sqs", "send-message", *where, "--message-body", "m")
aws("a", "sqs", "set-queue-attributes", *where, "--attributes", '{"Policy": ""}')

part("an event for the queue")
aws("a", "events", "put-rule", "--name", "all", "--event-pattern", '{"source": ["shop"]}')
aws("a", "events", "put-targets", "--rule", "all", "--targets", f"Id=q,Arn={queue_arn(A, 'orders')}")
event = [{"Source": "shop", "DetailType": "order", "Detail": "{}"}]
equal(aws("a", "events", "put-events", "--entries", json.dumps(event))["FailedEntryCount"], 0)
equal(json.loads(receive()["Body"])["source"], "shop")

part("errors")
missing = "(AWS.SimpleQueueService.NonExistentQueue) when calling the"
refused(missing, "a", "sqs", "get-queue-url", "--queue-name", "none")
refused("(InvalidAttributeName)", "a", "sqs", "get-queue-attributes", *where, "--attribute-names", "Nonsense")
