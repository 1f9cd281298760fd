"""The retained buses of the soak test."""

import json
import time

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

    def __init__(self, world, origin, destination, has_key=False):
        self.sink, self.has_key = f"from-{origin}.fifo", has_key
        super().__init__(world, origin, destination)

    def create(self):
        owner, options = self.client("eventbridgev2"), {"Name": self.name, "ClientToken": self.name}
        key = {"EncryptionConfiguration": {"KmsKeyIdentifier": self.client("kms").create_key()["KeyMetadata"]["Arn"]}} if self.has_key else {}
        self.bus = insist(lambda: owner.create_event_bus(**options, **key))["EventBusArn"]
        statement = {"Principal": {"AWS": self.destination}, "Action": "events:CreateSubscriber", "Resource": self.bus}
        owner.put_resource_policy(ResourceArn=self.bus, PolicyDocument=tools.policy(statement))
        make_queue(self.world.client(self.destination, "sqs"), self.destination, self.sink, FifoQueue="true")
        options |= {"EventBusArn": self.bus, "Type": "FIFO", "InvokeConfiguration": {"TargetArn": self.inbox, "RoleArn": role_arn(self.destination)}}
        self.subscriber = insist(lambda: self.world.client(self.destination, "eventbridgev2").create_subscriber(**options))["SubscriberArn"]

    def send(self, text):
        group = {"EventGroupId": f"d{int(MARK.match(text)[2]) % self.devices}"}
        entry = {"Source": self.name, "DetailType": "soak", "Detail": json.dumps({"text": text}), "SystemMetadata": group}
        response = self.client("eventbridgev2").put_events(EventBusArn=self.bus, Entries=[entry])
        check(not response["FailedEntryCount"], response["Entries"])

    def change(self, verb, *options):
        """Runs `busbar subscription VERB` as the destination, until it succeeds."""
        insist(lambda: self.command("subscription", verb, self.subscriber, *options, account=self.destination))


def add_flows(world, load):
    """Owners and subscribers fail over and move, and one subscriber is on an edge."""
    pairs = [("west", "rover"), ("rover", "east"), ("east", "west")]
    load.add([*(Retained(world, *pair) for pair in pairs), Retained(world, "nomad", "mill", has_key=True)])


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
