"""How fast a replay is, and what live events notice of it.

`rate`: PutEvents over HTTP/1.1 with ten events in each call, to a rule with a queue. Then an archive keeps the same events, and a
replay brings them to the same rule, until all are delivered.

`latency`: an event comes 100 times a second to the bus of a replay at full speed, and to the same bus without a replay, in turn.
Measured from the moment when its call was due until the answer, and until a consumer that waits for messages has the event.

Run by deploy/bench.
"""

import argparse
import asyncio
import json
import os
import statistics
import time

import boto3

import bench_put
from bench_fairness import FLOODER as ACCOUNT
from bench_fairness import KEYS, PATIENCE, REGION, SECRET, Call, Client, Node, ask, part_of, queue_arn, settle

GOAL_RATE, GOAL_P99 = 0.5, 1.1
CALLS_PER_SECOND = 100
CONSUMERS = 4
BUS = f"arn:aws:events:{REGION}:{ACCOUNT}:event-bus/default"
ARCHIVE = f"arn:aws:events:{REGION}:{ACCOUNT}:archive/bench"


class ReplayingNode(Node):
    """A node with an archive, whose events a rule sends to a queue."""

    def __init__(self, options, name):
        super().__init__(options, name, {}, archives={"gatherSeconds": 1})
        self.session = boto3.Session(KEYS[ACCOUNT], SECRET, region_name=REGION)
        self.requests = os.path.join(options.directory, "requests.log")
        self.replays = 0

    async def route(self, source):
        """A rule and a queue for the events of a source, both with its name."""
        statement = {
            "Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage",
            "Resource": queue_arn(ACCOUNT, source),
        }
        policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
        attributes = {"Policy": policy, "VisibilityTimeout": "43200"}
        await ask(self, ACCOUNT, "sqs", "CreateQueue", QueueName=source, Attributes=attributes)
        await ask(self, ACCOUNT, "events", "PutRule", Name=source, EventPattern=json.dumps({"source": [source]}))
        target = {"Id": "queue", "Arn": queue_arn(ACCOUNT, source)}
        await ask(self, ACCOUNT, "events", "PutTargets", Rule=source, Targets=[target])

    async def put(self, options, seconds):
        """Puts events as fast as the node takes them; returns how many it took in a second."""
        rows = await asyncio.to_thread(bench_put.load, self, options, "http/1.1", 8, seconds, self.requests)
        await settle(self)
        if any(row[1] != 200 for row in rows):
            raise SystemExit("calls were refused")
        span = max(row[0] + row[2] for row in rows) - min(row[0] for row in rows)
        return len(rows) * bench_put.ENTRIES / (span / 1e6)

    async def fill(self, options, seconds):
        """Creates the archive and fills it; returns the number of its events."""
        pattern = json.dumps({"source": ["bench"]})
        await ask(self, ACCOUNT, "events", "CreateArchive", ArchiveName="bench", EventSourceArn=BUS, EventPattern=pattern)
        before = self.metrics().get("busbar_events_accepted_total", 0)
        await self.put(options, seconds)
        count = self.metrics().get("busbar_events_accepted_total", 0) - before
        deadline = time.monotonic() + 60
        while (await ask(self, ACCOUNT, "events", "DescribeArchive", ArchiveName="bench"))["EventCount"] < count:
            if time.monotonic() > deadline:
                raise SystemExit("the archive does not get all events")
            await asyncio.sleep(0.1)
        # What is put from now on is not archived.
        await ask(self, ACCOUNT, "events", "UpdateArchive", ArchiveName="bench", EventPattern='{"source":["none"]}')
        return count

    async def start_replay(self):
        """Starts a replay of everything, and returns its name."""
        self.replays += 1
        name, now = f"bench-{self.replays}", int(time.time())
        await ask(
            self, ACCOUNT, "events", "StartReplay", ReplayName=name, EventSourceArn=ARCHIVE, EventStartTime=now - 3600,
            EventEndTime=now + 60, Destination={"Arn": BUS},
        )
        return name

    async def replay_until(self, is_over):
        """Replays everything again and again; cancels the last replay."""
        while not is_over():
            name = await self.start_replay()
            while (state := await self.state(name)) in ("STARTING", "RUNNING"):
                if is_over():
                    await ask(self, ACCOUNT, "events", "CancelReplay", ReplayName=name)
                    break
                await asyncio.sleep(0.05)
            if state == "FAILED":
                raise SystemExit("a replay failed")
        while self.metrics().get("busbar_replays_active", 0) > 0:
            await asyncio.sleep(0.05)
        await settle(self)

    async def state(self, name):
        return (await ask(self, ACCOUNT, "events", "DescribeReplay", ReplayName=name))["State"]


async def measure_rate(options, report):
    node = ReplayingNode(options, "rate")
    try:
        await node.route("bench")
        await node.put(options, 1)
        put, replayed = [], []
        for number in range(options.rounds):
            put.append(await node.put(options, options.seconds))
            if number == 0:
                count = await node.fill(options, options.seconds)
            started = time.monotonic()
            name = await node.start_replay()
            while (state := await node.state(name)) in ("STARTING", "RUNNING"):
                await asyncio.sleep(0.05)
            await settle(node)
            if state != "COMPLETED":
                raise SystemExit(f"the replay is {state}")
            replayed.append(count / (time.monotonic() - started))
    finally:
        node.stop()
    put, replayed = statistics.median(put), statistics.median(replayed)
    report("events/s of PutEvents", round(put))
    report("events/s of a replay", round(replayed))
    report("ratio of both", round(replayed / put, 2), GOAL_RATE, replayed / put >= GOAL_RATE)


