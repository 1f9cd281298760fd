"""A cell of three and a lone node are gateways for each other's tenants, while the cell changes its leader."""

import pathlib
import signal

import gateway_scene as scene  # First, because it prepares what the others read.

# isort: split
import cell_members
import harness
from gateway_scene import TENANT
from harness import A, part, until

cell = cell_members.Cell()
scene.issue(f"east/east={TENANT}+gateway", *(f"west/{m.name}={A}+gateway" for m in cell.members))
east = scene.hosting_node("east", [], gossip={"preset": "lan"}, extra=scene.documented_section())
key = scene.add_tenant(east, TENANT)
east.start()
for member in cell.members:
    ring = pathlib.Path(member.directory, "gossip.keys")
    ring.write_text(pathlib.Path(east.ring).read_text())
    gossip = {"host": member.host, "port": member.ports["peers"], "keyRing": str(ring), "seeds": [east.peer_address]}
    member.extra = {"gossip": gossip, **scene.documented_section()}
cell.start()
scene.await_route(east, scene.legacy_key(A))
scene.await_route(cell.await_active(), key)
for member in cell.members:
    scene.await_one_hop(member, [east, *cell.members], key)


def survive(fault):
    part(fault)
    leader = cell.await_whole()
    heir, standby = cell.others(leader)

    def apply():
        if fault == "handover":
            leader.run("cell", "hand-over", heir.name)
        else:
            leader.signal(signal.SIGKILL if fault == "kill" else signal.SIGSTOP)
        cell.await_active([heir, standby])

    inward, outward = scene.traffic(east, scene.legacy_key(A)), scene.traffic(standby, key)
    inward.during(lambda: outward.during(apply))
    print(f"{fault}: slowest PutEvents to the cell {inward.longest_put:.1f} s, through it {outward.longest_put:.1f} s")
    return leader


if harness.LONG:
    survive("handover")
    silent = survive("silence")
    silent.kill()
    silent.start()
survivors = cell.others(survive("kill"))

part("a standby relays while its cell has no leader")
leader = cell.await_active(survivors)
[standby] = [member for member in survivors if member is not leader]
scene.await_one_hop(standby, [east, *survivors], key)
leader.kill()
until("the standby has no leader", lambda: standby.metrics()["busbar_cell_has_active"] == 0, 60)
scene.await_one_hop(standby, [east, standby], key)
