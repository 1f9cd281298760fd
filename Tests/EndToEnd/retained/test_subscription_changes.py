"""`busbar subscription` does what it says and nothing else. B owns the buses, and A subscribes."""

import json
import os
import re
import subprocess

import harness
import pytest
from cluster import BUSBAR, Node, issue
from console_scene import Tenant, policy
from harness import A, B, bus_arn, queue_arn, receive, until

SHOP = '{"source": ["shop"]}'
TEAM = "o-a1b2c3"


def busbar(tenant, *words, status=0):
    environment = dict(os.environ, AWS_REGION=harness.REGION, AWS_ACCESS_KEY_ID=tenant.key[0], AWS_SECRET_ACCESS_KEY=tenant.key[1])
    line = [BUSBAR, *words, "--endpoint", tenant.origin]
    result = subprocess.run(line, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout + result.stderr


class Scene:
    """Both accounts belong to one organization."""

    def __init__(self, kind):
        node = Node("home", "home-1", [A, B], extra={"endpoints": {"allowedNetworks": ["127.0.0.1/32"]}})
        node.extra["accounts"] = [account | {"organization": {"id": TEAM}} for account in node.configuration["accounts"]]
        issue([node])
        node.start()
        self.team, self.owner, self.is_retained = Tenant(node, A), Tenant(node, B), kind == "retained"
        self.bus = self.owner("eventbridgev2:CreateEventBus" if self.is_retained else "events:CreateEventBus", Name="orders")["EventBusArn"]

    def allow(self, *words, status=0):
        return busbar(self.owner, "subscription", "allow", self.bus, *words, status=status)

    def disallow(self, *words, status=0):
        return busbar(self.owner, "subscription", "disallow", self.bus, *words, status=status)

    def create(self, *words, status=0):
        return busbar(self.team, "subscription", "create", "billing", "--bus", self.bus, *words, status=status)

    def publish(self, source="shop", **detail):
        entry = {"Source": source, "DetailType": "placed", "Detail": json.dumps(detail)}
        if self.is_retained:
            self.owner("eventbridgev2:PutEvents", EventBusArn=self.bus, Entries=[entry])
        else:
            self.owner("events:PutEvents", Entries=[entry | {"EventBusName": self.bus}])

    def next(self, queue="orders"):
        return json.loads(receive(self.team.client("sqs"), queue)["Body"])

    def statements(self):
        if self.is_retained:
            return json.loads(json.loads(busbar(self.owner, "bus", "show", self.bus, "--json")).get("policy") or "{}").get("Statement", [])
        return json.loads(self.owner("events:DescribeEventBus", Name="orders").get("Policy", "{}")).get("Statement", [])

    def put_statements(self, *statements):
        if self.is_retained:
            self.owner("eventbridgev2:PutResourcePolicy", ResourceArn=self.bus, PolicyDocument=policy(*statements))
        else:
            self.owner("events:PutPermission", EventBusName="orders", Policy=policy(*statements))

    def await_withdrawn(self, is_withdrawn):
        until("the owner sees it", lambda: ("withdrawn" in busbar(self.owner, "subscription", "subscribers", self.bus)) == is_withdrawn)


@pytest.mark.parametrize("existed", [False, True])
def test_a_fifo_queue_gets_equal_events_and_those_of_a_new_subscriber(existed):
    scene = Scene("retained")
    scene.allow("--account", A)
    if existed:
        scene.team.queue("doors.fifo", FifoQueue="true", ContentBasedDeduplication="true")
    doors = [{"door": state} for state in ("open", "shut", "open")]
    busbar(scene.owner, "bus", "publish", scene.bus, "--content-type", "application/json", *map(json.dumps, doors))
    for _ in range(2):
        scene.create("--queue", "doors.fifo", "--from", "start")
        assert [scene.next("doors.fifo") for _ in doors] == doors
        busbar(scene.team, "subscription", "rewind", "billing", "--to", "start")
        assert [scene.next("doors.fifo") for _ in doors] == doors
        busbar(scene.team, "subscription", "delete", "billing")
    attributes = scene.team.client("sqs").get_queue_attributes(QueueUrl="doors.fifo", AttributeNames=["All"])["Attributes"]
    assert attributes["ContentBasedDeduplication"] == json.dumps(existed)


def test_hidden_fields_add_up_and_a_gain_needs_consent():
    scene = Scene("retained")
    detail = {"id": 1, "email": "e", "token": "t", "user": {"token": "u"}, "items": [{"sku": "s", "card": "c"}]}

    def allow(*words, status=0):
        return scene.allow("--account", A, *words, status=status)

    def received():
        scene.publish(**detail)
        return scene.next()["detail"]

    assert "could confirm the field email" in allow("--hide", "email", status=64)
    scene.publish(**detail)
    assert "Did you mean detail.email?" in allow("--hide", "detail.token", "--hide", "detail.emial", status=64)
    assert scene.statements() == []
    for name in ("email", "detail.items.*.card", "detail.**.token"):
        allow("--hide", name)
    allow("--hide", "detail.later", "--yes")
    assert "can already" in allow("--hide", "detail.later")
    scene.create("--queue", "orders")
    assert received() == {"id": 1, "user": {}, "items": [{"sku": "s"}]}

    allow("--show", "detail.items")
    assert f"account {A} gets the field detail.id" in allow("--show", "detail.items,detail.id", status=64)
    assert "no longer subject to the hiding of detail.email" in allow("--show", "detail.email", "--dry-run")
    assert "would stay hidden" in allow("--unhide", "email", status=1)
    assert received() == {"items": [{"sku": "s"}]}
    allow("--show", "detail.items,detail.id", "--yes")
    allow("--unhide", "detail.items.*.card", "--hide", "detail.items.sku")
    assert received() == {"id": 1, "items": [{"card": "c"}]}
    allow("--hide", "detail.items.*.card")
    assert "no longer subject to the hiding of detail.items.*.card" in allow("--unhide", "detail.items.card", status=64)
    summary = allow("--unhide", "detail.items.card", "--yes").split("It gets")[1].split("It subscribes")[0]
    assert "detail.items.sku" in summary and "card" not in summary


@pytest.mark.parametrize("kind", ["retained", "classic"])
def test_disallow_stops_an_account_of_an_allowed_organization_or_fails(kind):
    scene = Scene(kind)
    scene.allow("--organization", TEAM)
    scene.create("--queue", "orders", "--pattern", SHOP)
    assert "is excluded" in scene.disallow("--account", A)
    assert f"stay excluded until you allow them: {A}" in scene.allow("--organization", TEAM)
    scene.publish(order=1)
    scene.await_withdrawn(True)
    assert "busbar subscription allow" in busbar(scene.team, "subscription", "create", "other", "--bus", scene.bus, "--queue", "orders", "--pattern", SHOP, status=1)
    assert scene.team.depth("orders") == 0
    scene.allow("--account", A)
    scene.await_withdrawn(False)
    scene.publish(order=2)
    until("events arrive again", lambda: scene.next()["detail"] == {"order": 2})

    own = scene.statements()[0] | {"Sid": "own"}
    scene.put_statements(*scene.statements(), own)
    assert "may be admitted by the statement own" in scene.disallow("--organization", TEAM, status=1)
    assert [one["Sid"] for one in scene.statements()] == ["BusbarSubscribers", "own"]
    scene.disallow("--account", A)
    scene.await_withdrawn(True)


def test_disallow_fails_for_a_mistyped_account_and_withdraws_the_others():
    scene = Scene("retained")
    other, mistyped = "777788889999", A[:-1] + "0"
    scene.allow("--account", A, "--account", other)
    printed = scene.disallow("--account", mistyped, "--account", other, status=1)
    assert f"Withdrawn: account {other}" in printed and f"Did you mean {A}?" in printed
    assert [one["Principal"] for one in scene.statements()] == [{"AWS": [A]}]
    scene.disallow("--organization", TEAM, status=1)
    assert "Nothing was changed" in scene.disallow("--account", other, "--if-allowed")


def changes(output):
    return re.findall(r"^(\w+:[A-Z]\w+) ", output, re.MULTILINE)


def test_create_keeps_what_it_does_not_name_on_a_retained_bus():
    scene = Scene("retained")
    scene.allow("--account", A)
    arn = json.loads(scene.create("--queue", "orders", "--pattern", SHOP, "--ordered", "--json").splitlines()[0])["subscriber"]
    transformer = {"Type": "JSONATA", "JsonataConfiguration": {"Expression": "{% $events.Data.detail %}"}}
    scene.team("eventbridgev2:UpdateSubscriber", SubscriberArn=arn, Transformer=transformer, RetryPolicy={"MaxRetryAttempts": 3})
    iam, role = scene.team.client("iam"), {"RoleName": "subscriber-billing", "PolicyName": "subscription"}
    own = {"Effect": "Deny", "Action": "sqs:PurgeQueue", "Resource": "*"}
    iam.put_role_policy(**role, PolicyDocument=policy(*iam.get_role_policy(**role)["PolicyDocument"]["Statement"], own))

    def state():
        described = scene.team("eventbridgev2:DescribeSubscriber", SubscriberArn=arn)
        names = ("Type", "Transformer", "RetryPolicy", "InvokeConfiguration", "FilterConfiguration", "OnFailureConfiguration")
        return {name: described[name] for name in names if described.get(name)}

    before, letters = state(), {"OnFailureConfiguration": {"Arn": queue_arn(A, "dead")}}
    scene.create("--dead-letter-queue", "dead")
    assert changes(scene.create("--queue", "orders")) == [] and state() == before | letters
    scene.publish("bank", order=1)
    scene.publish(order=2)
    assert scene.next() == {"order": 2}
    scene.create("--no-dead-letter-queue", "--no-pattern")
    del before["FilterConfiguration"]
    assert state() == before and iam.get_role_policy(**role)["PolicyDocument"]["Statement"][1:] == [own]


def test_create_keeps_what_it_does_not_name_on_a_classic_bus():
    scene = Scene("classic")
    team, inner = scene.team, {"Rule": "subscription-billing", "EventBusName": bus_arn(A, "subscription-billing")}
    scene.allow("--account", A)
    key = {"ApiKeyAuthParameters": {"ApiKeyName": "x-key", "ApiKeyValue": "mine"}}
    connection = team("events:CreateConnection", Name="mine", AuthorizationType="API_KEY", AuthParameters=key)["ConnectionArn"]
    scene.create("--webhook", "http://127.0.0.1:9/first", "--connection", "mine", "--pattern", SHOP)
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "events.amazonaws.com"}})
    role = team.client("iam").create_role(RoleName="own", AssumeRolePolicyDocument=trust)["Role"]["Arn"]

    def target():
        return team("events:ListTargetsByRule", **inner)["Targets"][0]

    edited = target() | {"RoleArn": role, "InputPath": "$.detail", "RetryPolicy": {"MaximumRetryAttempts": 3}}
    team("events:PutTargets", **inner, Targets=[edited])
    scene.create("--dead-letter-queue", "dead")
    assert changes(scene.create("--webhook", "http://127.0.0.1:9/second")) == ["events:UpdateApiDestination", "events:PutTargets"]
    assert target() == edited | {"DeadLetterConfig": {"Arn": queue_arn(A, "dead")}}
    assert team("events:DescribeApiDestination", Name="subscription-billing")["ConnectionArn"] == connection
    assert "whsec_" in scene.create("--webhook", "http://127.0.0.1:9/second", "--no-connection", "--no-dead-letter-queue")
    assert target() == edited
    assert json.loads(team("events:DescribeRule", Name="billing", EventBusName=scene.bus)["EventPattern"]) == json.loads(SHOP)

    for state in ("ENABLED", "DISABLED"):
        scene.owner("events:PutRule", Name="billing", EventBusName="orders", EventPattern='{"source": ["payroll"]}', State=state)
        assert "may have changed it" in scene.create(status=64)
