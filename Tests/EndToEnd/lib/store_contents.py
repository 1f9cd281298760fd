"""What `make_store.py` and `open_store.py` share: the nodes, and everything that can be asked of one, as plain JSON."""

import hashlib

import boto3

import cluster
import harness
from harness import A as SHOP
from harness import B as BOOKS
from harness import buses, plain, queue_urls, queues

# Accounts of other cells: one that cannot be reached, one that never answers, and one that has sent events.
GONE, MUTE, SENDER = "777788889999", "888899990000", "222233334444"
TRACE = "Root=1-5759e988-bd862e3fe1be46a994272793"
_REGIONS = ["us-east-1", "eu-west-1"]
_SMALL = {"store": {"journalSegmentMegabytes": 1, "journalLimitMegabytes": 4, "minimumFreeMegabytes": 16}}

# A kept store could not be opened again with a random key.
cluster.Node.has_root_key = False


def home(**options):
    """The node whose store holds one of everything."""
    return cluster.Node("home", "home-1", [SHOP, BOOKS], extra=_SMALL, **options)


def sender(**options):
    """A node of another cell, which sends events to the first one."""
    return cluster.Node("sender", "sender-1", [SENDER], extra=_SMALL, **options)


def client(node, service, account, region):
    return boto3.client(
        service, endpoint_url=f"http://127.0.0.1:{node.ports['api']}", region_name=region,
        aws_access_key_id=f"AKIATEST{account}", aws_secret_access_key=f"a-secret-of-forty-characters-{account}",
        config=harness._once,
    )


def short(text):
    """A text, or the digest of a long one."""
    return text if len(text) < 10_000 else "sha256 " + hashlib.sha256(text.encode()).hexdigest()


def catalog(node):
    """All buses, rules, targets and queues of a node, with their attributes and tags."""
    found = {}
    for account in node.accounts:
        for region in _REGIONS:
            buses(client(node, "events", account, region), f"{account} {region}", found)
            queues(client(node, "sqs", account, region), f"{account} {region}", found)
    return found


def messages(node):
    """All visible messages of a node with all that they carry, by account, queue and id.

    A queue may have ten at most. The messages stay visible, and their receive counts rise by one.
    """
    found = {}
    for account in node.accounts:
        sqs = node.client("sqs", account)
        for name, url in queue_urls(sqs).items():
            answer = sqs.receive_message(
                QueueUrl=url, MaxNumberOfMessages=10, VisibilityTimeout=0, WaitTimeSeconds=0,
                MessageAttributeNames=["All"], MessageSystemAttributeNames=["All"],
            )
            for message in answer.get("Messages", []):
                del message["ReceiptHandle"]
                system = message.pop("Attributes")
                found[f"{account} {name} {message['MessageId']}"] = plain(message | system)
    return found


def waiting(node):
    """How many deliveries wait, by the labels of their bus."""
    name = "busbar_deliveries_waiting{"
    return {key: value for key, value in node.metrics().items() if key.startswith(name) and value}


def figure(node, name):
    """A figure of the metrics page, summed up over its labels."""
    return sum(value for key, value in node.metrics().items() if key.partition("{")[0] == name)
