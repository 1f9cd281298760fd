"""The one step of each side: the owner B allows, and the subscriber A creates."""

import base64
import hmac
import http.server
import io
import json
import os
import queue
import re
import subprocess
import threading
import zipfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import boto3
import harness
import pages
import pytest
from browser import SCOPE, Browser
from cluster import BUSBAR, Node, issue
from console_scene import Tenant, policy, start_node
from harness import A, B, bus_arn, fails, queue_arn, receive, rule_arn, until
from prerequisites import AWS
from stack_commands import Stacks

C = "777788889999"
CENTRAL = bus_arn(B, "central")
SHOP = '{"source": ["shop"]}'
LOOPBACK = {"allowedNetworks": ["127.0.0.1/32"]}
PUBLISHER = {"Sid": "publisher", "Effect": "Allow", "Principal": {"AWS": C}, "Action": "events:PutEvents", "Resource": CENTRAL}


def command(tenant, *words, status=0):
    environment = dict(os.environ, AWS_REGION=harness.REGION, AWS_ACCESS_KEY_ID=tenant.key[0], AWS_SECRET_ACCESS_KEY=tenant.key[1])
    line = [BUSBAR, "subscription", *words, "--endpoint", tenant.origin]
    result = subprocess.run(line, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout + result.stderr


def create(tenant, name, *words, pattern=SHOP, bus=CENTRAL, status=0):
    return command(tenant, "create", name, "--bus", bus, "--pattern", pattern, *words, status=status)


def delete(tenant, name, *words, status=0):
    return command(tenant, "delete", name, "--bus", CENTRAL, *words, status=status)


def calls(output):
    return re.findall(r"^(\w+:[A-Z]\w+) ", output, re.MULTILINE)


def inventory(tenant):
    """What an account has besides its default bus."""
    return Stacks(tenant.node, tenant.account).inventory(("events", "iam")) - {"EventBuses default"}


def statements(owner):
    return json.loads(owner("events:DescribeEventBus", Name="central").get("Policy", "{}")).get("Statement", [])


def arrived(tenant, name):
    return json.loads(receive(tenant.client("sqs"), name)["Body"])["id"]


def open_central(node):
    team, owner = Tenant(node, A), Tenant(node, B)
    owner("events:CreateEventBus", Name="central")
    command(owner, "allow", "central", "--account", A)
    return team, owner


def grants(team, name):
    document = team.client("iam").get_role_policy(RoleName=f"subscription-{name}", PolicyName="subscription")["PolicyDocument"]
    return [statement["Resource"] for statement in document["Statement"]]


@pytest.fixture
def webhook():
    """Its URL, and the requests that it gets."""
    requests = queue.Queue()

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            requests.put((self.path, self.headers, self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(204)
            self.end_headers()

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}", requests
        server.shutdown()


def assert_signed(secret, headers, body):
    content = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    digest = hmac.digest(base64.b64decode(secret.removeprefix("whsec_")), content, "sha256")
    assert headers["webhook-signature"] == f"v1,{base64.b64encode(digest).decode()}"


def test_both_steps_are_previewed_repeated_and_undone_between_cells(cluster):
    team, owner = Tenant(cluster[0], A), Tenant(cluster[1], B)
    owner("events:CreateEventBus", Name="central")
    remedy = re.search(r"busbar subscription (allow .*)", create(team, "all", "--queue", "all", status=1))[1].split()
    assert calls(command(owner, *remedy, "--dry-run")) == ["events:PutPermission"]
    assert statements(owner) == []
    command(owner, *remedy)
    assert calls(command(owner, *remedy)) == []

    preview = create(team, "all", "--queue", "all", "--dry-run")
    assert "first role" not in preview
    assert inventory(team) == set() and owner("ListSubscribers", bus="central")["rules"] == []
    assert calls(create(team, "all", "--queue", "all")) == calls(preview)
    assert calls(preview)[-1] == "events:PutTargets" and CENTRAL in preview.splitlines()[len(calls(preview)) - 1]
    assert calls(create(team, "all", "--queue", "all")) == ["events:PutTargets"]
    assert grants(team, "all") == [bus_arn(A, "subscription-all"), queue_arn(A, "all")]

    assert team.node.get(f"/iam/{A}")["placeholderRoles"] == "any"
    assert "first role" not in create(team, "paid", "--queue", "paid.fifo", pattern='{"detail-type": ["paid"]}')
    placed, paid = owner.put("shop", "placed", bus="central"), owner.put("shop", "paid", bus="central")
    assert {arrived(team, "all"), arrived(team, "all")} == {placed, paid}
    assert arrived(team, "paid.fifo") == paid
    assert (team.depth("all"), team.depth("paid.fifo")) == (0, 0)

    owner("events:PutRule", Name="all", EventBusName="central", EventPattern='{"source": ["payroll"]}')
    assert calls(create(team, "all", "--queue", "all")) == ["events:PutRule", "events:PutTargets"]
    assert owner.put("shop", bus="central") == arrived(team, "all")

    before = inventory(team)
    preview = delete(team, "paid", "--dry-run")
    assert inventory(team) == before
    assert calls(delete(team, "paid")) == calls(preview)
    assert "Nothing was changed" in delete(team, "paid")
    assert [rule["rule"] for rule in owner("ListSubscribers", bus="central")["rules"]] == [rule_arn(B, "all", "central")]

    command(owner, "disallow", "central", "--account", A)
    assert statements(owner) == []
    assert "aws events delete-rule --event-bus-name central" in delete(team, "all")
    assert inventory(team) == {"queue all", "queue paid.fifo"}
    assert team("ListRoleBindings")["bindings"] == []


def test_the_grant_keeps_other_statements_and_opens_only_a_subscribers_own_rules():
    node = Node("home", "home-1", [A, B, C])
    accounts = node.configuration["accounts"]
    accounts[2]["organization"] = {"id": "o-a1b2c3"}
    node.extra["accounts"] = accounts
    issue([node])
    node.start()
    team, owner, other = (Tenant(node, account) for account in (A, B, C))
    assert "has no bus central" in command(owner, "allow", "central", "--account", A, status=1)
    owner("events:CreateEventBus", Name="central")
    owner("events:PutPermission", EventBusName="central", Policy=json.dumps({"Id": "kept", "Statement": PUBLISHER}))
    many = [f"{number:012}" for number in range(1, 6)]
    with ThreadPoolExecutor(6) as pool:
        list(pool.map(lambda account: command(owner, "allow", "central", "--account", account), [A, *many]))
    command(owner, "allow", CENTRAL, "--organization", "o-a1b2c3")
    assert statements(owner)[0] == PUBLISHER and sorted(statements(owner)[1]["Principal"]["AWS"]) == [*many, A]
    assert not [line for line in node.log() if "policy" in line["message"]]

    create(team, "billing", "--queue", "orders")
    assert "belongs to another account" in create(other, "billing", "--queue", "orders", status=1)
    create(other, "shipping", "--queue", "orders")
    assert owner.put("shop", bus="central") == arrived(team, "orders") == arrived(other, "orders")
    events, own, foreign = team.client("events"), rule_arn(B, "billing", "central"), rule_arn(B, "shipping", "central")
    events.tag_resource(ResourceARN=own, Tags=[{"Key": "team", "Value": "billing"}])
    assert {"Key": "team", "Value": "billing"} in events.list_tags_for_resource(ResourceARN=own)["Tags"]
    events.untag_resource(ResourceARN=own, TagKeys=["team"])
    for operation, fields in (
        ("DescribeRule", {"Name": "shipping", "EventBusName": CENTRAL}),
        ("DeleteRule", {"Name": "shipping", "EventBusName": CENTRAL}),
        ("ListTargetsByRule", {"Rule": "shipping", "EventBusName": CENTRAL}),
        ("ListTagsForResource", {"ResourceARN": foreign}),
        ("TagResource", {"ResourceARN": CENTRAL, "Tags": [{"Key": "k", "Value": "v"}]}),
        ("ListRules", {"EventBusName": CENTRAL}),
        ("PutTargets", {"Rule": "billing", "EventBusName": CENTRAL, "Targets": [{"Id": "x", "Arn": bus_arn(C, "default")}]}),
        ("PutEvents", {"Entries": [{"Source": "s", "DetailType": "t", "Detail": "{}", "EventBusName": CENTRAL}]}),
    ):
        team(f"events:{operation}", error="no resource-based policy allows", **fields)

    assert "is excluded" in command(owner, "disallow", "central", "--account", C)
    command(owner, "disallow", "central", "--organization", "o-a1b2c3")
    assert [rule["targets"][0]["state"] for rule in owner("ListSubscribers", bus="central")["rules"]] == ["active", "withdrawn"]
    assert json.loads(owner("events:DescribeEventBus", Name="central")["Policy"])["Id"] == "kept"

    def refused(text, *present):
        owner("events:PutPermission", EventBusName="central", Policy=json.dumps({"Statement": present}))
        assert text in command(owner, "allow", "central", "--account", C, status=1)
        assert statements(owner) == list(present)

    refused("has been edited", PUBLISHER | {"Sid": "BusbarSubscribers"})
    refused("into variables", PUBLISHER | {"Condition": {"StringEquals": {"events:source": "${shop}"}}})
    refused("--organization instead", PUBLISHER | {"Condition": {"StringEquals": {"events:source": "s" * 9_800}}})


def test_a_subscription_changes_its_receiver_after_a_failed_run(webhook):
    url, requests = webhook
    team, owner = open_central(start_node(endpoints=LOOPBACK))
    limited = team.user("limited", policy({"Effect": "Allow", "NotAction": "iam:PutRolePolicy", "Resource": "*"}))
    failure = create(limited, "orders", "--webhook", f"{url}/first", "--json", status=1)
    assert "iam:PutRolePolicy" in failure and "repeat the command" in failure
    secret = json.loads(re.search(r"^\{.*", failure, re.MULTILINE)[0])["secret"]
    assert owner("ListSubscribers", bus="central")["rules"][0]["targets"] == []
    assert "whsec_" not in create(team, "orders", "--webhook", f"{url}/second")
    event = owner.put("shop", bus="central")
    path, headers, body = requests.get(timeout=120)
    assert (path, json.loads(body)["id"]) == ("/second", event)
    assert_signed(secret, headers, body)

    key = {"ApiKeyAuthParameters": {"ApiKeyName": "x-key", "ApiKeyValue": "mine"}}
    team("events:CreateConnection", Name="mine", AuthorizationType="API_KEY", AuthParameters=key)
    assert "events:DeleteConnection" in create(team, "orders", "--webhook", url, "--connection", "mine")
    owner.put("shop", bus="central")
    assert requests.get(timeout=120)[1]["x-key"] == "mine"

    kms_key = team.client("kms").create_key()["KeyMetadata"]["Arn"]
    team.client("kms").create_alias(AliasName="alias/orders", TargetKeyId=kms_key)
    assert "events:DeleteApiDestination" in create(team, "orders", "--queue", team.queue("sealed", KmsMasterKeyId="alias/orders"))
    assert grants(team, "orders")[1:] == [queue_arn(A, "sealed"), kms_key]
    assert owner.put("shop", bus="central") == arrived(team, "sealed")

    assert "has no function pack" in create(team, "orders", "--function", "pack", status=1)
    code = io.BytesIO()
    with zipfile.ZipFile(code, "w") as archive:
        archive.writestr("bootstrap", "")
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}})
    role = team.client("iam").create_role(RoleName="pack", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    team.client("lambda").create_function(FunctionName="pack", Role=role, Runtime="provided", Handler="h", Code={"ZipFile": code.getvalue()})
    create(team, "orders", "--function", "pack")
    event = owner.put("shop", bus="central")
    handler = ["sh", str(pages.ROOT / "deploy/examples/bootstrap.sh")]
    words = [BUSBAR, "function", "run", "--name", "pack", "--handler", f"tee {harness.WORK}/invoked", "--", *handler]
    with subprocess.Popen(words, env=os.environ | Stacks(team.node, A).variables) as worker:
        try:
            invoked = Path(harness.WORK, "invoked")
            until("the invocation", lambda: invoked.exists() and event in invoked.read_text())
        finally:
            worker.terminate()
    delete(team, "orders")
    assert inventory(team) == {"queue sealed", "Connections mine", "Roles pack"}


def test_a_paused_subscription_holds_its_events_until_it_is_resumed(node):
    team, owner = open_central(node)
    assert "has no subscription" in command(team, "pause", "billing", "--bus", CENTRAL, status=1)
    create(team, "billing", "--queue", "orders")
    command(team, "pause", "billing", "--bus", CENTRAL)
    event = owner.put("shop", bus="central")
    until("it waits", lambda: re.search(r"billing: paused.*lag +1 event", command(team, "show", rule_arn(B, "billing", "central")), re.DOTALL))
    assert re.search(r"billing +paused +.*orders +1 .* central +classic", command(team, "list"))
    assert node.metrics()[f'busbar_deliveries_paused{{account="{A}",region="{harness.REGION}",bus="subscription-billing"}}'] == 1
    assert "stays paused" in create(team, "billing", "--queue", "orders")
    command(team, "resume", "billing", "--bus", CENTRAL)
    assert arrived(team, "orders") == event


def test_resources_of_others_are_neither_taken_over_nor_deleted(node):
    team, owner = open_central(node)
    team("events:PutRule", Name="manual", EventBusName=CENTRAL, EventPattern=SHOP)
    team("events:CreateEventBus", Name="subscription-taken")
    before = inventory(team), inventory(owner)
    assert "was not created by this command" in create(team, "manual", "--queue", "q", status=1)
    assert "has not created it" in delete(team, "manual", status=1)
    assert "has a bus subscription-taken" in create(team, "taken", "--queue", "q", status=1)
    assert "Nothing was changed" in delete(team, "taken")
    for text, words in (
        ("exactly one of", []),
        ("needs --webhook", ["--queue", "q", "--connection", "c"]),
        ("takes a URL", ["--webhook", "example.com"]),
        ("not the name, the ARN or the URL", ["--queue", queue_arn(B, "q")]),
        ("must be different", ["--queue", "q", "--dead-letter-queue", queue_arn(A, "q")]),
    ):
        assert text in create(team, "orders", *words, status=64)
    assert "--pattern:" in create(team, "orders", "--queue", "q", pattern='{"source": "shop"}', status=64)
    assert "your own account" in create(owner, "orders", "--queue", "q", status=1)
    assert (inventory(team), inventory(owner)) == before

    create(team, "orders", "--queue", "q")
    team.rule("audit", {"source": ["shop"]}, queue_arn(A, "q"), bus="subscription-orders")
    deny = policy({"Effect": "Deny", "Action": "iam:*", "Resource": "*"})
    team.client("iam").put_role_policy(RoleName="subscription-orders", PolicyName="mine", PolicyDocument=deny)
    output = delete(team, "orders")
    assert "The bus subscription-orders stays" in output and "The role subscription-orders stays" in output
    assert [rule["Name"] for rule in team("events:ListRules", EventBusName="subscription-orders")["Rules"]] == ["audit"]
    fails("NoSuchEntity", "", team.client("iam").get_role_policy, RoleName="subscription-orders", PolicyName="subscription")


def test_a_user_with_the_documented_actions_subscribes_to_the_default_bus_of_another_region(node):
    team, owner = Tenant(node, A), Tenant(node, B)
    bus = f"arn:aws:events:eu-west-1:{B}:event-bus/default"
    command(owner, "allow", bus, "--account", A)
    needs = pages.read("docs/reference/subscription-calls.md").partition("Besides the actions")[2].partition("\n\n")[0]

    def user(name, preview):
        return team.user(name, policy({"Effect": "Allow", "Action": calls(preview) + re.findall(r"`(\w+:\S+)`", needs), "Resource": "*"}))

    creator = user("creator", create(team, "far", "--queue", "orders", "--dry-run", bus=bus))
    hint = create(creator, "far", "--queue", "orders", bus=bus).partition("busbar subscription show")[2].splitlines()[0]
    assert "subscription far: running" in command(team, "show", *hint.split())
    key = {"aws_access_key_id": owner.key[0], "aws_secret_access_key": owner.key[1]}
    events = boto3.client("events", "eu-west-1", endpoint_url=owner.origin, **key)
    events.put_events(Entries=[{"Source": "shop", "DetailType": "order", "Detail": '{"order": 7}'}])
    assert json.loads(receive(team.client("sqs"), "orders")["Body"])["detail"] == {"order": 7}
    command(user("deleter", command(team, "delete", "far", "--bus", bus, "--dry-run")), "delete", "far", "--bus", bus)
    assert events.list_rules()["Rules"] == [] and inventory(team) == {"queue orders"}


def test_each_region_has_a_dead_letter_queue_and_one_may_have_a_key(node):
    team, owner = Tenant(node, A), Tenant(node, B)
    bus = f"arn:aws:events:eu-west-1:{B}:event-bus/default"
    allowed = command(owner, "allow", bus, "--account", A, "--account", C)
    assert f"{A} can now" in allowed and f"{C} can now" in allowed
    key = team.client("kms").create_key()["KeyMetadata"]["Arn"]
    team.client("sqs").create_queue(QueueName="dead", Attributes={"KmsMasterKeyId": key})
    create(team, "far", "--queue", "orders", "--dead-letter-queue", "dead", bus=bus)

    def client(tenant, service):
        return boto3.client(service, "eu-west-1", endpoint_url=tenant.origin, aws_access_key_id=tenant.key[0], aws_secret_access_key=tenant.key[1])

    team.client("iam").delete_role_policy(RoleName="subscription-far", PolicyName="subscription")
    client(owner, "events").put_events(Entries=[{"Source": "shop", "DetailType": "order", "Detail": '{"order": 7}'}])
    assert json.loads(receive(client(team, "sqs"), "dead")["Body"])["detail"] == {"order": 7}
    command(team, "delete", "far", "--bus", bus)
    for sqs in (team.client("sqs"), client(team, "sqs")):
        assert "Policy" not in sqs.get_queue_attributes(QueueUrl="dead", AttributeNames=["All"])["Attributes"]


def test_the_demonstration_reads_the_past_pauses_and_rewinds(workspace):
    script = 'set -euo pipefail; for name in common demonstration subscribers; do . "$1/$name.sh"; done; demonstrate_subscribers "$2"'
    child = workspace.run("bash", "-c", script, "run", pages.ROOT / "deploy/lib", BUSBAR, BUSBAR_AWS=AWS, TMPDIR=harness.WORK)
    expected = "shipping has order 1\nbilling has order 1\nbilling has order 2\nshipping: paused\nshipping has order 1\nshipping has order 2"
    pages.check_output(script, expected, child.succeeds().output)


# Adds a period of discarded events to each subscriber that the page lists.
WITH_MISSING_EVENTS = """{
  const real = fetch, missing = [{count: 3, from: 1000000000000, until: 1100000000000}];
  const add = (_, value) => (value?.whenFull ? {...value, missing} : value);
  window.fetch = async (...call) => {
    const response = await real(...call), text = await response.clone().text();
    return text.includes('"whenFull"') ? new Response(JSON.stringify(JSON.parse(text, add)), response) : response;
  };
}"""


@pytest.mark.long
def test_chromium_makes_the_same_steps_as_the_commands(webhook):
    url, requests = webhook
    node = start_node(endpoints=LOOPBACK)
    team, owner, browser = Tenant(node, A), Tenant(node, B), Browser()
    owner("events:CreateEventBus", Name="central")
    exact = policy(PUBLISHER | {"Condition": {"NumericLessThan": {"aws:EpochTime": 9007199254740993}}})
    owner("events:PutPermission", EventBusName="central", Policy=exact)
    before = statements(owner)

    def look(name):
        browser.settle()
        for width in (360, 1440):
            browser.resize(width, 1100)
            assert browser.evaluate(f"{SCOPE}.scrollWidth <= {SCOPE}.clientWidth"), f"{name} overflows at {width}"
            if directory := os.environ.get("BUSBAR_SCREENSHOTS"):
                browser.screenshot(f"{directory}/{name}-{width}.png")

    def finish(label):
        browser.click(label)
        browser.wait("!document.querySelector('dialog')")
        browser.settle()

    def visit(tenant, page):
        browser.sign_out()
        tenant.sign_in(browser)
        browser.go(page)

    def fill_in():
        browser.click("Subscribe")
        browser.type(name="orders", bus=CENTRAL, pattern=SHOP, queue="orders")

    team.sign_in(browser)
    browser.go("subscriptions")
    fill_in()
    browser.click("Save subscription")
    browser.see(f"busbar subscription allow central --account {A}")
    browser.click("Close")

    visit(owner, "buses/central")
    for member in (A, "o-a1b2c3"):
        browser.click("Allow a subscriber")
        browser.type(id=member)
        finish("Allow")
    assert statements(owner)[:1] == before
    assert calls(command(owner, "allow", "central", "--account", A)) == []
    assert calls(command(owner, "disallow", "central", "--organization", "o-a1b2c3")) == ["events:PutPermission"]

    visit(team, "subscriptions")
    fill_in()
    browser.type(letters="dead")
    browser.click("Preview calls")
    browser.see("Nothing was changed")
    preview = create(team, "orders", "--queue", "orders", "--dead-letter-queue", "dead", "--dry-run")
    assert calls(browser.text()) == calls(preview)
    browser.click("sqs:SetQueueAttributes dead")
    shown = browser.wait("document.querySelector('dialog details pre')?.textContent")
    assert json.loads(shown) == json.loads(re.search("sqs:SetQueueAttributes (.*)", preview)[1])
    assert inventory(team) == set()
    look("new-subscription")
    browser.click("Close")
    fill_in()
    finish("Save subscription")
    browser.see("Running")
    look("subscriptions")
    assert owner.put("shop", bus="central") == arrived(team, "orders")
    assert calls(create(team, "orders", "--queue", "orders")) == ["events:PutTargets"]

    browser.click("orders")
    browser.click("Edit")
    browser.choose(kind="Webhook")
    browser.type(url=url)
    browser.click("Save subscription")
    secret = browser.wait("document.querySelector('[name=Secret]')?.value")
    finish("Close")
    owner.put("shop", bus="central")
    assert_signed(secret, *requests.get(timeout=120)[1:])
    assert calls(create(team, "orders", "--webhook", url)) == ["events:PutTargets"]
    browser.click("Unsubscribe")
    finish("Unsubscribe")
    browser.see("No subscriptions")
    assert inventory(team) == {"queue orders"} and owner("ListSubscribers", bus="central")["rules"] == []

    create(team, "orders", "--queue", "orders")
    visit(owner, "buses/central")
    browser.see("Refuses new events")
    look("subscribers")
    browser.evaluate(WITH_MISSING_EVENTS)
    browser.go("buses")
    browser.go("buses/central")
    browser.see("3 events discarded")
    assert re.search(r"3 events discarded\s*From .*2001.*until.*2004", browser.text())
    browser.click("Disallow")
    finish("Disallow")
    browser.see("Withdrawn")
    assert statements(owner) == before
    visit(team, "subscriptions")
    browser.see("Not allowed")
    browser.click("orders")
    browser.see("Owner's bus")
    browser.click("Unsubscribe")
    browser.click("Unsubscribe")
    browser.see("Ask its owner")
    finish("Continue")
    assert inventory(team) == {"queue orders"} and team("ListRoleBindings")["bindings"] == []
    assert all("status of 40" in error for error in browser.errors), browser.errors
    browser.close()