class LiveEvents:
    """Events that come one by one, and their consumers."""

    def __init__(self, node):
        entry = {"Source": "live", "DetailType": "measured", "Detail": json.dumps({"note": "n" * 900})}
        self.call = Call(node, ACCOUNT, "events", "PutEvents", {"Entries": [entry]})
        body = {"QueueUrl": f"{node.http}/{ACCOUNT}/live", "MaxNumberOfMessages": 10, "WaitTimeSeconds": 1}
        self.receive = Call(node, ACCOUNT, "sqs", "ReceiveMessage", body)
        self.client = Client()
        # By the id of an event: when its call was due, and when a consumer had it.
        self.due, self.arrived = {}, {}
        self.answers = []
        self.is_over = False

    async def consume(self):
        while not self.is_over:
            status, body = await self.client.send(self.receive)
            now = time.monotonic()
            if status != 200:
                raise SystemExit(f"ReceiveMessage: {status} {body.decode()}")
            for message in json.loads(body).get("Messages", []):
                self.arrived[json.loads(message["Body"])["id"]] = now

    async def put(self, due):
        await asyncio.sleep(due - time.monotonic())
        status, body = await asyncio.wait_for(self.client.send(self.call), PATIENCE)
        self.answers.append((time.monotonic() - due) * 1000)
        answer = json.loads(body)
        if status != 200 or answer["FailedEntryCount"] > 0:
            raise SystemExit(f"a live event was refused: {status} {answer}")
        self.due[answer["Entries"][0]["EventId"]] = due

    async def run(self, seconds):
        """The milliseconds of each event until the answer, and until a consumer had it."""
        consumers = [asyncio.create_task(self.consume()) for _ in range(CONSUMERS)]
        start = time.monotonic() + 0.1
        await asyncio.gather(*[self.put(start + n / CALLS_PER_SECOND) for n in range(seconds * CALLS_PER_SECOND)])
        deadline = time.monotonic() + PATIENCE
        while not self.due.keys() <= self.arrived.keys():
            if time.monotonic() > deadline:
                raise SystemExit("live events do not arrive")
            await asyncio.sleep(0.05)
        self.is_over = True
        await asyncio.gather(*consumers)
        self.client.close()
        return self.answers, [(self.arrived[event] - due) * 1000 for event, due in self.due.items()]


async def measure_latency(options, report):
    node = ReplayingNode(options, "latency")
    # The p99 of each measurement, so that one moment in which the disk is slow does not decide.
    found = {False: ([], []), True: ([], [])}
    try:
        for source in ("bench", "live"):
            await node.route(source)
        await node.fill(options, options.seconds)
        # RocksDB goes on writing for a while, and the first calls create what all need.
        await LiveEvents(node).run(options.seconds)
        replayed = 0
        for number in range(options.rounds):
            # Which one is first changes, so that what grows with time counts for both.
            for is_replaying in (False, True) if number % 2 == 0 else (True, False):
                before = node.metrics().get("busbar_replayed_events_total", 0)
                live = asyncio.create_task(LiveEvents(node).run(options.seconds))
                if is_replaying:
                    await node.replay_until(live.done)
                for ends, times in zip(found[is_replaying], await live):
                    ends.append(part_of(times, 99))
                replayed += node.metrics().get("busbar_replayed_events_total", 0) - before
    finally:
        node.stop()
    report("events/s of the replay beside live events", round(replayed / options.rounds / options.seconds))
    for index, what in enumerate(("PutEvents", "a live event until its consumer has it")):
        alone, beside = (statistics.median(found[is_replaying][index]) for is_replaying in (False, True))
        report(f"ms of {what}, median p99", round(alone, 2))
        report("the same beside a replay", round(beside, 2))
        report("ratio of both", round(beside / alone, 2), GOAL_P99, beside / alone <= GOAL_P99)


def main():
    parser = argparse.ArgumentParser(
        prog="deploy/bench archive", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--busbar", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--directory", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    parser.add_argument("--part", choices=["rate", "latency"], help="one of both (both)")
    parser.add_argument("--seconds", type=int, default=6, help="of each measurement (6)")
    parser.add_argument("--rounds", type=int, default=5, help="measurements of each kind (5)")
    options = parser.parse_args()
    if min(options.seconds, options.rounds) < 1:
        parser.error("all numbers must be at least 1")
    os.makedirs(options.directory, exist_ok=True)

    def report(what, value, goal=None, reached=None):
        if options.json:
            found = {"benchmark": "replay", "what": what, "value": value, "goal": goal, "reached": reached}
            print(json.dumps(found), flush=True)
        else:
            verdict = "" if goal is None else f"  {goal:>5}  {'yes' if reached else 'NO'}"
            print(f"{what:56}{value:>10}{verdict}", flush=True)

    if not options.json:
        print(f"{'':56}{'result':>10}   goal  reached", flush=True)
    if options.part != "latency":
        asyncio.run(measure_rate(options, report))
    if options.part != "rate":
        asyncio.run(measure_latency(options, report))


if __name__ == "__main__":
    main()
