"""Sends generated inputs to a node with 1 GB, and checks their steps and memory (docs/internals/end-to-end-tests.md).

Each episode follows from its seed. It creates one resource of each kind, makes costly calls, and deletes what it has made.
"""

import argparse
import collections
import itertools
import json
import os
import re
import sys
import threading
import time
from urllib.parse import urlsplit

import declared_shapes
import harness
import input_languages as languages
from capped_node import CATALOG_MEGABYTES
from harness import B
from input_generator import (
    BODY_BYTES,
    TARGETS,
    Generator,
    language,
    places,
    renumbered,
    weight,
)
from input_scene import REMOVES, Scene, leaves, parsed
from measured_node import (
    MEMORY,
    STEPS,
    Failure,
    MeasuredNode,
    figures,
    start_destination,
)

Scale = collections.namedtuple("Scale", "calls room resources traffic seconds policies")
SLICE = Scale(calls=40, room=100_000, resources=8, traffic=100_000, seconds=1, policies=2)
FULL = Scale(calls=100, room=BODY_BYTES, resources=225, traffic=2_000_000, seconds=6, policies=20)
SLICE_EPISODES = 5

# What one call may take: its own budget of steps, and one for the background work that it starts.
CALL_STEPS = 2 * 50_000_000
# Matching a large event may take more: so many steps for each byte, up to a maximum.
EVENT_STEPS = (1_000, 500_000_000)
CALL_BYTES, BYTES_PER_BYTE = 256 << 20, 200
# Authorization comes before expensive work.
UNAUTHORIZED_BYTES = 32 << 20
# Resident memory beside the resources: the store's buffers, and what the allocator has not returned yet of the largest request.
SLACK_MEGABYTES, SLACK_PER_BYTE = 96, 10
# Some resources outlive an episode: keys, replays, tombstones, and the targets of events that still wait. They may take this many
# bytes in the ledger, and more for each byte of the requests that made them.
KEPT_BYTES, KEPT_PER_BYTE = 4_096, 50
# The parts of all operations that must get past validation and authorization in the tour, overall and in each service.
COVERAGE, SERVICE_COVERAGE = 0.85, 0.5


