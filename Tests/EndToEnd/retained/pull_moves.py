"""The receipts, IDs and receive counts of a pull queue outlast a move of its account, and of the bus's owner."""

import cluster
from harness import A, B, equal, part, until
from pull_scene import PullQueue, fill, numbers
from retained_scene import Team, Tenant, make_node, share

cluster._certificates("make-cluster-certs", "east/east-1=*", "north/north-1=*")
east = make_node("east", "555566667777", [])
tenants = {account: Tenant(account, east) for account in (A, B)}
east.start()
north = make_node("north", "777788889999", [east.peer_address])
# The first tenant gives a node its sealing key.
Tenant("888899990000", north)
north.start()
teams = {account: Team(tenant, account) for account, tenant in tenants.items()}
bus = teams[B].events.create_event_bus(Name="orders")["EventBusArn"]
share(teams[B], bus, A)
queue = PullQueue(teams[A], "orders", bus)
until("the cells know each other", lambda: east.states().get("north-1") == north.states().get("east-1") == "alive")

for first, account, whose in ((0, A, "subscriber"), (20, B, "owner")):
    part(f"the {whose} moves")
    fill(teams[B].events, bus, range(first, first + 20))
    held = queue.receive(6)
    queue.delete(held[:2])
    east.run("account", "move", account, "--to", north.cell)
    tenants[account].node = north
    teams[account] = Team(tenants[account], account, teams[account].role)
    queue.team = teams[A]
    queue.await_counts(14, 4)
    queue.delete(held[2:5])
    queue.release(held[5:])
    rest = queue.receive(15)
    equal(sorted(numbers(rest)), list(range(first + 5, first + 20)))
    counts = {message["MessageId"]: message["Attributes"]["ApproximateReceiveCount"] for message in rest}
    equal(counts.pop(held[5]["MessageId"]), "2")
    equal(set(counts.values()), {"1"})
    queue.delete(rest)
    queue.await_counts(0, 0)
