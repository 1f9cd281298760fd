"""A node is killed at random moments while it archives, replays and expires events. Archives have exactly what was acknowledged.

Writers put events all the time. One archive keeps those that match for ever, another one for a day, and the clock goes on by a day
now and then. Each replay brings every event at least once that was acknowledged before it began.

Variables: BUSBAR_ROUNDS, the number of kills; BUSBAR_SEED, which gives their moments.
"""

import collections
import json
import os
import random
import subprocess
import sys
import threading
import time

import clock
import cluster
import harness
from harness import A, REGION, bus_arn, check, part, queue_arn, until

DAY = 86_400
# The messages of the queue live for 14 days.
MOST_DAYS = 10
ACTIVE_REPLAYS = 2
WRITERS = 3


class Trial:
    """A node, what it has acknowledged, and the replays that it has begun."""

    def __init__(self, dice):
        make = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../certs/make-cluster-certs")
        subprocess.run([make, cluster.CERTS, f"home/home-1={A}"], check=True, stdout=subprocess.DEVNULL)
        self.dice = dice
        self.node = cluster.Node("home", "home-1", [A], extra={"archives": {"gatherSeconds": 1}}).start()
        self.began = int(time.time())
        self.days = 0
        self.changed = threading.Condition()
        self.is_over = False
        self.put = set()
        # The day on which each event was acknowledged, by its key.
        self.acknowledged = {}
        # What was acknowledged before each replay began, by its name.
        self.replays = {}
        events, sqs = self.node.client("events", A), self.node.client("sqs", A)
        for name, days in (("ever", 0), ("day", 1)):
            events.create_archive(
                ArchiveName=name, EventSourceArn=bus_arn(A, "default"), EventPattern='{"source":["kept"]}', RetentionDays=days
            )
        self.url = harness.make_queue(sqs, A, "again", MessageRetentionPeriod=str(14 * DAY))
        pattern = '{"source":["kept"],"replay-name":[{"exists":true}]}'
        cluster.route(events, A, "default", "again", queue_arn(A, "again"), pattern)

    def write(self, writer):
        """Puts numbered events, most of which match. They count as acknowledged when the answer has come."""
        events, number = self.node.client("events", A), 0
        while not self.is_over:
            keys = [f"{writer}-{number + n}" for n in range(10)]
            number += len(keys)
            entries = [
                {
                    "Source": "kept" if n < 7 else "other", "DetailType": "numbered",
                    "Detail": json.dumps({"key": key, "filler": "x" * 400}),
                }
                for n, key in enumerate(keys)
            ]
            self.put.update(keys[:7])
            try:
                answer = events.put_events(Entries=entries)
            except Exception:  # noqa: BLE001 - the node is gone, or refuses: nothing was acknowledged
                threading.Event().wait(0.02)
                continue
            day = int(time.time()) // DAY
            with self.changed:
                self.acknowledged.update((k, day) for k, e in zip(keys[:7], answer["Entries"]) if e.get("EventId"))
                self.changed.notify_all()
            if not harness.LONG:
                # Every event is replayed and received in the end.
                threading.Event().wait(0.03)

    def await_more(self, count):
        with self.changed:
            goal = len(self.acknowledged) + count
            check(self.changed.wait_for(lambda: len(self.acknowledged) >= goal, timeout=60), f"no {count} further events")

    def start_replay(self):
        """Begins a replay of everything, unless enough are at work."""
        events, known = self.node.client("events", A), set(self.acknowledged)
        if len(events.list_replays(State="RUNNING")["Replays"]) >= ACTIVE_REPLAYS:
            return
        name = f"again-{len(self.replays)}"
        events.start_replay(
            ReplayName=name, EventSourceArn=f"arn:aws:events:{REGION}:{A}:archive/ever", EventStartTime=self.began - 60,
            EventEndTime=int(time.time()) + 60, Destination={"Arn": bus_arn(A, "default")},
        )
        self.replays[name] = known

    def next_day(self):
        self.days += 1
        clock.set_to(time.time() + DAY)

    def crash(self):
        """Kills the node while it works, and sometimes once more while it starts."""
        self.await_more(self.dice.randrange(10, 150))
        self.start_replay()
        threading.Event().wait(self.dice.uniform(0, 1.5))
        self.node.kill()
        if self.days < MOST_DAYS and self.dice.random() < 0.2:
            self.next_day()

    def exported(self, archive):
        """How often an archive has each event."""
        lines = self.node.run("archive", "export", archive).splitlines()
        return collections.Counter(json.loads(line)["detail"]["key"] for line in lines)

    def judge(self, archive, expected):
        """Checks that an archive has what it must have, nothing twice, and nothing that does not match."""
        found = self.exported(archive)
        missing = sorted(expected - set(found))
        check(not missing, f"{len(missing)} of {len(expected)} events are not in {archive}, for example {missing[:5]}")
        repeated = sorted(key for key, count in found.items() if count > 1)
        check(not repeated, f"{len(repeated)} of {len(found)} events are repeated in {archive}, for example {repeated[:5]}")
        check(set(found) <= self.put, f"{archive} has events that do not match")
        return found

    def judge_replays(self):
        """Returns the number of events that replays have brought, and how many of them were repetitions."""
        copies = collections.Counter()
        for body in harness.drain(self.node.client("sqs", A), self.url):
            event = json.loads(body)
            copies[event["replay-name"], event["detail"]["key"]] += 1
        for name, known in self.replays.items():
            missing = sorted(key for key in known if (name, key) not in copies)
            check(not missing, f"{name} did not bring {len(missing)} of {len(known)} events, for example {missing[:5]}")
        return sum(copies.values()), sum(copies.values()) - len(copies)

    def is_quiet(self):
        figures = self.node.metrics()
        return figures["busbar_store_unresolved_deliveries"] == 0 and figures["busbar_replays_active"] == 0


def main():
    clock.prepare()
    kills = harness.rounds(2, long=5)
    seed = int(os.environ.get("BUSBAR_SEED", str(random.SystemRandom().randrange(1 << 32))))
    print(f"seed {seed}, kills {kills}", file=sys.stderr)
    trial = Trial(random.Random(seed))
    writers = [threading.Thread(target=trial.write, args=(n,), daemon=True) for n in range(WRITERS)]
    for writer in writers:
        writer.start()
    for number in range(kills):
        part(f"kill {number + 1}")
        trial.crash()
        if trial.dice.random() < 0.3:
            trial.node.launch()
            threading.Event().wait(trial.dice.uniform(0, 0.6))
            trial.node.kill()
        trial.node.start()
    trial.await_more(50)
    trial.is_over = True
    for writer in writers:
        writer.join()

    part("accounting")
    until("everything is archived and replayed", trial.is_quiet, 60)
    found = trial.judge("ever", set(trial.acknowledged))
    today = int(time.time()) // DAY
    trial.judge("day", {key for key, day in trial.acknowledged.items() if day >= today - 1})
    replayed, repeats = trial.judge_replays()

    part("what is old expires, and nothing else")
    trial.node.stop()
    for _ in range(3):
        trial.next_day()
    trial.node.start()
    until("the events of the other days are gone", lambda: not trial.exported("day"))
    trial.judge("ever", set(found))
    trial.node.stop()
    figures = {
        "kills": kills, "acknowledged": len(trial.acknowledged), "archived": len(found), "days": trial.days,
        "replays": len(trial.replays), "replayed": replayed, "repeats": repeats, "seed": seed,
    }
    print("figures " + json.dumps(figures))


main()
