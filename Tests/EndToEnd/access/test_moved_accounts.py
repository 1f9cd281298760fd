"""A file that drops the keys of an account which it no longer governs revokes nothing, so its reload fails."""

import json
from pathlib import Path

import cluster
import harness
import pytest
from harness import A, B, fails, until
from operator_commands import busbar

MOVED = "777788889999"


def site(cell, account, is_member=False):
    node = cluster.Node(cell, f"{cell}-1", [account], gossip={})
    node.file, node.sealing_key = Path(node.directory, "identities.json"), Path(node.directory, "sealing.key")
    node.sealing_key.touch(0o600)
    node.sealing_key.write_text("07" * 32)
    node.extra = {"identities": {"file": str(node.file), "sealingKeyFile": str(node.sealing_key)}}
    if is_member:
        node.extra["cell"] = {"name": cell, "members": {node.name: node.peer_address}}
    return node


def declare(node, **fields):
    """Gives the file an account with a key, and returns that."""
    node.file.write_text(json.dumps({"version": 1, "accounts": [{"id": MOVED, "keys": [], "principals": []}]}))
    key = json.loads(busbar(None, "key", "create", "--principal", MOVED, "--identities", node.file, "--sealing-key-file", node.sealing_key, "--json"))
    node.file.write_text(json.dumps(json.loads(node.file.read_text()) | fields))
    return key["accessKeyId"], key["secretAccessKey"]


def call(node, key):
    session = harness.patient_session(*key, region_name=harness.REGION)
    return session.client("sts", endpoint_url=f"http://127.0.0.1:{node.ports['api']}").get_caller_identity()


def empty(node):
    node.file.write_text(json.dumps({"version": 1, "accounts": []}))


@pytest.mark.parametrize("is_member", [False, True])
def test_a_reload_fails_while_the_keys_of_a_moved_account_work(is_member):
    west, east = site("west", A, is_member), site("east", B)
    west.gossip["seeds"] = [east.peer_address]
    cluster._certificates("make-cluster-certs", "west/west-1=*@*", "east/east-1=*@*")
    key = declare(west)
    cluster.start_all([west, east])
    until("the cells know each other", lambda: all(len(node.states()) == 2 for node in (west, east)))
    busbar(west, "account", "move", MOVED, "--to", "east")
    busbar(west, "config", "reload")

    empty(west)
    for _ in range(2):
        assert f"`busbar tenant remove {MOVED}` in that cell" in busbar(west, "config", "reload", "--yes", status=1)
    assert "keeps its keys" in busbar(west, "config", "reload", "--disown")
    busbar(west, "config", "reload")
    call(east, key)


@pytest.mark.parametrize("remedy", ["remove", "disown"])
def test_a_reload_fails_while_the_keys_of_a_replaced_file_work(remedy):
    node = site("west", A)
    cluster._certificates("make-cluster-certs", "west/west-1=*@*")
    key = declare(node, cellVersion="1")
    node.start()
    empty(node)
    assert f"`busbar tenant remove {MOVED}`" in busbar(node, "config", "reload", "--yes", status=1)
    if remedy == "disown":
        busbar(node, "config", "reload", "--disown")
        call(node, key)
    else:
        busbar(node, "tenant", "remove", MOVED, "--yes")
        fails("InvalidClientTokenId", "", lambda: call(node, key))
    busbar(node, "config", "reload")
