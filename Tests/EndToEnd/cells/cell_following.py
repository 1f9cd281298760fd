"""Other cells, an edge and a worker that know one member of a cell follow its leader."""

import signal

import failover_scene  # First, because it prepares what the others read.
from harness import check, equal, part, until

scene = failover_scene.Scene()
seed, second, third = scene.cell.members
edge = scene.peers["edge"]


def expect_followers(leader):
    for node in scene.peers.values():
        until(f"{node.name} follows", lambda n=node: [c["leader"] for c in n.get("/cluster")["remoteCells"]] == [leader.uri])
    states = {name: value for name, value in edge.metrics().items() if name.startswith("busbar_uplink_up")}
    check(len(states) >= len(edge.uplink["seeds"]), states)
    equal(set(states.values()), {1}, states)


part("a member leads that nobody was told of")
scene.lead(third)
scene.measure(second, lambda: None)
expect_followers(third)

part("the only configured member takes over, and falls silent")
scene.measure(second, lambda: scene.lead(seed))
delays = scene.measure(second, lambda: (seed.signal(signal.SIGSTOP), scene.cell.await_active([second, third])))
leader = scene.cell.await_active([second, third])
expect_followers(leader)

part("the other nodes restart while that member is down")
seed.kill()
for peer in scene.peers.values():
    peer.kill()
    peer.start()
scene.measure(second, lambda: None)
expect_followers(leader)

part("an edge with all members as seeds reports no uplink as down")
edge.stop()
edge.uplink = {"seeds": [member.peer_address for member in scene.cell.members]}
edge.start()
scene.measure(second, lambda: None)
expect_followers(leader)
print(f"figures longest delay of any path after a silent loss={max(delays.values()):.2f} s", flush=True)
