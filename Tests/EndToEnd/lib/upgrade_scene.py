"""What the tests share that set the current program beside the last release."""

import json
from pathlib import Path

import cluster
import harness
from cell_members import Cell
from harness import REGION, A, B, until
from operator_commands import busbar, run
from prerequisites import last_release


def store_format(node):
    return int(Path(node.directory, "data/format").read_text().split()[-1])


def upgrade(member):
    member.stop()
    member.program = cluster.BUSBAR
    member.start()
    until("the cell is whole", lambda: run(member, "cell", "status").returncode == 0, 60)


def mixed_cell(**settings):
    """Returns a cell, its upgraded leader, and the two members that run the last release."""
    cell = Cell()
    cluster.issue(cell.members)
    for member in cell.members:
        member.program = last_release()
        member.extra |= settings
    last = cell.start().await_active()
    first, second = cell.others(last)
    upgrade(first)
    busbar(first, "cell", "hand-over", first.name)
    cell.await_active([first])
    return cell, first, second, last


def add_tenant(node, account):
    words = ["tenant", "add", account, "--json", "--endpoint", "http://127.0.0.1", "--config", node._write_configuration()]
    key = json.loads(busbar(None, *words, executable=node.program))
    return harness.patient_session(key["accessKeyId"], key["secretAccessKey"], region_name=REGION)


def two_cells(program, west_settings, east_settings):
    """Returns a cell with the account A, one of this program to which it could move, and the account's session."""
    west = cluster.Node("west", "west-1", ["*"], gossip={}, extra=dict(west_settings))
    east = cluster.Node("east", "east-1", ["*"], gossip={"seeds": [west.peer_address]}, extra=dict(east_settings))
    east.program = program
    cluster.issue([west, east])
    for node, resident in ((west, "555566667777"), (east, B)):
        node.accounts = []
        Path(node.directory, "data").mkdir()
        node.extra["identities"] = {"file": f"{node.directory}/data/identities.json", "sealingKeyFile": f"{node.directory}/sealing"}
        add_tenant(node, resident)
    session = add_tenant(west, A)
    cluster.start_all([west, east])
    until("the cells know each other", lambda: west.states().get("east-1") == east.states().get("west-1") == "alive")
    return west, east, session
