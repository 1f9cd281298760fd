"""Messages of subscribers that are only in memory, and share their bodies, outlast a restore, a move and the deletion of their bus."""

import os
import shutil
import subprocess

import cluster
from harness import WORK, A, B, equal, part, until
from retained_scene import Team, Tenant, make_node, share

BACKUP = os.path.join(WORK, "backup")


def size(account):
    names = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
    return sum(map(int, teams[account].sqs.get_queue_attributes(QueueUrl="orders", AttributeNames=names)["Attributes"].values()))


def fill():
    """Gives both queues new messages, and returns their numbers. Those of a queue whose consumer has just asked stay in memory for a while."""
    numbers = [next(counter) for _ in range(20)]
    for team in teams.values():
        equal(team.sqs.receive_message(QueueUrl="orders").get("Messages"), None)
    teams[A].publish(bus, numbers)
    until("both queues have the events", lambda: size(A) == size(B) == len(numbers))
    return numbers


def fill_memory(node):
    """On a busy machine, the messages may get their rows before anybody has seen them in memory."""
    found = []

    def is_in_memory():
        for team in teams.values():
            team.expect("orders", found)
        found[:] = fill()
        return node.metrics()["busbar_store_resident_bytes"] > 0

    until("messages are in memory", is_in_memory)
    return found


def expect(numbers):
    for account, team in teams.items():
        team.expect("orders", numbers)
        equal(size(account), 0)


cluster._certificates("make-cluster-certs", "east/east-1=*", "north/north-1=*")
east = make_node("east", "555566667777", [])
tenants = {account: Tenant(account, east) for account in (A, B)}
east.start()
north = make_node("north", "777788889999", [east.peer_address])
# The first tenant gives a node its sealing key.
Tenant("888899990000", north)
north.start()
teams = {account: Team(tenant, account) for account, tenant in tenants.items()}
counter = iter(range(1 << 30))
bus = teams[A].events.create_event_bus(Name="orders")["EventBusArn"]
share(teams[A], bus, B)
for team in teams.values():
    team.subscribe("orders", bus)

part("a backup has the copies of one subscriber, after the other has deleted its own")
numbers = fill_memory(east)
teams[A].expect("orders", numbers)
east.run("backup", BACKUP)
east.kill()
data = os.path.join(east.directory, "data")
shutil.rmtree(data)
subprocess.run([cluster.BUSBAR, "restore", BACKUP, "--data", data], check=True, timeout=120)
east.start()
teams[B].expect("orders", numbers)
expect(fill())

until("the cells know each other", lambda: east.states().get("north-1") == north.states().get("east-1") == "alive")
for account, whose in ((B, "subscriber"), (A, "owner")):
    part(f"the {whose} moves")
    numbers = fill_memory(east)
    east.run("account", "move", account, "--to", north.cell)
    tenants[account].node = north
    teams[account] = Team(tenants[account], account, teams[account].role)
    expect(numbers)

part("the owner deletes the bus")
numbers = fill_memory(north)
for team in teams.values():
    for subscriber in team.events.list_subscribers()["Subscribers"]:
        if team.account in subscriber["SubscriberArn"]:
            team.events.delete_subscriber(SubscriberArn=subscriber["SubscriberArn"])
teams[A].events.delete_event_bus(EventBusArn=bus)
north.kill()
north.start()
expect(numbers)
