"""What the tests of pipes share."""

import json

import session_tools as tools
from harness import equal, until

FIFO = {"FifoQueue": "true", "ContentBasedDeduplication": "true", "VisibilityTimeout": "2"}
IN_ORDER = {"InputTemplate": "<$.body>", "SqsQueueParameters": {"MessageGroupId": "$.attributes.MessageGroupId"}}


def make_role(iam):
    return tools.make_role(iam, "pipes", {"Principal": {"Service": "pipes.amazonaws.com"}})


def send(sqs, url, numbers):
    """Sends a range of numbers in three groups."""
    for start in range(0, len(numbers), 10):
        entries = [{"Id": str(n), "MessageBody": json.dumps({"n": n}), "MessageGroupId": str(n % 3)} for n in numbers[start:start + 10]]
        equal(sqs.send_message_batch(QueueUrl=url, Entries=entries).get("Failed", []), [])


def expect_in_order(sqs, url, numbers):
    """Each number arrives once, and in the order of its group."""
    found = []

    def complete():
        while messages := sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, VisibilityTimeout=60).get("Messages"):
            found.extend(json.loads(message["Body"])["n"] for message in messages)
            sqs.delete_message_batch(QueueUrl=url, Entries=[{"Id": str(n), "ReceiptHandle": m["ReceiptHandle"]} for n, m in enumerate(messages)])
        return set(found) >= set(numbers)

    until(f"{numbers} arrives", complete, 60)
    equal(sorted(found, key=lambda n: n % 3), sorted(numbers, key=lambda n: n % 3))
