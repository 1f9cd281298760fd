"""A cell of three behind a gateway, for large uploads."""

import gateway_scene  # First, because it prepares what the others read.

# isort: split
import random
import zipfile

import botocore.config
import cell_members
import cluster
from deployed_scene import zipped
from harness import A, B

PATIENT = botocore.config.Config(read_timeout=600, retries={"total_max_attempts": 1})


def start():
    """Returns the cell, and the nodes at which a client can arrive."""
    cell = cell_members.Cell()
    gateway_scene.issue("door/door=+gateway", *(f"west/{member.name}={A},{B}" for member in cell.members))
    door = cluster.Node("door", "door", [], gossip={"preset": "lan"}, extra=gateway_scene.documented_section()).start()
    cell.gossip_with(door)
    for member in cell.members:
        member.accounts = [A, B]
        member.extra["gossip"]["seeds"] = [door.peer_address]
    cell.start()
    leader = cell.await_whole()
    return cell, {"leader": leader, "standby": cell.others(leader)[0], "gateway": door}


def client(node, service="lambda", account=A):
    return gateway_scene.client(node, service, gateway_scene.legacy_key(account), PATIENT)


def large_zip(size, response):
    """A zip of exactly this size, whose handler returns `response`."""
    files = {"app.py": f"def handler(event, context): return {response!r}", "ballast": b""}
    files["ballast"] = random.Random(1).randbytes(size - len(zipped(files, zipfile.ZIP_STORED)))
    return zipped(files, zipfile.ZIP_STORED)
