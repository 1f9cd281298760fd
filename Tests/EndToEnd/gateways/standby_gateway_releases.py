"""A gateway's cell has a member of the program in the argument, first as a standby and then as its leader. The hosting cell runs it too."""

import sys

import gateway_scene as scene  # First, because it prepares what the others read.

# isort: split
import cell_members
from gateway_scene import TENANT, client
from harness import A, equal, part, until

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
heir, standby = cell.others(former)
for member in (heir, standby):
    member.stop()
    member.program = scene.cluster.BUSBAR
    member.start()
    cell.await_whole()

part("a standby passes calls to a leader that has no routes for it")
equal(cell.await_whole(), former)
scene.await_route(standby, key)
equal(scene.count_hops(cell.members, client(standby, "events", key).list_rules), {standby.name: 1, former.name: 1})

part("under a new leader, only the old standby takes two hops")
scene.traffic(standby, key).during(lambda: (former.run("cell", "hand-over", heir.name), cell.await_active([heir])))
scene.await_one_hop(standby, [heir, standby], key)
until("the former leader stands by", lambda: cell.await_whole() is heir, 60)
equal(scene.count_hops([heir, standby], client(former, "events", key, None).list_rules), {heir.name: 1})
