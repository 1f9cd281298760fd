"""What the scenarios of pull queues share."""

import json

import session_tools as tools
from harness import equal, queue_arn, until
from retained_scene import FIFO, HORIZON

PULL = {"busbar:pull": "true"}
COUNTS = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]


def fill(events, bus, numbers, groups=3):
    """Publishes one event for each number. Its group is the remainder."""
    for start in range(0, len(numbers), 100):
        entries = [
            {"Source": "shop", "DetailType": "order", "Detail": json.dumps({"n": n}), "SystemMetadata": {"EventGroupId": str(n % groups)}}
            for n in numbers[start : start + 100]
        ]
        equal(events.put_events(EventBusArn=bus, Entries=entries)["FailedEntryCount"], 0)


def number(message):
    return json.loads(message["Body"])["detail"]["n"]


def numbers(messages):
    return [number(message) for message in messages]


def receipts(messages, **fields):
    return [{"Id": str(index), "ReceiptHandle": message["ReceiptHandle"], **fields} for index, message in enumerate(messages)]


class PullQueue:
    """A new pull queue of a `retained_scene.Team`, and its subscriber, which starts at the oldest event."""

    def __init__(self, team, name, bus, attributes=None, **fields):
        self.team, self.name, self.arn = team, name, queue_arn(team.account, name)
        is_fifo = name.endswith(".fifo")
        team.sqs.create_queue(QueueName=name, Attributes=(FIFO if is_fifo else {}) | (attributes or {}), tags=PULL)
        self.subscriber = team.events.create_subscriber(
            Name=name, EventBusArn=bus, InvokeConfiguration={"TargetArn": self.arn, "RoleArn": team.role},
            Type="FIFO" if is_fifo else "UNORDERED", **HORIZON, **fields,
        )["SubscriberArn"]

    def poll(self, most=1_000, wait=1, **options):
        options = {"VisibilityTimeout": 600, "MessageSystemAttributeNames": ["All"]} | options
        return self.team.sqs.receive_message(QueueUrl=self.name, MaxNumberOfMessages=most, WaitTimeSeconds=wait, **options).get("Messages", [])

    def receive(self, count, **options):
        """Exactly so many messages, which stay hidden."""
        found = []

        def is_complete():
            found.extend(self.poll(min(count - len(found), 1_000), **options))
            return len(found) == count

        until(f"{count} messages in {self.name}", is_complete)
        return found

    def delete(self, messages):
        equal(self.team.sqs.delete_message_batch(QueueUrl=self.name, Entries=receipts(messages)).get("Failed", []), [])

    def release(self, messages):
        entries = receipts(messages, VisibilityTimeout=0)
        equal(self.team.sqs.change_message_visibility_batch(QueueUrl=self.name, Entries=entries).get("Failed", []), [])

    def counts(self):
        """The messages that wait, and those that are received."""
        attributes = self.team.sqs.get_queue_attributes(QueueUrl=self.name, AttributeNames=COUNTS)["Attributes"]
        return tuple(int(attributes[name]) for name in COUNTS)

    def await_counts(self, *counts):
        until(f"{self.name} has {counts}", lambda: self.counts() == counts)

    def expect(self, wanted):
        """Consumes exactly these numbers, and leaves the queue empty. In a FIFO queue, each of three groups has its order."""
        found = []

        def is_complete():
            if messages := self.poll():
                found.extend(numbers(messages))
                self.delete(messages)
            return len(found) >= len(wanted)

        until(f"{len(wanted)} messages in {self.name}", is_complete)
        order = (lambda n: n % 3) if self.name.endswith(".fifo") else None
        equal(sorted(found, key=order), sorted(wanted, key=order))
        self.await_counts(0, 0)


def withdraw(owner, bus):
    """Leaves the policy of a bus with only a grant to its owner."""
    statement = {"Principal": {"AWS": owner.account}, "Action": "events:PutEvents", "Resource": bus}
    owner.events.put_resource_policy(ResourceArn=bus, PolicyDocument=tools.policy(statement))