class Episode(Scene):
    def __init__(self, seed):
        generator = Generator(accepted, destination=f"http://{destination}/", issuer=f"https://{destination}", broker=f"mqtt://{destination}")
        super().__init__(seed, operations, attempts, generator)
        self.made, self.hooks = [], {}
        self.is_quiet, self.last, self.largest, self.kept = True, "", 0, KEPT_BYTES

    def report(self, fault):
        findings.append(f"seed {self.seed}: {fault}, in {self.last}")
        print(findings[-1], flush=True)

    def send(self, name, request, key=None, service=None, is_costly=False):
        """Sends a request, and checks what it took."""
        size = len(request[2])
        figures.inputs += 1
        self.largest = max(self.largest, size)
        headers = {name: value[:60] for name, value in request[3].items()}
        node.activity = f"seed {self.seed}, {name}"
        self.last = f"{name}: {request[0]} {request[1][:200]} {headers} {request[2][:700]}{f'... ({size} bytes)' * (size > 700)}"
        is_counted = is_costly and self.is_quiet and node.counts_steps
        steps = sum(node.series(STEPS).values()) if is_counted else 0
        allocated, used, start = node.allocated(), node.cpu_seconds(), time.monotonic()
        status, response = node.send(*request, key, service)
        allocated = node.allocated() - allocated
        steps = sum(node.series(STEPS).values()) - steps if is_counted else 0
        if options.verbose:
            print(f"{status} {allocated >> 20} MB, {steps} steps, {node.cpu_seconds() - used:.2f} of {time.monotonic() - start:.2f} s: {self.last} -> {response[:300]!r}", flush=True)
        if self.is_quiet and allocated > (UNAUTHORIZED_BYTES if key is self.keys.get("none", "") else CALL_BYTES) + BYTES_PER_BYTE * size:
            self.report(f"{allocated >> 20} MB allocated")
        if steps > CALL_STEPS + (min(EVENT_STEPS[0] * size, EVENT_STEPS[1]) if "PutEvents" in name else 0):
            self.report(f"{steps} steps")
        return status, response

    def call(self, operation, fields, key="root", is_costly=False):
        """Returns whether the call succeeded."""
        request = operation.request(fields)
        if is_costly and self.chance.random() < (0.5 if key == "heavy" else 0.1):
            request[3]["user-agent"] = "a" * min(30_000 - len(request[1]), scale.room // 20)
        status, response = self.send(f"{operation.id} by {key}", request, self.keys[key], operation.signing_name, is_costly)
        reached.add(operation.id)
        if not 200 <= status < 300 or re.search(r'"FailedEntryCount":[1-9]', response):
            return False
        succeeded.add(operation.id)
        if operation.effect == "change" and not REMOVES.match(operation.name) and (not operation.opposite or "Targets" in fields):
            self.kept += KEPT_PER_BYTE * len(request[2])
        found = parsed(response)
        self.generator.learn(found)
        if operation.opposite:
            self.made.append((operation, fields, found))
        if "Secret" in dict(found) and "Url" in dict(found):
            self.hooks[urlsplit(dict(found)["Url"]).path] = dict(found)["Secret"]
        return True

    def tour(self):
        """Finds a valid call for each operation, and an order in which the resources can be made."""
        self.prepare(policies=1)
        for _ in range(2):
            creations.extend(each for each in operations.values() if each.opposite and each not in creations and self.search(each))
        others = [each for each in operations.values() if not each.opposite and not REMOVES.match(each.name)]
        for operation in sorted(others, key=lambda each: (not each.name.startswith(("Create", "Put", "Send", "Start")), each.effect == "read")):
            self.search(operation)
        for operation in operations.values():
            if operation.id not in attempts and not REMOVES.match(operation.name):
                self.search(operation)
        undone = {each.opposite for each in creations}
        for operation in operations.values():
            if REMOVES.match(operation.name) and operation not in undone:
                self.search(operation)
        harness.check(not node.counts_steps or all(sum(node.series(name).values()) for name in (STEPS, MEMORY)), "nothing is counted")
        self.delete()

    def delete(self):
        """Undoes each creation. The fields come from its request and its response."""
        self.is_quiet = False
        for _ in range(2):
            self.made = [made for made in reversed(self.made) if not self.undo(*made)][::-1]

    def undo(self, operation, request, response):
        opposite, fields = operation.opposite, {}
        given = [*response, *leaves(request), *request.items(), ("ExpectedVersion", dict(response).get("Version"))]
        for name, shape in opposite.shape["fields"].items():
            if name.lower().endswith("arn") and name not in dict(given):
                fields[name] = dict(given).get("Arn", dict(given).get("arn"))
            elif shape["kind"] == "list":
                fields[name] = [value for key, value in given if key + "s" == name] or None
            elif shape.get("required") or name in request:
                fields[name] = dict(given).get(name, dict(given).get(name.removeprefix(operation.name[6:])))
        fields = self.fields(opposite) | {name: value for name, value in fields.items() if value is not None}
        return self.call(opposite, {name: value for name, value in fields.items() if name != "EventBusName" or name in request})

    def mutate(self, operation, fields, place, shape, route):
        value = self.generator.costly(self.chance, shape, place, scale.room)
        return self.generator.changed(self.chance, operation, fields, route, value, is_repeated=self.chance.random() < 0.7)

    def single_calls(self):
        """Valid calls in which one field is costly."""
        self.begin("calls")
        for operation, place, shape, route in self.chance.choices(all_places, [weight(*each[1:3]) for each in all_places], k=scale.calls):
            fields = self.mutate(operation, self.fields(operation, self.chance.choice([0, 0, 1])), place, shape, route)
            fields = self.generator.retargeted(self.chance, operation, fields)
            self.call(operation, fields, self.chance.choice(["root", "root", "heavy", "none"]), is_costly=True)
            # Deliveries go on in the background, where they would count for the next call.
            if operation.effect == "data" and language(place):
                self.settle()

    def grow(self, operation):
        """Makes resources with ever more costly fields. Returns the fields of the last, its number, and what each needs first."""
        fields, number = self.fields(operation), 1
        own = [each for each in creations if each.service == operation.service and each != operation]
        needs = next((first for first in [[], *([each] for each in own)] if self.create(first, operation, fields, number)), [])
        choices = [each for each in places(operation.shape, operation.id) if each[1]["kind"] not in ("object", "list", "map")]
        settings = [each for each in choices if TARGETS.search(each[0]) or each[1].get("values") and len(each[2]) == 1]
        for place, shape, route in settings:
            value = self.generator.target(self.chance) if TARGETS.search(place) else self.chance.choice(shape["values"])
            candidate, number = self.generator.changed(self.chance, operation, fields, route, value), number + 1
            fields = candidate if self.chance.random() < 0.8 and self.create(needs, operation, candidate, number) else fields
        texts = [each for each in places(operation.shape, operation.id) if language(each[0]) and "member" not in each[1]]
        for index, each in enumerate(self.chance.choices(texts, [weight(*each[:2]) for each in texts], k=self.chance.randint(1, 2))):
            self.begin(f"text {index}")
            for _ in range(5):
                candidate, number = self.mutate(operation, fields, *each), number + 1
                self.call(operation, candidate, "none")
                if self.create(needs, operation, candidate, number, is_costly=True):
                    fields = candidate
                    break
        return fields, number, needs

    def create(self, needs, operation, fields, number, is_costly=False):
        for first in needs:
            self.create([], first, self.fields(first), number)
        required = {name for name, shape in operation.shape["fields"].items() if shape.get("required")}
        return self.call(operation, fields | {name: renumbered(fields[name], number) for name in required}, is_costly=is_costly)

    def crowd(self):
        """Many copies of one costly resource, then every operation that reads, then traffic."""
        self.begin("crowd")
        count = self.chance.choice([min(8, scale.resources), scale.resources // 2, scale.resources])
        subjects = [each for each in all_places if language(each[1]) and each[0].opposite and "member" not in each[2]]
        operation = self.chance.choices(subjects, [weight(*each[1:3]) for each in subjects])[0][0]
        resident = node.resident()
        fields, last, needs = self.grow(operation)
        slack = SLACK_MEGABYTES + (SLACK_PER_BYTE * self.largest >> 20)
        for number in range(last + 1, last + 1 + count):
            if not self.create(needs, operation, fields, number):
                break
            if (growth := node.resident() - resident >> 20) > CATALOG_MEGABYTES + slack:
                self.report(f"{number} resources take {growth} MB under catalogMegabytes: {CATALOG_MEGABYTES}")
                break
        subject = f"{operation.service} {declared_shapes.compact(fields)}"
        self.call(operations["events:PutEvents"], self.fields(operations["events:PutEvents"]))
        self.settle()
        for reader in operations.values():
            self.begin(reader.id)
            is_own = reader.service == operation.service and reader.effect == "read" and self.chance.random() < scale.calls / 200
            if reader.id in attempts and (is_own or reader.service == "inspect" and not REMOVES.match(reader.name)):
                self.call(reader, self.fields(reader), self.chance.choice(["root", "heavy"]), is_costly=True)
        self.traffic(subject)

    def traffic(self, subject):
        """Sends one payload by each route, and many by those of the services that the crowd uses."""
        self.begin("traffic")
        self.is_quiet = False
        size = min(scale.traffic, self.chance.choice([6_000, 6_000, 100_000, 1_000_000, 1_000_000]))
        body, count = languages.payload(self.chance, size, ""), min(300, max(scale.traffic // size, scale.policies // 2))
        for operation, place, shape, route in all_places:
            if operation.effect == "data" and shape["kind"] != "list" and (language(place) or [None])[0] is languages.payload:
                fields = self.generator.changed(self.chance, operation, self.fields(operation), route, body)
                is_used = re.search(f'^{operation.service} |Source(Arn)?":"arn:aws:{operation.service}:', subject) and "Batch" not in place
                for _ in range(count if is_used else 1):
                    if not self.call(operation, fields):
                        break
        head = {"content-type": "application/json", "ce-specversion": "1.0", "ce-id": "1", "ce-source": "s", "ce-type": "t"}
        self.send("CloudEvents", ("POST", "/cloudevents/r0", body, head), self.keys["root"], "events")
        for path, secret in itertools.islice(self.hooks.items(), 3):
            for token in (secret, languages.text(self.chance, 20_000).replace("\u00e9", "e")):
                status, _ = self.send("a webhook", ("POST", path, body, {"authorization": f"Bearer {token}"}))
                succeeded.update(["webhooks"] * (status == 200))
        self.last = f"the deliveries of {count} payloads like {body[:60]} of {size} bytes, after {subject[:1_500]}"
        node.activity = f"seed {self.seed}, deliveries"
        self.settle(scale.seconds)

    def settle(self, seconds=30):
        """Gives background work CPU time until the node is nearly idle."""
        start, before = node.cpu_seconds(), -1 << 30
        while node.allocated() - before > 2 << 20 and node.cpu_seconds() - start < seconds:
            before = node.allocated()
            node.call_as_other_account()
            threading.Event().wait(0.1)

    def run(self, is_last=False):
        baseline = node.series(MEMORY)
        self.prepare(scale.policies)
        for operation in creations:
            self.call(operation, self.fields(operation))
        self.crowd() if self.seed % 2 or is_last else self.single_calls()
        if not is_last:
            self.delete()
            self.expect_ledger(baseline)

    def expect_ledger(self, baseline):
        baseline['{use="resources"}'] = baseline.get('{use="resources"}', 0) + self.kept

        def excess():
            return {labels: value - baseline.get(labels, 0) for labels, value in node.series(MEMORY).items() if value > baseline.get(labels, 0)}

        try:
            harness.until("the ledger", lambda: not excess(), 30)
        except AssertionError:
            self.last = f"an episode that could not undo {[made[0].id for made in self.made][:20]}"
            self.report(f"the ledger stays above its baseline by {excess()}")


def guarded(episode, step):
    """Runs an episode. If the node does not survive it, the next one gets an empty node."""
    global node
    try:
        step(episode)
    # A node that ends between two calls fails the next measurement instead.
    except (Failure, AssertionError, OSError) as failure:
        episode.report(failure if isinstance(failure, Failure) else repr(failure))
        node.note_turns()
        node.kill()
        node = MeasuredNode(f"after-{len(findings)}").start()


def crash(episode):
    """The node must come back with a crowd of resources and their waiting work."""
    episode.run(is_last=True)
    expect_service("before")
    node.note_turns()
    node.kill()
    node.start()
    episode.last = f"the restart after {episode.last}"
    episode.settle(scale.seconds)
    expect_service("after")


def expect_service(name):
    """The other account gets an event through a new rule."""
    sqs, events = node.client("sqs", B), node.client("events", B)
    url = harness.make_queue(sqs, B, name)
    events.put_rule(Name=name, EventPattern='{"source":["shop"]}')
    events.put_targets(Rule=name, Targets=[{"Id": "t", "Arn": harness.queue_arn(B, name)}])
    [event] = harness.put(events, harness.entry(1))
    harness.equal(json.loads(harness.receive(sqs, url, wait=20)["Body"])["id"], event)


def check_coverage():
    print(f"{len(operations)} operations, {len(reached)} reached, {len(succeeded & set(operations))} succeeded at least once")
    print("never succeeded:", *sorted(set(operations) - succeeded))
    groups = {service: {each.id for each in operations.values() if each.service == service} for service in {name.split(":")[0] for name in operations}}
    for name, group, least in [("all", set(operations), COVERAGE), *((*each, SERVICE_COVERAGE) for each in groups.items()), ("webhooks", {"webhooks"}, 1)]:
        if len(group & succeeded) < least * len(group):
            findings.append(f"coverage of {name}: only {len(group & succeeded)} of {len(group)} succeeded")


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("shapes", help="the file that DeclaredShapes.swift writes")
parser.add_argument("--minutes", type=float, default=0, help="run episodes at full scale for this long; 0 runs the slice")
options = parser.parse_args()
options.verbose = "BUSBAR_INPUT_LOG" in os.environ
chosen = [int(seed) for seed in os.environ.get("BUSBAR_INPUT_SEEDS", "").split()]
scale, end = FULL if options.minutes else SLICE, time.monotonic() + options.minutes * 60
operations, destination = declared_shapes.load(options.shapes), start_destination()
all_places = [(operation, *place) for operation in operations.values() for place in places(operation.shape, operation.id)]
# What the tour learns: the plain call that succeeds for each operation, the kinds of its ARNs, and the order of the creations.
attempts, accepted, creations = {}, {}, []
reached, succeeded, findings = set(), set(), []
node = MeasuredNode("main-1").start()
Episode(0).tour()
seeds = itertools.takewhile(lambda _: time.monotonic() < end, itertools.count(1)) if options.minutes else range(1, SLICE_EPISODES)
seed = 0
for seed in chosen or seeds:
    guarded(Episode(seed), Episode.run)
guarded(Episode(seed + 1), crash)
check_coverage()
print(f"last seed {seed + 1}")
node.note_turns()
figures.show()
sys.exit("\n".join(findings) or None)
