"""A cell and an edge of the program in the argument behind a gateway. Then they are upgraded."""

import sys

import gateway_scene as scene  # First, because it prepares what the others read.

# isort: split
from gateway_scene import TENANT, client, legacy_key
from harness import A, B

scene.issue("east/east=*", f"shop/shop={B}")
door = scene.start_gateway()
east = scene.hosting_node("east", [A], gossip={"seeds": [door.peer_address]})
shop = scene.hosting_node("shop", [], peers=False, uplink={"seeds": [door.peer_address]})
east.program = shop.program = sys.argv[1]
keys = {east: scene.add_tenant(east, TENANT), shop: scene.add_tenant(shop, B)}
for node in keys:
    node.start()


client(door, "events", legacy_key(A)).list_rules()
for node, key in keys.items():
    client(node, "events", key).list_rules()
    client(door, "events", key).list_rules()
    node.stop()
    node.program = door.program
    node.start()
    client(door, "events", key).list_rules()
client(door, "events", legacy_key(A)).list_rules()
