"""A node is killed at random moments while many schedules come due. No time is lost, and each has one execution.

Several hundred one-time schedules share one second, as those do that people set to the full hour, and others follow in the
seconds after it. Schedules and rules for each minute take part when a minute begins. What goes directly to a queue comes once.
What an operation delivers may come again, with the same id, if the node was killed before it had noted the delivery.

Variables: BUSBAR_ROUNDS, the number of kills; BUSBAR_SEED, which gives their moments.
"""

import collections
import concurrent.futures
import datetime
import json
import os
import random
import subprocess
import sys
import threading
import time

import cluster
import harness
from harness import A, check, equal, part, queue_arn, until

KILLS = int(os.environ.get("BUSBAR_ROUNDS", "5"))
SEED = int(os.environ.get("BUSBAR_SEED", str(random.SystemRandom().randrange(1 << 32))))
KILLS_AT_ONCE = 10
AT_THE_HOUR = 400
EACH_SECOND = 40
EACH_MINUTE = 40
MINUTE = "cron(* * * * ? *)"
ROLE = f"arn:aws:iam::{A}:role/scheduler"
# Seconds within which a finished delivery is noted on disk. The store takes 200 ms, and a busy machine longer.
NOTED_WITHIN = 2
TEXT = "<aws.scheduler.scheduled-time> <aws.scheduler.execution-id>"

Copy = collections.namedtuple("Copy", "id sent")
dice = random.Random(SEED)


def iso(seconds):
    return datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S")


def is_separate(name):
    """Whether a schedule sends its message by an operation. Every other one does."""
    return not name.startswith("rule-") and int(name.rpartition("-")[2]) % 2 == 1


def pause(until_time):
    threading.Event().wait(max(0, until_time - time.time()))


