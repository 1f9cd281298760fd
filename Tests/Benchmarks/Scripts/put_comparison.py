"""What an archive of everything or the history of events costs PutEvents. Used by bench_put.py.

Two nodes run, one with it and one without. Short measurements of both alternate, and each is compared with the one beside it, so
that a slower minute of the machine counts for both.
"""

import json
import random
import statistics
import sys

import bench_put

# Nodes are replaced after so many rounds, because their queues grow.
ROUNDS_OF_NODES = 8


class Pair:
    """A node with what is measured, and one without it."""

    def __init__(self, options, protocol, connections):
        self.options, self.protocol, self.connections = options, protocol, connections
        self.nodes = {}
        try:
            for used in (False, True):
                name = "with" if used else "without"
                self.nodes[used] = bench_put.Node(options, history=used or not options.history, name=name)
                self.nodes[used].make_route()
            if options.archive:
                self.nodes[True].make_archive()
            for used in (False, True):
                # Creates what the first events create, such as the files of the journal.
                self.measure(used)
        except BaseException:
            self.stop()
            raise

    def measure(self, used):
        return bench_put.measure_once(self.nodes[used], self.options, self.protocol, self.connections)

    def end(self):
        """Checks that all events have arrived, also in the archive, and stops."""
        try:
            if self.options.archive:
                bench_put.settle_archive(self.nodes[True])
            for used, node in self.nodes.items():
                bench_put.check_deliveries(node, 2 if used and self.options.archive else 1)
        finally:
            self.stop()

    def stop(self):
        for node in self.nodes.values():
            node.stop()


def measure_rounds(options, protocol, connections, what):
    """For each round, the figures with it divided by those without it."""
    ratios, pair = {"events_per_second": [], "cpu_us_per_event": []}, None
    for number in range(options.rounds):
        if number % ROUNDS_OF_NODES == 0:
            if pair:
                pair.end()
            pair = Pair(options, protocol, connections)
        print(f"measuring {protocol}, round {number + 1} with and without {what}", file=sys.stderr, flush=True)
        try:
            found = {used: pair.measure(used) for used in ((False, True) if number % 2 == 0 else (True, False))}
        except BaseException:
            pair.stop()
            raise
        for name, values in ratios.items():
            values.append(found[True][name] / found[False][name])
    pair.end()
    return ratios


def range_of_median(values: list[float]) -> tuple[float, float]:
    """Where the median would be in nine of ten such measurements."""
    chance = random.Random(1)
    medians = sorted(statistics.median(chance.choices(values, k=len(values))) for _ in range(1_000))
    return medians[50], medians[949]


def verdict(low, high, goal):
    """Whether the goal is reached; `unclear` if only more rounds can tell."""
    if low >= goal:
        return "reached"
    return "missed" if high < goal else "unclear"


def compare(options, what, goal):
    """Prints which part of the events/s remains, and how much more processor time an event takes."""
    for protocol in ("http/1.1", "h2"):
        for connections in (int(word) for word in options.connections.split(",")):
            ratios = measure_rounds(options, protocol, connections, what)
            rate, cpu = (round(statistics.median(values), 3) for values in ratios.values())
            low, high = (round(value, 3) for value in range_of_median(ratios["events_per_second"]))
            reached = verdict(low, high, goal)
            if options.json:
                result = {"benchmark": "put", "what": what, "protocol": protocol, "connections": connections}
                result |= {"rate": rate, "rate_low": low, "rate_high": high, "cpu": cpu, "goal": goal, "reached": reached}
                print(json.dumps(result), flush=True)
            else:
                print(
                    f"{protocol} with {connections} connections: with {what}, {rate} of the events/s (in nine of ten such "
                    f"measurements between {low} and {high}; goal: {goal}, {reached}) and {cpu} times the processor time",
                    flush=True,
                )
