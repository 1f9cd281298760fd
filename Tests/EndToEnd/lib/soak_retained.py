"""The retained buses of the soak test."""

import json
import time

import cluster
import session_tools as tools
from harness import check
from soak_checks import MARK
from soak_flows import Flow, make_queue, role_arn
from soak_load import FAILURES
from soak_machines import wait_until_empty


def insist(call):
    """Repeats a call until it succeeds, and returns its result."""
    results = []

    def problems():
        try:
            results.append(call())
        except FAILURES as failure:
            return [str(failure)]
        return []

    wait_until_empty(problems)
    return results[0]


class Retained(Flow):
    """The origin publishes to its retained bus, and a FIFO subscriber of the destination fills a queue."""

    seconds_between, has_log = 2, True
    is_ordered, is_exact, devices = True, True, 3
    # Of the name of its queue.
    prefix = "from"

    def __init__(self, world, origin, destination, has_key=False):
        self.sink, self.has_key = f"{self.prefix}-{origin}.fifo", has_key
        super().__init__(world, origin, destination)

    def create(self):
        owner, options = self.client("eventbridgev2"), {"Name": self.name, "ClientToken": self.name}
        key = {"EncryptionConfiguration": {"KmsKeyIdentifier": self.client("kms").create_key()["KeyMetadata"]["Arn"]}} if self.has_key else {}
        self.bus = insist(lambda: owner.create_event_bus(**options, **key))["EventBusArn"]
        statement = {"Principal": {"AWS": self.destination}, "Action": "events:CreateSubscriber", "Resource": self.bus}
        owner.put_resource_policy(ResourceArn=self.bus, PolicyDocument=tools.policy(statement))
        self.create_queue(self.world.client(self.destination, "sqs"))
        options |= {"EventBusArn": self.bus, "Type": "FIFO", "InvokeConfiguration": {"TargetArn": self.inbox, "RoleArn": role_arn(self.destination)}}
        self.subscriber = insist(lambda: self.world.client(self.destination, "eventbridgev2").create_subscriber(**options))["SubscriberArn"]

    def create_queue(self, sqs):
        make_queue(sqs, self.destination, self.sink, FifoQueue="true")

    def send(self, text):
        group = {"EventGroupId": f"d{int(MARK.match(text)[2]) % self.devices}"}
        entry = {"Source": self.name, "DetailType": "soak", "Detail": json.dumps({"text": text}), "SystemMetadata": group}
        response = self.client("eventbridgev2").put_events(EventBusArn=self.bus, Entries=[entry])
        check(not response["FailedEntryCount"], response["Entries"])

    def change(self, verb, *options):
        """Runs `busbar subscription VERB` as the destination, until it succeeds."""
        insist(lambda: self.command("subscription", verb, self.subscriber, *options, account=self.destination))


class Pulled(Retained):
    """The subscriber has a pull queue. Its consumer crashes at some events, and fails at others, which hold up their group."""

    prefix = "pull"
    # In each period of so many events, the consumer crashes once at one, and fails twice at another.
    period, crashing, failing = 45, 7, 3
    # While this is set, the consumer fails at all events of the first group. It notes when it last did so.
    is_stuck, stuck_at = False, 0

    def create_queue(self, sqs):
        insist(lambda: sqs.create_queue(QueueName=self.sink, Attributes={"FifoQueue": "true", "VisibilityTimeout": "10"}, tags={"busbar:pull": "true"}))

    def process(self, messages):
        finished, failed = [], set()
        for message in messages:
            number, receives = int(MARK.search(message["Body"])[2]), int(message["Attributes"]["ApproximateReceiveCount"])
            group = number % self.devices
            if number % self.period == self.crashing and receives == 1:
                return []
            if self.is_stuck and group == 0:
                self.stuck_at = time.monotonic()
            elif group in failed or (number % self.period == self.failing and receives <= 2):
                failed.add(group)
            else:
                finished.append(message)
        return finished


def add_flows(world, load):
    """Owners and subscribers fail over and move, and one subscriber is on an edge."""
    pairs = [("west", "rover"), ("rover", "east"), ("east", "west")]
    load.add([*(Retained(world, *pair) for pair in pairs), Retained(world, "nomad", "mill", has_key=True)])


def add_pull_flows(world, load):
    """Does nothing if they exist, or while a machine runs the last release, which has no pull queues."""
    if not any(isinstance(flow, Pulled) for flow in load.flows) and all(machine.program == cluster.BUSBAR for machine in world.machines.values()):
        load.add([Pulled(world, *pair) for pair in [("west", "rover"), ("rover", "east"), ("nomad", "mill")]])


def get_stuck(load):
    """One group of each pull queue is stuck, and the others must deliver later events."""
    flows, began = [flow for flow in load.flows if isinstance(flow, Pulled)], time.monotonic()
    for flow in flows:
        flow.is_stuck = True
    wait_until_empty(lambda: [f"{flow.name} gets no event of its first group" for flow in flows if flow.stuck_at < began])
    stuck, names = time.monotonic(), {flow.name for flow in flows}
    wait_until_empty(lambda: [f"a stuck group holds up all of {name}" for name in load.ledger.stalled(stuck) if name in names])
    for flow in flows:
        flow.is_stuck = False


def pause(load, seconds, rewinds):
    """Pauses all subscribers for some time, and perhaps rewinds them to their first event."""
    flows = [flow for flow in load.flows if flow.has_log]
    for flow in flows:
        flow.change("pause")
    paused = time.monotonic()
    for flow in flows if rewinds else []:
        flow.change("rewind", "--to", "start")
        load.ledger.rewind(flow)
    time.sleep(seconds)
    running = {flow.name for flow in flows} - set(load.ledger.stalled(paused))
    check(not running, "these paused subscribers have got new events:", running)
    for flow in flows:
        flow.change("resume")
