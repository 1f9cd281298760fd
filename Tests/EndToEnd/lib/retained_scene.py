"""What the scenarios of retained buses share."""

import json
import os
import subprocess

import cluster
import session_tools as tools
from harness import check, equal, queue_arn, until

FIFO = {"FifoQueue": "true"}
HORIZON = {"StartingPosition": "POINT_IN_TIME", "PointInTimeConfiguration": {"PointType": "HORIZON"}}


class Team:
    """An account with its clients, and a role for its subscribers."""

    def __init__(self, node, account, role=None):
        self.node, self.account = node, account
        self.events, self.sqs = node.client("eventbridgev2", account), node.client("sqs", account)
        self.role = role or tools.make_role(node.client("iam", account), "subscribers", {"Principal": {"Service": "events.amazonaws.com"}})

    def subscribe(self, name, bus, is_fifo=False, **fields):
        """Makes a queue and a subscriber that fills it. Returns the subscriber's ARN and the queue's URL."""
        queue = name + ".fifo" * is_fifo
        url = self.sqs.create_queue(QueueName=queue, Attributes=FIFO if is_fifo else {})["QueueUrl"]
        target = {"TargetArn": queue_arn(self.account, queue), "RoleArn": self.role}
        kind = "FIFO" if is_fifo else "UNORDERED"
        return self.events.create_subscriber(Name=name, EventBusArn=bus, InvokeConfiguration=target, Type=kind, **fields)["SubscriberArn"], url

    def publish(self, bus, numbers, source="shop"):
        """Publishes one event for each number, in three groups. Returns the results."""
        entries = [
            {"Source": source, "DetailType": "order", "Detail": json.dumps({"n": n}), "SystemMetadata": {"EventGroupId": str(n % 3)}}
            for n in numbers
        ]
        response = self.events.put_events(EventBusArn=bus, Entries=entries)
        check(response["FailedEntryCount"] == 0, response)
        return response["Entries"]

    def bodies(self, url, count):
        """Receives and deletes messages until there are `count`."""
        found = []

        def is_complete():
            for message in self.sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=1).get("Messages", []):
                found.append(message["Body"])
                self.sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
            return len(found) >= count

        until(f"{count} messages in {url}", is_complete, 60)
        return found

    def expect(self, url, numbers):
        """Exactly these numbers are the next to arrive. In a FIFO queue, each group has its order."""
        found = [json.loads(body)["detail"]["n"] for body in self.bodies(url, len(numbers))]
        order = (lambda n: n % 3) if url.endswith(".fifo") else None
        equal(sorted(found, key=order), sorted(numbers, key=order))


class Tenant:
    """An account that can move. It stands for its present node."""

    def __init__(self, account, node):
        command = [cluster.BUSBAR, "tenant", "add", account, "--json", "--endpoint", "http://127.0.0.1"]
        key = json.loads(subprocess.check_output([*command, "--config", node._write_configuration()], timeout=60))
        self.account, self.node = account, node
        self.key = {"AccessKeyId": key["accessKeyId"], "SecretAccessKey": key["secretAccessKey"]}

    def client(self, service, _):
        return tools.client(service, f"http://127.0.0.1:{self.node.ports['api']}", self.key)


def make_node(cell, account, seeds):
    """A node for accounts that can move."""
    node = cluster.Node(cell, f"{cell}-1", [account], gossip={"seeds": seeds})
    os.makedirs(os.path.join(node.directory, "data"))
    node.extra = {"identities": {"file": f"{node.directory}/identities.json", "sealingKeyFile": f"{node.directory}/sealing"}}
    return node


def share(owner, bus, account, actions=("CreateSubscriber", "UpdateSubscriber", "DescribeEventBus")):
    statement = {"Principal": {"AWS": account}, "Action": [f"events:{name}" for name in actions], "Resource": bus}
    return owner.events.put_resource_policy(ResourceArn=bus, PolicyDocument=tools.policy(statement))
