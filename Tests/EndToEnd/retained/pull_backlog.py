"""Four workers drain a pull queue in the order of its groups while one group is stuck, through a SIGKILL of the leader on either side.

The argument is the number of events. The cell of three `west` consumes a bus of the single node `east`, and the other way round, so that each
SIGKILL hits the owner of one queue and the subscriber of the other.
"""

import concurrent.futures
import pathlib
import re
import sys
import threading

import cell_members  # First, because it prepares what the others read.
import cluster
from botocore.exceptions import BotoCoreError, ClientError
from harness import A, B, check, equal, part, until
from pull_scene import PullQueue, fill, number, receipts
from retained_scene import Team, share

EVENTS = int(sys.argv[1])
GROUPS = 100
STUCK = 0
GROWTH_BYTES = 400 << 20
# A response that a SIGKILL has cut off leaves its messages hidden for so long.
VISIBILITY_SECONDS = 30
PATIENCE = 180 + EVENTS // 500


class AtMember:
    """Gives a team clients with boto3's own retries."""

    def __init__(self, member):
        self.member = member

    def client(self, service, _):
        return self.member.service(service)


def memory(node, name):
    return int(re.search(rf"{name}:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]) << 10


def check_memory(node):
    growth = memory(node, "VmHWM") - resident[node]
    print(f"{node.name} has grown by {growth >> 20} MB")
    check(growth < GROWTH_BYTES, node.name, growth)


class Workers:
    """The consumers of one queue. They hold the first message of the stuck group, and never delete it."""

    def __init__(self, queue):
        self.queue, self.lock = queue, threading.Lock()
        self.next = list(range(GROUPS))
        self.deleted = bytearray(EVENTS)
        self.count, self.repeats, self.limit, self.is_stuck = 0, 0, 0, True
        self.held = []

    def work(self):
        while not is_over.is_set():
            if self.count >= self.limit:
                is_over.wait(0.05)
                continue
            try:
                self.handle(self.queue.poll(VisibilityTimeout=VISIBILITY_SECONDS, MessageSystemAttributeNames=[]))
            except (BotoCoreError, ClientError):
                is_over.wait(0.2)

    def handle(self, messages):
        done = []
        with self.lock:
            for message in messages:
                n = number(message)
                check(not self.deleted[n], f"{n} has come back after its deletion")
                if self.is_stuck and n % GROUPS == STUCK:
                    self.held.append(n)
                    continue
                check(n <= self.next[n % GROUPS], f"{n} has overtaken {self.next[n % GROUPS]}")
                if n == self.next[n % GROUPS]:
                    self.next[n % GROUPS] += GROUPS
                    self.count += 1
                else:
                    self.repeats += 1
                done.append((n, message))
        if done:
            response = self.queue.team.sqs.delete_message_batch(QueueUrl=self.queue.name, Entries=receipts([message for _, message in done]))
            for entry in response.get("Successful", []):
                self.deleted[done[int(entry["Id"])][0]] = 1


def await_count(count, limit):
    """The workers go on up to `limit`, so that they are busy at the next SIGKILL and still leave a part for afterwards."""

    def is_reached():
        for future in futures:
            if future.done():
                future.result()
        return all(workers.count >= count for workers in crews)

    for workers in crews:
        workers.limit = limit
    until(f"{count} events are done", is_reached, PATIENCE)


cell, east = cell_members.Cell(), cluster.Node("east", "east", [B])
east.cells = [cell.members[0].as_cell | {"nodes": [member.as_cell["nodes"][0] for member in cell.members]}]
for member in cell.members:
    member.cells = [east.as_cell]
cluster._certificates("make-cluster-certs", *(f"{node.cell}/{node.name}={node.accounts[0]}" for node in [*cell.members, east]))
east.start()
leader = cell.start().await_whole()
teams = {A: Team(AtMember(cell.others(leader)[0]), A), B: Team(east, B)}

part(f"{EVENTS} events on each bus")
crews = []
for owner, account in ((A, B), (B, A)):
    bus = teams[owner].events.create_event_bus(Name="orders")["EventBusArn"]
    share(teams[owner], bus, account)
    fill(teams[owner].events, bus, range(EVENTS), GROUPS)
    crews.append(Workers(PullQueue(teams[account], "orders.fifo", bus)))
resident = {node: memory(node, "VmRSS") for node in [*cell.members, east]}
free = EVENTS - len(range(STUCK, EVENTS, GROUPS))
is_over = threading.Event()

with concurrent.futures.ThreadPoolExecutor(8) as pool:
    futures = [pool.submit(workers.work) for workers in crews for _ in range(4)]
    try:
        part("the cell loses its leader")
        await_count(free // 5, free * 2 // 5)
        check_memory(leader)
        leader.kill()
        successor = cell.await_active(cell.others(leader))

        part("the single node is killed")
        await_count(free * 3 // 5, free * 4 // 5)
        check_memory(east)
        east.kill()
        east.start()

        part("all other groups end while one is stuck")
        await_count(free, EVENTS + 1)
        for workers in crews:
            equal((workers.count, workers.held[0]), (free, STUCK))

        part("the stuck group follows")
        for workers in crews:
            # Only a whole batch may change, or a later event of the group would be done before an earlier one.
            with workers.lock:
                workers.is_stuck = False
        await_count(EVENTS, EVENTS + 1)
        for workers in crews:
            workers.queue.await_counts(0, 0)
            print(f"{workers.repeats} events were repeated")
    finally:
        is_over.set()
for future in futures:
    future.result()
for node in (successor, east):
    check_memory(node)
