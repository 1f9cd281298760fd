"""A gateway's cell has a member of the program in the argument, first as a standby and then as its leader. The hosting cell runs it too."""

import sys

import gateway_scene as scene  # First, because it prepares what the others read.

# isort: split
import cell_members
import cluster
from gateway_scene import TENANT, client
from harness import A, equal, part

cell = cell_members.Cell()
scene.issue("east/east=*", *(f"west/{member.name}={A}+gateway" for member in cell.members))
east = scene.hosting_node("east", [], gossip={"preset": "lan"})
key = scene.add_tenant(east, TENANT)
cell.gossip_with(east)
for member in cell.members:
    member.extra["gossip"]["seeds"] = [east.peer_address]
    member.extra |= scene.documented_section()
for node in (east, *cell.members):
    node.program = sys.argv[1]
east.start()
former = cell.start().await_whole()
first, second = cell.others(former)


def upgrade(member):
    member.stop()
    member.program = cluster.BUSBAR
    member.start()


part("a standby passes calls to a leader that has no routes for it")
upgrade(first)
equal(cell.await_whole(), former)
scene.await_route(first, key)
equal(scene.count_hops(cell.members, client(first, "events", key).list_rules), {first.name: 1, former.name: 1})

part("the upgraded majority takes over, and only the old standby takes two hops")
scene.traffic(first, key).during(lambda: (upgrade(second), cell.await_active([first, second])))
leader = cell.await_whole()
[standby] = cell.others(former, leader)
scene.await_one_hop(standby, [leader, standby], key)
equal(scene.count_hops([leader, standby], client(former, "events", key, None).list_rules), {leader.name: 1})
