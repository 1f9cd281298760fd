"""The example templates for several accounts deploy, route, update and delete, with the least permissions on the buses."""

import itertools
import json
import pathlib

import cluster as nodes
import harness
import pytest
from harness import A, B
from stack_commands import Stacks

ROOT = pathlib.Path(__file__).parents[3]
C = "777788889999"
FAR = "eu-west-1"
UNREAD = "The targets of Subscription cannot be read"
NUMBERS = itertools.count(1)


class Stack:
    """A deployed template. A second plan is empty after each deployment."""

    def __init__(self, account, template, name, **parameters):
        self.account, self.name = account, name
        self.arguments = (ROOT / template, "--name", name)
        self.update(**parameters)

    def update(self, **parameters):
        options = [word for key, value in parameters.items() for word in ("--parameter", f"{key}={value}")]
        self.outputs = self.account.deploy(*self.arguments, *options)
        self.notes = self.account.json("diff", *self.arguments)["notes"]

    def expect(self, *numbers):
        sqs = self.account.client("sqs")
        assert {json.loads(harness.receive(sqs, self.outputs["QueueUrl"])["Body"])["detail"]["number"] for _ in numbers} == set(numbers)

    def delete(self):
        self.account.delete(self.name)


@pytest.fixture
def home():
    node = nodes.Node("home", "home-1", [A, B, C])
    nodes.issue([node])
    return node.start()


def publish(account, bus, detail_type):
    """Returns the event's number, because its id changes between regions."""
    number = next(NUMBERS)
    harness.put(account.client("events"), harness.entry(number, bus=bus, detail_type=detail_type))
    return number


def assert_empty(*accounts):
    for account in accounts:
        assert account.inventory(("events", "iam")) == {"EventBuses default"}


def test_one_central_bus(home):
    owner, shop, billing = (Stacks(home, account) for account in (A, B, C))
    central = harness.bus_arn(A, "central")
    bus = Stack(owner, "deploy/examples/stacks/central_bus/bus.yaml", "central", Teams=B)
    first = Stack(shop, "deploy/examples/stacks/central_bus/team.yaml", "shop", Owner=A)
    assert any(UNREAD in note for note in first.notes)
    first.expect(publish(shop, central, "placed"))

    harness.part("a second team, and a wider pattern")
    bus.update(Teams=f"{B},{C}")
    second = Stack(billing, "deploy/examples/stacks/central_bus/team.yaml", "billing", Owner=A, DetailTypes="paid")
    first.update(DetailTypes="placed,paid")

    harness.part("the owner's stack is not deleted under its subscribers")
    assert f"{B}-shop, {C}-billing" in owner.run("delete", "central", "--yes", status=1).stderr
    sent = publish(billing, central, "paid")
    first.expect(sent)
    second.expect(sent)

    for stack in (first, second, bus):
        stack.delete()
    assert_empty(owner, shop, billing)


def test_a_bus_for_each_team(home):
    shop, billing = Stacks(home, A), Stacks(home, B)
    shop_bus = Stack(shop, "deploy/examples/stacks/team_buses/bus.yaml", "team", Subscribers=B)
    billing_bus = Stack(billing, "deploy/examples/stacks/team_buses/bus.yaml", "team", Subscribers=A)
    orders = Stack(billing, "deploy/examples/stacks/team_buses/subscription.yaml", "orders", Publisher=A)
    payments = Stack(shop, "deploy/examples/stacks/team_buses/subscription.yaml", "payments", Publisher=B, DetailTypes="paid")
    billing_bus.expect(publish(shop, "team", "placed"))
    shop_bus.expect(publish(billing, "team", "paid"))

    orders.update(DetailTypes="placed,returned")
    billing_bus.expect(publish(shop, "team", "returned"))

    for stack in (orders, payments, shop_bus, billing_bus):
        stack.delete()
    assert_empty(shop, billing)


def test_two_regions(home):
    publishers = [Stacks(home, A), Stacks(home, A, FAR)]
    subscribers = [Stacks(home, B), Stacks(home, B, FAR)]
    buses = [Stack(account, "deploy/examples/stacks/two_regions/bus.yaml", "regional", Subscribers=B) for account in publishers]
    inbox = Stack(subscribers[0], "deploy/examples/stacks/two_regions/inbox.yaml", "inbox")
    near, far = (
        Stack(account, "deploy/examples/stacks/two_regions/subscription.yaml", "orders", Publisher=A, InboxRegion=harness.REGION)
        for account in subscribers
    )
    inbox.expect(*(publish(account, "regional", "placed") for account in publishers))

    far.update(DetailTypes="placed,returned")
    inbox.expect(publish(publishers[1], "regional", "returned"))

    for stack in (near, far, inbox, *buses):
        stack.delete()
    assert_empty(*publishers, *subscribers)
