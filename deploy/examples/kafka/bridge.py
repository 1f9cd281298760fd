"""Copies messages from a queue to a Kafka topic, or from a topic to a FIFO queue. See docs/guides/kafka.md.

AWS_ENDPOINT_URL names the node. A message leaves its source only after the other side has stored it. Other errors than a message
that is too large end the bridge.
"""

import argparse
import base64
import hashlib
import json
import os
import re
import sys
import time
from typing import Any

import boto3
from botocore.config import Config
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

PRODUCER: dict[str, str] = {
    "enable.idempotence": "true",
    # That of Java's client, so that both put a key into the same partition.
    "partitioner": "murmur2_random",
    "message.timeout.ms": "25000",
    # More than a queue takes, so that the topic's limit decides.
    "message.max.bytes": "2000000",
}
# A broker applies its limit to a batch, and refuses all messages in it. librdkafka does not split such a batch.
UNBATCHED: dict[str, str] = {"batch.num.messages": "1"}
# How long the bridge takes single messages after one has held up its group.
CAREFUL_SECONDS: int = 900


def to_kafka(sqs: Any, queue: str, topic: str, settings: dict[str, str]) -> None:
    producer = Producer({**PRODUCER, **settings, **UNBATCHED})
    careful_until: float = 0
    while True:
        # Each receive counts towards a redrive policy, also for the messages that only wait behind one that is too large.
        count: int = 1 if time.monotonic() < careful_until else 10
        received = sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=count, WaitTimeSeconds=20, MessageSystemAttributeNames=["MessageGroupId"])
        messages: list[dict[str, Any]] = received.get("Messages", [])
        stored: list[dict[str, Any]] = produce(producer, topic, messages)
        if len(stored) < len(messages) and queue.endswith(".fifo"):
            careful_until = time.monotonic() + CAREFUL_SECONDS
        for message in stored:
            sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])


def group(message: dict[str, Any]) -> str | None:
    attributes: dict[str, str] = message.get("Attributes", {})
    return attributes.get("MessageGroupId")


def produce(producer: Any, topic: str, messages: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Returns the messages that Kafka has stored. One that is too large stays in the queue, with the later ones of its group."""
    lines: dict[str, list[dict[str, Any]]] = {}
    for message in messages:
        lines.setdefault(group(message) or message["MessageId"], []).append(message)
    stored: list[dict[str, Any]] = []
    while lines:
        errors: dict[str, Any] = {}
        for name, (first, *_) in lines.items():
            try:
                producer.produce(topic, first["Body"], group(first), on_delivery=lambda error, _, name=name, errors=errors: errors.update({name: error}))
            except KafkaException as failure:
                errors[name] = failure.args[0]
        producer.flush()
        for name, error in errors.items():
            if error is None:
                stored.append(lines[name].pop(0))
            elif error.code() == KafkaError.MSG_SIZE_TOO_LARGE:
                print(f"message {lines[name][0]['MessageId']} stays in the queue: {error.str()}", file=sys.stderr)
            else:
                raise KafkaException(error)
        lines = {name: line for name, line in lines.items() if line and errors[name] is None}
    return stored


def refuse(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


def member(name: str, data: bytes | None) -> str:
    """JSON stays as it is, so that numbers keep their digits. Other text becomes a string, and other bytes Base64."""
    if data is None:
        return f'"{name}": null'
    try:
        text: str = data.decode()
    except UnicodeDecodeError:
        return f'"{name}Base64": "{base64.b64encode(data).decode()}"'
    try:
        json.loads(text, parse_constant=refuse)
    except (ValueError, RecursionError):
        text = json.dumps(text, ensure_ascii=False)
    # Queues refuse these two characters unless they are escaped.
    return f'"{name}": ' + re.sub("[\ufffe\uffff]", lambda found: f"\\u{ord(found[0]):x}", text)


def from_kafka(sqs: Any, queue: str, topic: str, settings: dict[str, str]) -> None:
    # By default, the client would commit an offset as soon as it has received the record.
    consumer = Consumer({"group.id": f"busbar-{queue.rsplit('/', 1)[-1]}", "auto.offset.reset": "earliest", **settings, "enable.auto.offset.store": "false"})
    consumer.subscribe([topic])
    try:
        while True:
            record = consumer.poll(1)
            if record is None:
                continue
            if record.error():
                raise KafkaException(record.error())
            place: str = f'"topic": "{topic}", "partition": {record.partition()}, "offset": {record.offset()}'
            body: str = f"{{{place}, {member('key', record.key())}, {member('value', record.value())}}}"
            sqs.send_message(
                QueueUrl=queue,
                MessageBody=body,
                MessageGroupId=str(record.partition()),
                # The place alone is not unique: a recreated topic uses the same offsets again.
                MessageDeduplicationId=hashlib.sha256(body.encode()).hexdigest(),
            )
            consumer.store_offsets(record)
    finally:
        consumer.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("direction", choices=["to-kafka", "from-kafka"])
    parser.add_argument("--queue", required=True, help="the name of the queue")
    parser.add_argument("--topic", required=True)
    parser.add_argument("--brokers", required=True, metavar="HOST:PORT,...")
    parser.add_argument("--set", action="append", default=[], nargs=2, metavar=("NAME", "VALUE"), help="a property of librdkafka")
    options = parser.parse_args()
    sqs = boto3.client("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL"], config=Config(retries={"mode": "standard", "max_attempts": 10}))
    queue: str = sqs.get_queue_url(QueueName=options.queue)["QueueUrl"]
    copy = to_kafka if options.direction == "to-kafka" else from_kafka
    copy(sqs, queue, options.topic, {"bootstrap.servers": options.brokers, **dict(options.set)})


if __name__ == "__main__":
    main()
