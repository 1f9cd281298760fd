"""Subscribers read a long past beside live events, through a SIGKILL of the leader on either side. The argument is the number of events.

The cell of three `west` and the single node `east` each subscribe to a bus of the other. East's events cross a slow link.
"""

import json
import pathlib
import re
import sys

import cell_members  # First, because it prepares what the others read.
import cluster
from harness import A, B, check, equal, part, queue_arn, until
from retained_scene import HORIZON, Team, share
from slow_relay import SlowLink

EVENTS = int(sys.argv[1])
SAMPLE = 100
GROWTH_BYTES = 400 << 20


class AtMember:
    """Gives a team clients with boto3's own retries."""

    def __init__(self, member):
        self.member = member

    def client(self, service, _):
        return self.member.service(service)


def figure(node, file, name):
    return int(re.search(rf"{name}:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/{file}").read_text())[1])


def written_for(numbers):
    before = figure(east, "io", "write_bytes")
    fill(teams[B], buses[B], numbers)
    return figure(east, "io", "write_bytes") - before


def fill(team, bus, numbers):
    for start in range(0, len(numbers), 100):
        entries = [
            {"Source": "shop", "DetailType": "order", "Detail": json.dumps({"n": n, "rest": n % SAMPLE})} for n in numbers[start : start + 100]
        ]
        equal(team.events.put_events(EventBusArn=bus, Entries=entries)["FailedEntryCount"], 0)


def only(**detail):
    return {"FilterConfiguration": {"Filters": [{"Scope": "DATA", "Pattern": json.dumps({"detail": detail})}]}}


def size(account, url):
    attributes = teams[account].sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["ApproximateNumberOfMessages"])
    return int(attributes["Attributes"]["ApproximateNumberOfMessages"])


cell, east = cell_members.Cell(), cluster.Node("east", "east", [B])
link = SlowLink(east.ports["peers"], downstream=2_000_000)
way = east.as_cell
way["nodes"][0]["address"] = f"127.0.0.1:{link.port}"
east.cells = [cell.members[0].as_cell]
for member in cell.members:
    member.cells = [way]
cluster._certificates("make-cluster-certs", *(f"{node.cell}/{node.name}={node.accounts[0]}" for node in [*cell.members, east]))
east.start()
leader = cell.start().await_whole()
teams = {A: Team(AtMember(cell.others(leader)[0]), A), B: Team(east, B)}
other = {A: B, B: A}
buses = {account: team.events.create_event_bus(Name="orders")["EventBusArn"] for account, team in teams.items()}
for account, team in teams.items():
    share(team, buses[account], other[account])

part("1,000 paused subscribers add no writes")
alone = written_for(range(2_000))
teams[B].sqs.create_queue(QueueName="later")
target = {"TargetArn": queue_arn(B, "later"), "RoleArn": teams[B].role}
for number in range(1_000):
    teams[B].events.create_subscriber(Name=f"paused-{number}", EventBusArn=buses[B], InvokeConfiguration=target, State="STOPPED")
beside = written_for(range(2_000, 4_000))
print(f"2,000 events wrote {alone} bytes alone, and {beside} beside the subscribers")
# A copy for each would be 1,000 times as much.
check(beside < 2 * alone + (4 << 20), alone, beside)

part(f"{EVENTS} events on each bus")
fill(teams[B], buses[B], range(4_000, EVENTS))
fill(teams[A], buses[A], range(EVENTS))
resident = {node: figure(node, "status", "VmRSS") << 10 for node in [*cell.members, east]}

part("they are read beside live events, and each side loses its leader")
whole, sampled, live = {}, {}, {}
for account, team in teams.items():
    bus = buses[other[account]]
    live[account] = team.subscribe("live", bus, **only(rest=[{"exists": False}]))[1]
    sampled[account] = team.subscribe("sampled", bus, **HORIZON, **only(rest=[0]))[1]
    whole[account] = team.subscribe("whole", bus, **HORIZON, **only(rest=[{"exists": True}]))[1]


def pass_live_event(number):
    for account, team in teams.items():
        team.publish(buses[account], [number])
        teams[other[account]].expect(live[other[account]], [number])


def check_memory(node):
    growth = (figure(node, "status", "VmHWM") << 10) - resident[node]
    print(f"{node.name} has grown by {growth >> 20} MB")
    check(growth < GROWTH_BYTES, node.name, growth)


def await_share(share_of_events):
    count = int(share_of_events * EVENTS)
    until(f"{count} events have arrived", lambda: all(size(account, url) >= count for account, url in whole.items()), 120 + EVENTS // 500)


pass_live_event(1)
await_share(0.2)
check_memory(leader)
check(size(A, whole[A]) < EVENTS, "the past was read before the first SIGKILL")
leader.kill()
cell.await_active(cell.others(leader))
pass_live_event(2)
await_share(0.6)
check_memory(east)
east.kill()
east.start()
pass_live_event(3)
await_share(1)
check_memory(east)

part("each has arrived once")
pass_live_event(4)
for account, team in teams.items():
    team.expect(sampled[account], range(0, EVENTS, SAMPLE))
    equal([size(account, url[account]) for url in (whole, sampled, live)], [EVENTS, 0, 0])
