"""A tenant with only a profile runs the commands that it shares with operators (docs/reference/command-line.md)."""

import json
import os
import re
import shlex
import subprocess

import harness
import pytest
from cluster import BUSBAR
from console_scene import Tenant
from harness import A, B, bus_arn, queue_arn, until


class Terminal:
    """Has the profiles `a` and `b`, each with the node's address."""

    def __init__(self, node, folder):
        self.node, self.a, self.b = node, Tenant(node, A), Tenant(node, B)
        self.config = folder / "config"
        self.config.write_text("".join(
            f"[profile {name}]\nregion = {harness.REGION}\nendpoint_url = {tenant.origin}\n"
            f"aws_access_key_id = {tenant.key[0]}\naws_secret_access_key = {tenant.key[1]}\n"
            for name, tenant in (("a", self.a), ("b", self.b))
        ))

    def environment(self, **variables):
        return os.environ | {"AWS_CONFIG_FILE": str(self.config), "AWS_PROFILE": "a"} | variables

    def __call__(self, *words, status=0, **variables):
        result = subprocess.run(
            [BUSBAR, *words], env=self.environment(**variables), stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
        )
        assert result.returncode == status, result.stdout + result.stderr
        return result

    def json(self, *words, **options):
        result = self(*words, "--json", **options)
        assert "View:" not in result.stderr
        return json.loads(result.stdout)


@pytest.fixture
def busbar(node, tmp_path):
    return Terminal(node, tmp_path)


def test_a_profile_is_enough_and_a_remedy_runs_as_printed(busbar):
    events = {}
    busbar.a("events:CreateArchive", ArchiveName="past", EventSourceArn=bus_arn(A, "default"))
    for tenant in (busbar.a, busbar.b):
        tenant.rule("broken", {"source": ["shop"]}, queue_arn(tenant.account, "gone"), dead=tenant.queue("dead"))
        events[tenant.account] = tenant.put("shop", order=17)
        tenant.await_depth("dead", 1)
    until("the archive has it", lambda: events[A] in busbar("archive", "search", "past", "order=17").stdout)
    for words in (("dlq", "list"), ("dlq", "peek", "dead"), ("map",), ("explain", events[A]), ("tail", "--count", "0"), ("bus", "list")):
        result = busbar(*words)
        assert result.stderr.startswith(f"View: account {A} in {harness.REGION}.\n") and B not in result.stdout, words
    listed = busbar("dlq", "list", BUSBAR_ADMIN=busbar.node.admin_url)
    assert A in listed.stdout and B in listed.stdout and "View: operator, all accounts" in listed.stderr
    tokenless = busbar.config.with_name("node.yaml")
    tokenless.write_text(f"admin: {{port: {busbar.node.ports['admin']}}}")
    assert B in busbar("dlq", "list", BUSBAR_CONFIG=str(tokenless)).stdout
    assert "(nope) could not be found" in busbar("dlq", "list", status=1, AWS_PROFILE="nope").stderr

    # Both accounts have a queue of this name, and AWS_PROFILE names the other account.
    for options, variables in (
        (("--profile", "b"), {}), (("--admin", busbar.node.admin_url), {}), ((), {"BUSBAR_ADMIN": busbar.node.admin_url})
    ):
        story = until("the remedy", lambda: re.search(r"busbar (dlq redrive .*)", busbar("explain", events[B], *options, **variables).stdout))  # noqa: B023
        result = busbar(*shlex.split(story[1]), "--dry-run", "--json", **variables)
        assert json.loads(result.stdout)["queue"] == queue_arn(B, "dead")

    busbar.a.queue("parked")
    assert "There is no bus or queue nowhere" in busbar("dlq", "redrive", "dead", "--to", "nowhere", status=1).stderr
    assert busbar.json("dlq", "redrive", "dead", "--to", "parked")["sent"] == 1
    busbar.a.await_depth("parked", 1)
    assert busbar.json("dlq", "purge", "dead", "--yes", "--profile", "b")["removed"] == 1

    busbar.a.rule("billing", {"source": ["shop"]}, busbar.a.queue("billing"))
    for options in ((), ("--yes",), ("--admin", busbar.node.admin_url)):
        assert "Did you mean billing?" in busbar("replay", "past", "--from", "2020-01-01", "--rule", "biling", *options, status=1).stderr
    assert "Nothing was sent." in busbar("replay", "past", "--from", "2020-01-01", "--dry-run").stdout
    assert busbar.json("replay", "past", "--from", "2020-01-01", "--rule", "billing")["state"] == "COMPLETED"
    busbar.a.await_depth("billing", 1)
    assert busbar.a.depth("dead") == 0


def test_a_mistake_gets_its_true_cause(busbar):
    key = {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "v"}}
    connection = busbar.a("events:CreateConnection", Name="partner", AuthorizationType="API_KEY", AuthParameters=key)["ConnectionArn"]
    busbar.a("events:CreateApiDestination", Name="shipping", ConnectionArn=connection, InvocationEndpoint="https://shop.example/", HttpMethod="POST")
    busbar.a("events:CreateArchive", ArchiveName="past", EventSourceArn=bus_arn(A, "default"))
    busbar("bus", "create", "orders", "--retention", "1d")
    assert busbar("destination", "pause", "shipping").stdout == "Paused the API destination shipping.\n"
    assert "https://shop.example/" in busbar("destination", "show", "shipping").stdout
    for line, status, cause in (
        ("subscripton list --profile x", 64, "Did you mean `busbar subscription`?"),
        ("subscripton --help", 64, "Did you mean `busbar subscription`?"),
        ("top --profile a", 64, "`busbar top` is for operators"),
        ("destination resume shiping", 1, "Did you mean shipping?"),
        ("destination pause partner", 1, "partner is the name of your connection"),
        ("destination show shiping", 1, "Did you mean shipping?"),
        ("destination delete shipping", 1, f"aws --endpoint-url {busbar.a.origin} events delete-api-destination --name shipping"),
        ("source show orders --profile a", 1, "retained bus. See `busbar bus show orders --profile a`"),
        ("archive search psat", 1, "Did you mean past?"),
        ("replay psat --from 2020-01-01", 1, "Did you mean past?"),
        ("tail order", 1, "Did you mean orders?"),
        ("bus show order", 1, "Did you mean orders?"),
    ):
        assert cause in busbar(*line.split(), status=status).stderr, line


def test_names_stand_for_the_arns_of_subscriptions(busbar):
    busbar.b("events:CreateEventBus", Name="central")
    retained = busbar.json("bus", "create", "orders", "--retention", "1d", "--profile", "b")["bus"]
    for name, bus in (("billing", bus_arn(B, "central")), ("audit", retained)):
        busbar("subscription", "allow", bus, "--account", A, "--profile", "b")
        busbar("subscription", "create", name, "--bus", bus, "--pattern", '{"source": ["shop"]}', "--queue", name)
    assert "is paused" in busbar("subscription", "pause", "billing", "--bus", "central").stdout
    assert "is paused" in busbar("subscription", "pause", "audit", "--bus", "orders").stdout
    assert "billing: paused" in busbar("subscription", "show", "billing", "--bus", "central").stdout
    assert "Did you mean audit?" in busbar("subscription", "resume", "adit", status=1).stderr
    assert busbar("dlq", "peek", "billing").stdout == "There are no such letters.\n"
    assert "rule/central/billing" in busbar("subscription", "when-full", "billing", "dropOldest", "--profile", "b").stdout
    assert "is revoked" in busbar("subscription", "revoke", "audit", "--yes", "--profile", "b").stdout