class Trial:
    """A node with its schedules, and what came of them."""

    def __init__(self):
        make = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../certs/make-cluster-certs")
        subprocess.run([make, cluster.CERTS, f"home/home-1={A}"], check=True, stdout=subprocess.DEVNULL)
        self.node = cluster.Node("home", "home-1", [A]).start()
        sqs = self.node.client("sqs", A)
        self.url = harness.make_queue(sqs, A, "work")
        self.once = {}
        self.kept = set()
        self.kills = []
        self.lives = [time.time()]
        self.copies = collections.defaultdict(list)

    def create(self, scheduler, name, expression, deleted=False):
        """A schedule that sends its name to the queue: directly, in the write that ends the delivery, or by an operation."""
        text = f"{name} {TEXT}"
        if is_separate(name):
            call = json.dumps({"QueueUrl": f"/{A}/work", "MessageBody": text})
            target = {"Arn": "arn:aws:scheduler:::aws-sdk:sqs:sendMessage", "Input": call}
        else:
            target = {"Arn": queue_arn(A, "work"), "Input": text}
        scheduler.create_schedule(
            Name=name, ScheduleExpression=expression, FlexibleTimeWindow={"Mode": "OFF"},
            Target={**target, "RoleArn": ROLE}, ActionAfterCompletion="DELETE" if deleted else "NONE",
        )

    def create_minutes(self):
        """Schedules and rules that happen at the beginning of each minute."""
        scheduler, events = self.node.client("scheduler", A), self.node.client("events", A)
        self.began = time.time()
        self.minutes = [f"minute-{n}" for n in range(EACH_MINUTE)]
        for name in self.minutes:
            self.create(scheduler, name, MINUTE)
        self.rules = [f"rule-{n}" for n in range(EACH_MINUTE // 4)]
        for name in self.rules:
            events.put_rule(Name=name, ScheduleExpression=MINUTE)
            events.put_targets(Rule=name, Targets=[{"Id": "q", "Arn": queue_arn(A, "work")}])
        self.since = time.time()

    def create_once(self, hour, seconds):
        """One-time schedules for the full hour and the seconds around it."""
        times = [hour] * AT_THE_HOUR + [hour + n for n in range(-1, seconds) for _ in range(EACH_SECOND)]
        scheduler = self.node.client("scheduler", A)
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            made = []
            for moment in times:
                number = len(self.once)
                name, deleted = f"once-{number}", number % 4 < 2
                self.once[name] = iso(moment)
                if not deleted:
                    self.kept.add(name)
                made.append(pool.submit(self.create, scheduler, name, f"at({iso(moment)})", deleted))
            for each in made:
                each.result()

    def start(self):
        self.node.start()
        self.lives.append(time.time())

    def kill(self, moment):
        pause(moment)
        self.node.kill()
        self.kills.append(time.time())

    def crash_around(self, hour, count):
        """Kills the node `count` times from the full hour on: while it works, and while it starts."""
        self.kill(hour + dice.uniform(-0.2, 0.5))
        for _ in range(count - 1):
            if dice.random() < 0.7:
                self.start()
            else:
                self.node.launch()
            self.kill(time.time() + dice.uniform(0, 0.6))
        self.start()

    def read(self):
        """Notes what is in the queue, and deletes it."""
        sqs = self.node.client("sqs", A)
        while True:
            answer = sqs.receive_message(
                QueueUrl=self.url, MaxNumberOfMessages=10, MessageSystemAttributeNames=["SentTimestamp"]
            )
            messages = answer.get("Messages", [])
            if not messages:
                return
            for message in messages:
                body = message["Body"]
                if body.startswith("{"):
                    event = json.loads(body)
                    name, moment, number = event["resources"][0].rpartition("/")[2], event["time"], event["id"]
                else:
                    name, moment, number = body.split(" ")
                sent = int(message["Attributes"]["SentTimestamp"]) / 1000
                self.copies[name, moment.rstrip("Z")].append(Copy(number, sent))
            entries = [{"Id": str(n), "ReceiptHandle": m["ReceiptHandle"]} for n, m in enumerate(messages)]
            check("Failed" not in sqs.delete_message_batch(QueueUrl=self.url, Entries=entries), "a message stays")

    def times(self, begin, end):
        """Every time of a schedule, if those for each minute exist from `begin` on."""
        minutes = [iso(m * 60) for m in range(int(begin // 60) + 1, int(end // 60) + 1)]
        return set(self.once.items()) | {(name, m) for name in self.minutes + self.rules for m in minutes}

    def is_quiet(self):
        figures = self.node.metrics()
        return not any(value for key, value in figures.items() if key.startswith("busbar_deliveries_waiting{"))

    def judge(self):
        """Accounts for each time of each schedule."""
        expected = self.times(self.since, time.time())

        def all_arrived():
            self.read()
            return expected <= set(self.copies)

        try:
            until("every time has happened", all_arrived, 20)
        except AssertionError:
            lost = sorted(expected - set(self.copies))
            raise AssertionError(f"{len(lost)} of {len(expected)} times are lost, for example {lost[:5]}") from None
        until("deliveries end", self.is_quiet)
        self.read()
        self.judge_noted()
        surplus = set(self.copies) - self.times(self.began, time.time())
        check(not surplus, f"{len(surplus)} times that no schedule has, for example {sorted(surplus)[:5]}")
        repeats = self.judge_repeats().values()
        pages = self.node.client("scheduler", A).get_paginator("list_schedules").paginate(NamePrefix="once-")
        equal({each["Name"] for page in pages for each in page["Schedules"]}, self.kept, "schedules that stay")
        figures = {
            "kills": len(self.kills), "times": len(self.copies), "lost": 0, "repeats": sum(map(len, repeats)),
            "most repeats after one kill": max(map(len, repeats), default=0),
            "longest from a repeated delivery to the kill, ms": round(1000 * max(map(max, repeats), default=0)),
            "times while the node was down": sum(self.was_down(moment) for _, moment in self.copies), "seed": SEED,
        }
        print("figures " + json.dumps(figures))

    def judge_noted(self):
        """An orderly stop notes every finished delivery, however busy the machine is. None of them comes again."""
        before = {key: len(self.copies[key]) for key in self.once.items()}
        self.node.stop()
        self.start()
        until("deliveries end", self.is_quiet)
        self.read()
        equal([key for key, count in before.items() if len(self.copies[key]) != count], [], "repeated although noted")

    def judge_repeats(self):
        """Checks that only deliveries without a note were repeated; returns by kill how long before it each of them came."""
        repeats = collections.defaultdict(list)
        for (name, moment), copies in self.copies.items():
            copies.sort(key=lambda copy: copy.sent)
            equal(len({copy.id for copy in copies}), 1, f"ids of {name} at {moment}, {copies}")
            for first, second in zip(copies, copies[1:]):
                kill = min([k for k in self.kills if first.sent <= k <= second.sent], default=None)
                # A direct message is in the queue if and only if its delivery has ended.
                check(is_separate(name), f"{name} at {moment} was repeated, but one write delivers and notes it: {copies}")
                check(kill, f"{name} at {moment} was repeated without a kill: {copies}, kills {self.kills}")
                harness.timing(kill - first.sent < NOTED_WITHIN, f"{name} at {moment} was repeated although noted: {copies}, {kill}")
                repeats[kill].append(kill - first.sent)
        return repeats

    def was_down(self, moment):
        """Whether no node served at a time."""
        moment = datetime.datetime.fromisoformat(moment + "+00:00").timestamp()
        return max([k for k in self.kills if k <= moment], default=0) > max(t for t in self.lives if t <= moment)


def main():
    print(f"seed {SEED}, kills {KILLS}", file=sys.stderr)
    trial = Trial()
    trial.create_minutes()
    left = KILLS
    while left > 0:
        count = min(left, KILLS_AT_ONCE)
        left -= count
        # A long trial goes on from minute to minute; a short one does not wait for the next.
        hour = (int(time.time() + 15) // 60 + 1) * 60 if KILLS > KILLS_AT_ONCE else int(time.time()) + 5
        part(f"schedules for {iso(hour)}")
        trial.create_once(hour, count + 2)
        part(f"{count} kills")
        trial.crash_around(hour, count)
        pause(hour + count + 2)
    part("accounting")
    trial.judge()


main()
