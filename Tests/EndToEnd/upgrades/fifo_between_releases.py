"""A FIFO group keeps its order while `BUSBAR_BINARY` and the program in the argument take turns with its store."""

import signal
import sys

import cluster
from harness import A, equal

node = cluster.Node("west", "west-1", [A])
node.program = sys.argv[1]
sqs = node.start().client("sqs", A)
attributes = {"FifoQueue": "true", "ContentBasedDeduplication": "true", "VisibilityTimeout": "3600"}
url = sqs.create_queue(QueueName="q.fifo", Attributes=attributes)["QueueUrl"]
handles = {}


def restart(program):
    node.signal(signal.SIGTERM)
    node.process.wait(60)
    node.program = program
    return node.start().client("sqs", A)


def receive():
    messages = sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get("Messages", [])
    handles.update({message["Body"]: message["ReceiptHandle"] for message in messages})
    return "".join(message["Body"] for message in messages)


def hide(bodies, seconds):
    for body in bodies:
        sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=handles[body], VisibilityTimeout=seconds)


for body in "ABC":
    sqs.send_message(QueueUrl=url, MessageBody=body, MessageGroupId="g")
equal(receive(), "ABC")
sqs = restart(cluster.BUSBAR)
hide("ABC", 0)
equal(receive(), "ABC")
hide("AC", 0)
equal(receive(), "A")
hide("A", 0)
sqs = restart(sys.argv[1])
hide("A", 3600)
equal(receive(), "")
hide("B", 0)
sqs = restart(cluster.BUSBAR)
equal(receive(), "")
hide("A", 0)
equal(receive(), "ABC")
