"""All paths of a cell work between two releases. Arguments: the earlier program, and who runs it: `cell` or `others`."""

import sys

import failover_scene  # First, because it prepares what the others read.
from cluster import BUSBAR
from harness import part, until

former, side = sys.argv[1:]
names = ["west-1", "west-2", "west-3"] if side == "cell" else ["east", "north", "shop", "worker"]
scene = failover_scene.Scene(dict.fromkeys(names, former))
seed, second, third = scene.cell.members

part("the configured member leads")
scene.lead(seed)
scene.measure(second, lambda: None)

if side == "cell":
    part("it is upgraded, and names a leader of the earlier release")
    seed.stop()
    seed.program = BUSBAR
    seed.start()
    scene.lead(third)
    scene.measure(second, lambda: None)
    for node in scene.peers.values():
        until(f"{node.name} knows the members", lambda n=node: n.get("/cluster")["remoteCells"])
