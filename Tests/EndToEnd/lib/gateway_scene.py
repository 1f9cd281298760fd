"""What the tests and the benchmark of gateways share."""

import json
import pathlib
import re
import subprocess
import sys

import by_hand  # noqa: F401 (prepares what the other modules read)

# isort: split
import boto3
import cluster
import harness

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / "deploy/lib"))
from move_demonstration import Traffic

TENANT = "222233334444"


def issue(*nodes):
    cluster._certificates("make-cluster-certs", *nodes)


def documented_section():
    """The configuration that the manual gives for a gateway."""
    page = (ROOT / "docs/reference/certificates.md").read_text().split("\n### Set up a gateway\n")[1]
    section, key, value = re.search(r"```yaml\s+(\w+):\s+(\w+): (\w+)\s+```", page).groups()
    return {section: {key: json.loads(value)}}


def start_gateway(*seeds):
    """A gateway without accounts."""
    issue("door/door=+gateway")
    return cluster.Node("door", "door", [], gossip={"seeds": list(seeds)}, extra=documented_section()).start()


def hosting_node(name, accounts, **options):
    """A node with legacy keys for `accounts`, and an identity file for further tenants."""
    node = cluster.Node(name, name, accounts, **options)
    node.extra["identities"] = {"file": f"{node.directory}/identities.json", "sealingKeyFile": f"{node.directory}/sealing"}
    return node


def add_tenant(node, account):
    """Returns the tenant's key, whose id encodes the account."""
    command = [node.program, "tenant", "add", account, "--json", "--endpoint", "http://127.0.0.1"]
    made = json.loads(subprocess.check_output([*command, "--config", node._write_configuration()], timeout=60))
    return made["accessKeyId"], made["secretAccessKey"]


def legacy_key(account):
    return f"AKIATEST{account}", f"a-secret-of-forty-characters-{account}"


def url(node):
    return f"http://{getattr(node, 'host', '127.0.0.1')}:{node.ports['api']}"


def client(node, service, key, config=harness._once):
    return boto3.client(
        service, endpoint_url=url(node), region_name=harness.REGION, aws_access_key_id=key[0],
        aws_secret_access_key=key[1], config=config,
    )


def await_route(node, key):
    """A gateway refuses a key until gossip has told it of the hosting cell."""
    events = client(node, "events", key, None)

    def is_known():
        try:
            return events.list_rules()
        except harness.ClientError as failure:
            harness.equal(failure.response["Error"]["Code"], "UnrecognizedClientException")
            return None

    harness.until(f"{node.name} knows the key", is_known)


def traffic(node, key):
    """A producer and a consumer with the default retries."""
    return Traffic(client(node, "events", key, None), client(node, "sqs", key, None))


def count_hops(nodes, action):
    """The extra hops of the calls that an action makes, by the name of the node that relayed them."""

    def read(node):
        metrics = node.metrics()
        return metrics.get("busbar_gateway_relayed_total", 0) + metrics.get("busbar_cell_relayed_total", 0)

    before = {node: read(node) for node in nodes}
    action()
    return {node.name: hops for node in nodes if (hops := read(node) - before[node])}


def await_one_hop(member, nodes, key):
    """A standby gets new routes within a second."""
    events = client(member, "events", key, None)
    harness.until(f"a call at {member.name} takes one hop", lambda: count_hops(nodes, events.list_rules) == {member.name: 1}, 30)
