"""The judgements of the soak test. Each returns its violations as a list of texts, and knows nothing of processes."""

import hashlib
import re
import threading
from collections import Counter, defaultdict
from dataclasses import dataclass, field

MARK = re.compile(r"soak:([\w-]+):(\d+):(\w*)")
# Enough bytes that payloads which are never released show in memory and on disk.
PADDING = 4_000
MEGABYTE = 1 << 20
# By how much a figure may rise from the second quarter of its samples to the last. Caches are still filling then.
SLACK = {"memory": 24 * MEGABYTE, "descriptors": 16, "disk": 32 * MEGABYTE}


def mark(flow, number):
    """The text that identifies an event in any envelope."""
    return f"soak:{flow}:{number}:{hashlib.shake_128(f'{flow}{number}'.encode()).hexdigest(PADDING // 2)}"


@dataclass
class Event:
    offered: float
    acknowledged: float | None = None
    # The position of its first delivery among all deliveries.
    rank: int | None = None
    # Whether it was seen as a dead letter. It must still arrive.
    is_dead: bool = False
    is_excused: bool = False
    # The queue messages that it came in. One whose deletion was lost comes again.
    messages: set = field(default_factory=set)
    # How many messages it must have, and may have in an exact flow. A rewind raises both.
    fewest: int = 1
    most: int = 1

    @property
    def is_owed(self):
        return self.acknowledged is not None and len(self.messages) < self.fewest and not self.is_excused


class Ledger:
    """What became of each event. Flows have the attributes of `soak_flows.Flow`."""

    def __init__(self):
        self._lock = threading.Lock()
        self._flows, self._events, self._wrong, self._deliveries = {}, defaultdict(list), [], 0

    def offer(self, flow, now):
        """Returns the new event and its mark."""
        with self._lock:
            self._flows[flow.name] = flow
            events = self._events[flow.name]
            events.append(Event(now))
            return events[-1], mark(flow.name, len(events) - 1)

    def receive(self, place, body, message=None):
        """`place` is an account and the name of a sink, `dead` for its dead-letter queue, or `kept` for a kept queue."""
        found = MARK.search(body)
        with self._lock:
            if not found or int(found[2]) >= len(self._events.get(found[1], [])) or found[0] != mark(found[1], int(found[2])):
                self._wrong.append(f"{place} got what nobody sent: {body[:300]}")
                return
            flow, event = self._flows[found[1]], self._events[found[1]][int(found[2])]
            if place == (flow.destination, flow.sink):
                self._deliveries += 1
                event.rank = event.rank or self._deliveries
                event.messages.add(message)
            elif place in ((flow.origin, "kept"), (flow.origin, "dead"), (flow.hub, "dead"), (flow.destination, "dead")):
                event.is_dead = True
            else:
                self._wrong.append(f"{place} got event {found[2]} of {flow.name}")

    def rewind(self, flow):
        """The subscriber of a flow is paused, and will get all events again."""
        with self._lock:
            for event in self._events[flow.name]:
                event.fewest, event.most = len(event.messages) + 1, event.most + 1

    def doubt(self, body):
        """A consumer could not delete a message. If a failover has lost it, its subscriber makes a new one."""
        found = MARK.search(body)
        with self._lock:
            if found and found[1] in self._flows and self._flows[found[1]].has_log:
                self._events[found[1]][int(found[2])].most += 1

    def was_letter(self, body):
        found = MARK.search(body)
        with self._lock:
            return self._events[found[1]][int(found[2])].is_dead

    def has_letter(self, flow, since):
        """Whether an event that was offered since then has become a dead letter."""
        with self._lock:
            return any(event.is_dead and event.offered >= since for event in self._events[flow.name])

    def _all(self):
        with self._lock:
            return [(self._flows[name], list(events)) for name, events in self._events.items()]

    def excuse(self, accounts, backup, stop):
        """The cell of `accounts` ran until `stop`, and is restored from a backup that began at `backup`.

        Events from other cells and from a broker may have reached it after the backup, whenever they were acknowledged.
        """
        for flow, events in self._all():
            for event in events:
                if flow.origin in accounts and not flow.has_broker:
                    event.is_excused |= event.offered < stop and (event.acknowledged is None or event.acknowledged > backup)
                elif flow.destination in accounts or flow.hub in accounts:
                    event.is_excused |= event.offered < stop

    def missing(self, before):
        owed = {flow.name: [n for n, e in enumerate(events) if e.is_owed and e.offered < before] for flow, events in self._all()}
        return [
            f"{name}: {len(numbers)} acknowledged events have not arrived: {numbers[:20]}"
            for name, numbers in owed.items() if numbers
        ]

    def debtors(self, before):
        """The accounts on the way of the events that are missing."""
        flows = [flow for flow, events in self._all() if any(e.is_owed and e.offered < before for e in events)]
        return {account for flow in flows for account in (flow.origin, flow.hub, flow.destination) if account}

    def stalled(self, since):
        """The names of the flows that have delivered no event that was offered since then."""
        return [flow.name for flow, events in self._all() if not any(e.rank and e.offered >= since for e in reversed(events))]

    def wrong(self):
        """Deliveries that were altered, invented, misdirected or out of order, and duplicates and gaps where none may be."""
        found = list(self._wrong)
        for flow, events in self._all():
            ranks = [[e.rank for e in events[device::flow.devices] if e.rank and e.acknowledged is not None] for device in range(flow.devices)]
            if flow.is_ordered and any(own != sorted(own) for own in ranks):
                found.append(f"{flow.name}: messages arrived out of order")
            for number, event in enumerate(events if flow.is_exact else []):
                if not event.is_excused and (len(event.messages) > event.most or event.is_dead):
                    found.append(f"{flow.name}: event {number} is " + ("a dead letter" if event.is_dead else f"in {sorted(event.messages)}"))
        return found

    def totals(self):
        return Counter(
            ("delivered by a redrive" if e.is_dead else "delivered") if e.rank else "lost by a restore" if e.is_excused else "in flight"
            for _, events in self._all() for e in events if e.acknowledged is not None
        )


def wrong_hosts(expected, hosted):
    """`expected` has the site of each account, and `hosted` the accounts of each site."""
    found = []
    for account in sorted(set(expected).union(*hosted.values())):
        sites = [site for site, accounts in hosted.items() if account in accounts]
        if sites != ([expected[account]] if account in expected else []):
            found.append(f"account {account} is hosted by {sites or 'no cell'}, instead of {expected.get(account, 'none')}")
    return found


def working(outcomes):
    """`outcomes` has `accepted`, `refused` or an error for each use of something revoked. An error proves nothing."""
    return [f"{what} is revoked, but the response is: {outcome}" for what, outcome in outcomes.items() if outcome != "refused"]


def wrong_diagnosis(stalled, findings):
    """The doctor must speak while a flow is stalled. Otherwise it must be silent, or the first rule would prove nothing."""
    if stalled:
        return [] if findings else [f"doctor is silent, but these flows are stalled: {', '.join(stalled)}"]
    return [f"all traffic flows, but doctor reports {finding}" for finding in findings]


def growing(name, figure, samples):
    """Compactions make a sawtooth, so a figure grows only if its last quarter stays above the peak of the second."""
    quarter = len(samples) // 4
    peak, floor = max(samples[quarter:2 * quarter]), min(samples[-quarter:])
    return [f"{figure} of {name} does not level off: from at most {peak} to at least {floor}"] if floor > peak + SLACK[figure] else []
