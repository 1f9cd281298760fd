"""A stack, the largest record and a lease go through what operators and faults do to an account."""

import json
import shutil
import urllib.error
import urllib.request
from pathlib import Path

import cluster
import harness
import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from harness import REGION, A, until
from operator_commands import busbar
from stack_commands import Stacks
from upgrade_scene import two_cells

pytestmark = pytest.mark.long

TEMPLATE = """
Parameters:
  Source: {Type: String, Default: shop}
Resources:
  Bus:
    Type: AWS::Events::EventBus
    Properties: {Name: orders}
  Inbox:
    Type: AWS::SQS::Queue
  Rule:
    Type: AWS::Events::Rule
    Properties:
      EventBusName: !Ref Bus
      EventPattern: {source: [!Ref Source]}
      Targets: [{Id: inbox, Arn: !GetAtt Inbox.Arn}]
Outputs:
  Inbox: {Value: !Ref Inbox}
"""
LARGEST = {"Summary": "s" * (64 << 10), "Body": "".join(f'"{number:07}' for number in range(1 << 18))}
CLAIM = {"Name": "large", "LeaseToken": "first", "LeaseSeconds": 300}


class Tenant:
    """The account A at one node."""

    def __init__(self, node, session=None):
        self.key = session.get_credentials() if session else Credentials(f"AKIATEST{A}", f"a-secret-of-forty-characters-{A}")
        self.url = getattr(node, "api_url", f"http://127.0.0.1:{node.ports['api']}")
        self.stacks = Stacks.at(self.url, self.key.access_key, self.key.secret_key)
        self.template = Path(harness.WORK, "shop.yaml")
        self.template.write_text(TEMPLATE)

    def call(self, operation, **fields):
        """Returns the output or the error."""
        headers = {"x-amz-target": f"BusbarStacks.{operation}", "content-type": "application/x-amz-json-1.1"}
        request = AWSRequest("POST", f"{self.url}/", headers, json.dumps(fields).encode())
        SigV4Auth(self.key, "stacks", REGION).add_auth(request)
        try:
            with urllib.request.urlopen(urllib.request.Request(request.url, request.data, dict(request.headers)), timeout=120) as response:
                return json.load(response)
        except urllib.error.HTTPError as failure:
            return json.load(failure)

    def deploy(self, *options):
        self.stacks.deploy(self.template, "--name", "shop", *options)

    def furnish(self):
        """Returns the version of the largest record, which is leased."""
        self.deploy()
        return self.call("PutStack", **CLAIM, **LARGEST, ExpectedVersion=0)["Version"]

    def expect_intact(self, version):
        """Also renews the lease, by repeating the creation."""
        self.stacks.assert_no_changes(self.template, "--name", "shop")
        record = self.call("GetStack", Name="large")
        is_equal = {name: record.get(name) == text for name, text in LARGEST.items()}
        assert (record.get("Version"), is_equal) == (version, {"Summary": True, "Body": True}), record.get("message")
        assert self.call("PutStack", **CLAIM | {"LeaseToken": "second"}, ExpectedVersion=version).get("__type") == "LeaseHeldException"
        assert self.call("PutStack", **CLAIM, **LARGEST, ExpectedVersion=0) == {"Version": version}

    def delete(self, version):
        self.stacks.delete("shop")
        assert self.call("DeleteStack", **CLAIM, ExpectedVersion=version) == {}
        assert self.call("ListStacks") == {"Stacks": [], "BusPolicyCharacters": 10240}
        assert "QueueUrls" not in self.stacks.client("sqs").list_queues()


def test_records_outlive_a_kill_and_go_back_with_a_backup(node):
    tenant = Tenant(node)
    version = tenant.furnish()
    refusal = tenant.call("PutStack", **CLAIM, Body=LARGEST["Body"] + "x", ExpectedVersion=version)
    assert refusal["__type"] == "LimitExceededException" and "2097153 bytes" in refusal["message"]
    node.kill()
    node.start()
    tenant.expect_intact(version)

    backup, data = f"{harness.WORK}/backup", f"{node.directory}/data"
    busbar(node, "backup", backup)
    tenant.deploy("--parameter", "Source=later")
    lost = tenant.call("GetStack", Name="shop")["Version"]
    node.kill()
    shutil.rmtree(data)
    busbar(None, "restore", backup, "--data", data)
    node.start()
    tenant.expect_intact(version)
    tenant.deploy("--parameter", "Source=other")
    assert tenant.call("GetStack", Name="shop")["Version"] > lost
    tenant.delete(version)


def test_records_outlive_the_leader_and_are_served_by_a_standby(cell):
    leader = cell.await_active()
    version = Tenant(leader).furnish()
    leader.kill()
    [standby] = cell.others(leader, cell.await_active())
    tenant = Tenant(standby)
    until("the standby relays", lambda: "Stacks" in tenant.call("ListStacks"))
    tenant.expect_intact(version)
    tenant.delete(version)


def test_records_move_with_their_account_behind_a_gateway():
    west, east, session = two_cells(cluster.BUSBAR, {}, {})
    cluster._certificates("make-cluster-certs", "door/door=+gateway")
    door = cluster.Node("door", "door", [], gossip={"seeds": [west.peer_address]}, extra={"gateway": {"enabled": True}}).start()
    tenant = Tenant(door, session)
    until("the gateway relays", lambda: "Stacks" in tenant.call("ListStacks"))
    version = tenant.furnish()
    assert "has moved to cell east" in west.run("account", "move", A, "--to", "east")
    west.kill()
    until("the gateway follows", lambda: "Stacks" in tenant.call("ListStacks"))
    tenant.expect_intact(version)
    Tenant(east, session).delete(version)
