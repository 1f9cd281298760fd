"""Account A keeps a rule on the bus of account B, with its own role."""

import json

import harness
import pytest
from browser import Browser
from console_scene import Tenant, start_node
from harness import A, B, receive, until
from operator_commands import busbar
from subscription_scene import (
    CENTRAL,
    RULE,
    TARGET,
    command,
    make_rule,
    open_bus,
    subscribe,
)


def test_a_subscriber_in_another_cell_finds_and_repairs_its_failures(cluster):
    west, east = cluster
    team, owner = Tenant(west, A), Tenant(east, B)
    events = team.client("events")
    open_bus(owner.client("events"))
    make_rule(events, team.client("iam"))
    subscribe(events)
    team.rule("all", {"source": ["shop"]}, team.queue("orders"))

    def arrived():
        return json.loads(receive(team.client("sqs"), "orders")["Body"])["id"]

    def fail(cause, count):
        event = owner.put("shop", bus="central")
        until("the letter", lambda: len(team("PeekSubscriptionLetters", rule=RULE).get("letters", [])) == count)
        until("the story", lambda: cause in json.dumps(owner("ExplainEvent", id=event)))
        assert "repeat" in json.dumps(owner("ExplainEvent", id=event)["cause"])
        return event

    assert owner.put("shop", bus="central") == arrived()
    assert A in command(owner, "subscription", "subscribers", "central")
    assert command(team, "subscription", "list").split("OWNER\n")[1].split()[:2] == ["orders", "running"]

    assert "1 role binding deleted" in command(team, "subscription", "cancel", "orders")
    assert "has no role binding" in command(team, "subscription", "cancel", RULE, status=1)
    missed = {fail("The role binding is missing", 1)}
    assert "subscription orders: unbound" in command(team, "subscription", "show", RULE)
    subscribe(events)
    owner("events:PutRule", Name="orders", EventBusName="central", EventPattern='{"source": ["shop", "payroll"]}')
    missed.add(fail("The role binding is void", 2))
    shown = json.loads(command(team, "subscription", "show", RULE, "--json"))
    assert (shown["targets"][0]["state"], shown["letters"][0]["count"]) == ("void", 2)

    subscribe(events)
    assert "Only the owner" in command(team, "dlq", "purge", RULE, status=64)
    assert "2 letters written" in command(team, "dlq", "export", RULE, f"{harness.WORK}/letters.jsonl")
    assert "only that account can redrive" in command(owner, "dlq", "redrive", "kept:bus/central", status=1)
    until("the list", lambda: f"{RULE}: 2 letters" in command(team, "dlq", "list"))
    assert command(team, "dlq", "list", "--json") == ""
    assert json.loads(command(team, "dlq", "list", "--json", "--subscriptions"))["queue"] == RULE
    first, second = sorted(missed)
    assert "1 letter sent" in command(team, "dlq", "redrive", RULE, "--event", second)
    assert arrived() == second
    assert f"has the event {second}" in command(team, "dlq", "redrive", RULE, "--event", second, status=1)
    assert "1 letter sent" in command(team, "dlq", "redrive", RULE)
    assert arrived() == first

    events.remove_targets(Rule="orders", EventBusName=CENTRAL, Ids=["t"])
    events.delete_rule(Name="orders", EventBusName=CENTRAL)
    assert owner("ListSubscribers", bus="central")["rules"] == []


@pytest.mark.long
def test_chromium_shows_the_subscribers_of_a_bus():
    node = start_node()
    team, owner = Tenant(node, A), Tenant(node, B)
    open_bus(owner.client("events"))
    make_rule(team.client("events"), team.client("iam"))
    subscribe(team.client("events"))
    assert f"subscription of {A}" in busbar(node, "map", "--token-file", f"{node.directory}/admin.token")
    owner("events:RemovePermission", EventBusName="central", RemoveAllPermissions=True)
    browser = Browser()
    owner.sign_in(browser)
    browser.go("buses/central")
    browser.see("Withdrawn")
    browser.see(f"To {TARGET['Arn'].rpartition('/')[2]}")
    browser.close()
