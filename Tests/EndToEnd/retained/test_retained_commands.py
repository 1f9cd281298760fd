"""`busbar bus`, `subscription` and `tail` on a retained bus of the owner B, with the subscriber A."""

import json
import os
import pty
import shutil
import subprocess
import time

import harness
from cluster import BUSBAR, Node, issue
from console_scene import Tenant, Webhook, policy, start_node
from harness import A, B, bus_arn, receive, until

SHOP = ("--source", "shop", "--detail-type", "placed")


def busbar(tenant, *words, status=0, warnings=False, **options):
    """Returns the output, or that of errors if the command fails or `warnings` are asked for."""
    environment = dict(os.environ, AWS_REGION=harness.REGION, AWS_ACCESS_KEY_ID=tenant.key[0], AWS_SECRET_ACCESS_KEY=tenant.key[1])
    options = options or {"stdin": subprocess.DEVNULL}
    result = subprocess.run([BUSBAR, *words, "--endpoint", tenant.origin], env=environment, capture_output=True, text=True, check=False, **options)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stderr if status or warnings else result.stdout


def result(tenant, *words, **options):
    return json.loads(busbar(tenant, *words, "--json", **options))


def tail(tenant, bus, count, *words):
    lines = busbar(tenant, "tail", bus, "--from", "start", "--count", str(count), "-o", "json", *words).splitlines()
    return [json.loads(line) for line in lines]


def order(tenant):
    return json.loads(receive(tenant.client("sqs"), "orders")["Body"])["detail"]["order"]


def test_a_subscriber_in_another_cell_waits_rewinds_and_is_revoked(cluster):
    team, owner = Tenant(cluster[0], A), Tenant(cluster[1], B)
    bus = result(owner, "bus", "create", "orders", "--retention", "7d")["bus"]
    busbar(owner, "bus", "publish", "orders", *SHOP, '{"order": 1}')
    create = ("subscription", "create", "billing", "--bus", bus, "--queue", "orders", "--from", "7d")
    assert f"busbar subscription allow {bus} --account {A}" in busbar(team, *create, status=1)
    busbar(owner, "subscription", "allow", bus, "--account", A)
    arn = result(team, *create)["subscriber"]
    assert order(team) == 1
    assert "events:" not in busbar(team, *create)
    assert "events:UpdateSubscriber" in busbar(team, *create, "--pattern", '{"source": ["shop"]}')
    assert "cannot change its receiver" in busbar(team, *create[:5], "--queue", "other", status=1)

    def status():
        return result(team, "subscription", "show", "billing")

    busbar(owner, "subscription", "disallow", "orders", "--account", A)
    busbar(owner, "bus", "publish", "orders", *SHOP, '{"order": 2}')
    until("the subscriber waits", lambda: status().get("wait", {}).get("cause") == "permission")
    assert "failing" in busbar(team, "subscription", "list")
    until("the owner sees it", lambda: "withdrawn" in busbar(owner, "subscription", "subscribers", "orders"))
    busbar(owner, "subscription", "allow", "orders", "--account", A)
    until("it goes on", lambda: status()["state"] == "running")
    assert order(team) == 2

    busbar(team, "subscription", "pause", arn)
    busbar(team, "subscription", "rewind", "billing", "--to", "start")
    shown = status()
    assert (shown["state"], shown["lagEvents"], shown["nextSequence"]) == ("paused", 2, 1) and shown["lagMilliseconds"] > 0
    seen = result(owner, "bus", "show", "orders")
    assert (seen["events"], seen["lastSequence"], seen["retentionDays"], seen["subscribers"][0]["lagEvents"]) == (2, 2, 7, 2)
    assert seen["oldest"] < seen["newest"] and seen["subscribers"][0]["lagMilliseconds"] > 0
    assert "subscribers" not in result(team, "bus", "show", bus)
    busbar(team, "subscription", "resume", "billing")
    assert {order(team), order(team)} == {1, 2}

    assert "--yes" in busbar(owner, "subscription", "revoke", arn, status=64)
    busbar(owner, "subscription", "revoke", "billing", "--bus", "orders", "--yes")
    until("it is revoked", lambda: status()["state"] == "revoked")
    assert "revoked" in busbar(team, "subscription", "rewind", "billing", "--to", "1h", status=1)
    busbar(team, "subscription", "delete", "billing")
    assert team.client("iam").list_roles()["Roles"] == [] and result(team, "subscription", "list")["subscriptions"] == []
    assert "Nothing was changed" in busbar(team, "subscription", "delete", "billing")


def test_a_tail_hides_what_either_side_hides(cluster):
    team, owner = Tenant(cluster[0], A), Tenant(cluster[1], B)
    bus = result(owner, "bus", "create", "orders", "--retention", "default")["bus"]
    busbar(owner, "bus", "publish", bus, "--content-type", "application/json", "--metadata", "k=v=w", '{"mine": 0}')
    busbar(owner, "bus", "publish", bus, *SHOP, "-", input="".join(f'{{"mine": 1, "theirs": 2, "n": {n}}}\n' for n in range(150)))
    events = tail(owner, "orders", 151)
    assert (events[0]["Metadata"], events[0]["Data"]) == ({"k": "v=w"}, {"mine": 0})
    assert [event["Data"]["detail"]["n"] for event in events[1:]] == list(range(150))
    assert tail(owner, bus, 1, "--pattern", '{"detail": {"n": [149]}}') == events[-1:]
    assert "busbar:TailEvents" in busbar(team, "tail", bus, status=1)

    def statements(field, **more):
        allow = {"Effect": "Allow", "Action": "busbar:TailEvents", "Resource": bus, **more}
        return policy(allow, allow | {"Effect": "Deny", "Condition": {"StringEquals": {"busbar:Member": f"detail.{field}"}}})

    owner("eventbridgev2:PutResourcePolicy", ResourceArn=bus, PolicyDocument=statements("theirs", Principal={"AWS": A}))
    watcher = team.user("watcher", statements("mine"))
    (event,) = tail(watcher, bus, 1)
    assert list(event) == ["Data"] and event["Data"]["detail"] == {"n": 0}
    for field in ("mine", "theirs"):
        assert f"hide detail.{field}" in busbar(watcher, "tail", bus, "--pattern", json.dumps({"detail": {field: [1]}}), status=1)


def test_names_find_either_kind_and_a_webhook_gets_single_events():
    node, webhook = start_node(endpoints={"allowedNetworks": ["127.0.0.1/32"]}), Webhook()
    team, owner = Tenant(node, A), Tenant(node, B)
    assert "--retention" in busbar(owner, "bus", "create", "orders", status=64)
    keyboard, terminal = pty.openpty()
    with os.fdopen(keyboard, "w") as typed, os.fdopen(terminal) as screen:
        print("a week\n7d", file=typed, flush=True)
        created = result(owner, "bus", "create", "orders", stdin=screen)
    bus, classic = created["bus"], bus_arn(B, "orders")
    assert created["retentionDays"] == 7
    owner("events:CreateEventBus", Name="orders")
    assert bus in busbar(owner, "subscription", "allow", "orders", "--account", A, status=1)
    for each in (bus, classic):
        busbar(owner, "subscription", "allow", each, "--account", A)

    create = ("subscription", "create", "billing", "--pattern", '{"source": ["shop"]}', "--bus")
    assert "--from needs a retained bus" in busbar(team, *create, classic, "--queue", "orders", "--from", "1h", status=1)
    busbar(team, *create, classic, "--queue", "orders")
    assert "rewind needs a retained bus" in busbar(team, "subscription", "rewind", "billing", "--to", "1h", status=1)
    assert "subscription billing: running" in busbar(team, "subscription", "show", "billing")
    busbar(team, *create, bus, "--webhook", f"{webhook.url}/orders", "--dead-letter-queue", "dead")
    assert "two subscriptions" in busbar(team, "subscription", "pause", "billing", status=1)

    once = ("bus", "publish", "orders", *SHOP, "--deduplication-id", "1", '{"order": 1}')
    assert [result(owner, *once)["events"][0]["isDuplicate"] for _ in range(2)] == [False, True]
    until("the webhook has it", lambda: webhook.accepted)
    assert webhook.accepted[0][1]["detail"] == {"order": 1}
    webhook.statuses["/orders"] = 400
    assert "refused 1 of 2" in busbar(owner, "bus", "publish", "orders", *SHOP, "no JSON", '{"order": 2}', status=1)
    assert "failedMessages" in receive(team.client("sqs"), "dead")["Body"]
    busbar(team, "subscription", "delete", "billing", "--bus", bus)
    assert team("events:ListApiDestinations")["ApiDestinations"] == team("events:ListConnections")["Connections"] == []
    assert "is deleted" in busbar(team, "subscription", "delete", "billing")


def test_the_map_and_explain_tell_what_waits_for_a_subscriber():
    node, webhook = Node("main", "main-1", [A, B], extra={"endpoints": {"allowedNetworks": ["127.0.0.1/32"]}}), Webhook()
    issue([node])
    node.start()
    team, owner = Tenant(node, A), Tenant(node, B)
    bus = result(owner, "bus", "create", "orders", "--retention", "1d")["bus"]
    busbar(owner, "subscription", "allow", "orders", "--account", A)
    assert result(team, "subscription", "create", "hook", "--bus", bus, "--webhook", f"{webhook.url}/hook")["secret"].startswith("whsec_")

    def publish():
        return result(owner, "bus", "publish", "orders", *SHOP, "{}")["events"][0]["id"]

    def explains(event, *texts):
        until(texts[0], lambda: all(text in busbar(team, "explain", event) for text in texts))

    explains(publish(), "has taken the event")
    assert "bus default: 0 accepted, 0 unmatched, 0 delivered, 0 waiting" in busbar(team, "map")
    counts = {name.partition("{")[0]: value for name, value in node.metrics().items() if 'bus="(subscribers)"' in name}
    assert [counts[f"busbar_deliveries_{name}"] for name in ("created_total", "delivered_total", "waiting")] == [1, 1, 0]

    assert result(team, "destination", "pause", "subscriber-hook") == {"Name": "subscriber-hook", "Kind": "api", "Paused": True}
    remedy = "busbar destination resume subscriber-hook --kind api"
    for _ in range(2):
        explains(publish(), "The API destination subscriber-hook is paused", remedy)
    for verb in ("resume", "show"):
        assert remedy in busbar(team, "subscription", verb, "hook")
    assert "busbar subscription delete hook" in busbar(team, "destination", "delete", "subscriber-hook", status=1)

    webhook.statuses["/hook"] = 503
    busbar(team, *remedy.split()[1:])
    event = publish()
    explains(event, "of subscriber hook fails, so the event waits")
    assert "only your side" in busbar(owner, "subscription", "subscribers", "orders")
    busbar(team, "subscription", "pause", "hook")
    event = publish()
    explains(event, "waits for subscriber hook, which is paused", "busbar subscription resume hook")
    assert "which is paused" in node.run("explain", event) and result(owner, "explain", event)["buses"] == []


def test_explain_follows_an_event_behind_a_failed_one_of_its_group():
    node, webhook = start_node(endpoints={"allowedNetworks": ["127.0.0.1/32"]}), Webhook()
    team = Tenant(node, A)
    bus = result(team, "bus", "create", "orders", "--retention", "1d")["bus"]
    busbar(team, "subscription", "create", "hook", "--bus", bus, "--ordered", "--webhook", f"{webhook.url}/hook")

    def publish(group):
        return result(team, "bus", "publish", "orders", *SHOP, "--group", group, json.dumps({"group": group}))["events"][0]["id"]

    def waits():
        publish("good")
        return "retries" in busbar(team, "subscription", "show", "hook")

    webhook.refuses = lambda event: event["detail"]["group"] == "bad"
    first = publish("bad")
    until("the first event is in the retry queue", waits)
    second = publish("bad")
    until("explain names the first", lambda: f"waits for event {first}" in busbar(team, "explain", second))
    webhook.refuses = lambda _: False
    until("explain shows the delivery", lambda: "has taken the event" in busbar(team, "explain", second))


def test_a_rewind_after_a_restore_is_no_duplicate():
    node = start_node()
    team, data, copy = Tenant(node, A), f"{node.directory}/data", f"{node.directory}/copy"
    bus = result(team, "bus", "create", "orders", "--retention", "1d")["bus"]
    busbar(team, "bus", "publish", "orders", *SHOP, '{"order": 1}')
    harness.make_queue(team.client("sqs"), A, "replayed")
    team("events:PutRule", Name="replayed", EventPattern='{"replay-name": [{"exists": true}]}')
    team("events:PutTargets", Rule="replayed", Targets=[{"Id": "t", "Arn": harness.queue_arn(A, "replayed")}])
    invoke = {"TargetArn": bus_arn(A, "default"), "RoleArn": f"arn:aws:iam::{A}:role/forward"}
    team("eventbridgev2:CreateSubscriber", Name="forward", EventBusArn=bus, InvokeConfiguration=invoke)
    node.stop()
    shutil.copytree(data, copy)

    def rewind():
        node.start()
        busbar(team, "subscription", "rewind", "forward", "--to", "start")
        name = json.loads(receive(team.client("sqs"), "replayed")["Body"])["replay-name"]
        node.stop()
        return name

    first = rewind()
    shutil.rmtree(data)
    shutil.copytree(copy, data)
    until("the next second", lambda: time.time() >= int(first.split("-")[1]) + 1)
    assert rewind() != first


def test_dlq_takes_the_name_of_a_subscription():
    node, webhook = start_node(endpoints={"allowedNetworks": ["127.0.0.1/32"]}), Webhook()
    team, owner = Tenant(node, A), Tenant(node, B)
    owner("events:CreateEventBus", Name="central")
    buses = {"classic": bus_arn(B, "central"), "retained": result(owner, "bus", "create", "orders", "--retention", "1d")["bus"]}
    webhook.statuses["/hook"] = 400
    for kind, bus in buses.items():
        busbar(owner, "subscription", "allow", bus, "--account", A)
        create = ("--pattern", '{"source": ["shop"]}', "--webhook", f"{webhook.url}/hook")
        busbar(team, "subscription", "create", kind, "--bus", bus, *create)
        # The name of the bus is enough from now on.
        busbar(team, "subscription", "create", f"{kind}-dead", "--bus", bus.split("/")[1], *create, "--dead-letter-queue", "dead")
    assert result(team, "bus", "show", "orders")["bus"] == buses["retained"]
    owner.put("shop", bus="central")
    busbar(owner, "bus", "publish", "orders", *SHOP, "{}")
    names = [kind + ending for kind in buses for ending in ("", "-dead")]

    def await_letters(*counts):
        for name, count in zip(names, counts):
            until(name, lambda name=name, count=count: len(busbar(team, "dlq", "peek", name, "--json").splitlines()) == count)

    await_letters(1, 1, 1, 1)
    # The next letter stays with the owner.
    busbar(team, "subscription", "cancel", "classic")
    owner.put("shop", bus="central")
    await_letters(2, 2)
    busbar(team, "subscription", "create", "classic", "--bus", buses["classic"], *create)
    assert "Did you mean classic?" in busbar(team, "dlq", "peek", "clasic", status=64)
    webhook.statuses["/hook"] = 200
    assert result(team, "dlq", "purge", names.pop(), "--yes")["removed"] == 1
    assert [result(team, "dlq", "redrive", name)["sent"] for name in names] == [2, 2, 1]
    until("the webhook has them", lambda: len(webhook.accepted) == 5)


def test_a_grant_includes_only_some_events_and_fields(cluster):
    team, owner = Tenant(cluster[0], A), Tenant(cluster[1], B)
    bus = result(owner, "bus", "create", "orders", "--retention", "default")["bus"]
    allow = ("subscription", "allow", "orders", "--account", A)

    def limits():
        statements = json.loads(result(owner, "bus", "show", "orders")["policy"])["Statement"]
        return [(one["Principal"], one["Condition"]) for one in statements if one["Effect"] == "Deny"]

    busbar(owner, *allow, "--account", "999988887777", "--pattern", '{"detail": {"region": ["eu"]}}', "--hide", "$.detail.email,Data.detail.email")
    both = {"AWS": [A, "999988887777"]}
    only = {"StringNotEquals": {"busbar:EventPattern": ['{"detail":{"region":["eu"]}}']}}
    assert limits() == [(both, only), (both, {"StringLike": {"busbar:Member": ["detail.email"]}})]
    other = ("orders", "--account", "999988887777")
    for verb in ["disallow", "allow"]:
        assert "all fields except detail.email" in busbar(owner, "subscription", verb, *other)
    busbar(owner, "subscription", "allow", *other, "--everything")
    busbar(owner, *allow, "--show", "detail.order,detail.items[].sku")
    assert ", and only the fields detail.order, detail.items.sku, but never detail.email. " in busbar(owner, *allow)
    assert [principal for principal, _ in limits()] == [{"AWS": [A]}] * 3

    for number, region in enumerate(["us", "eu", "eu"]):
        detail = {"order": number, "region": region, "email": "ann@example.com", "items": [{"sku": "a", "cost": 3}]}
        busbar(owner, "bus", "publish", "orders", *SHOP, json.dumps(detail))
    busbar(team, "subscription", "create", "billing", "--bus", bus, "--queue", "orders", "--from", "start", "--pattern", '{"detail": {"order": [0, 1]}}')
    envelope = json.loads(receive(team.client("sqs"), "orders")["Body"])
    assert envelope["detail"] == {"order": 1, "items": [{"sku": "a"}]}
    assert [one["sequence"] for one in result(team, "explain", envelope["id"], "--subscription", "billing")["events"]] == [2]
    assert f"{bus}\n" in busbar(team, "subscription", "show", "billing")
    assert "Data.detail.order must be 0 or 1, but is 2" in busbar(team, "explain", "--subscription", "billing")
    assert "no event with the number 1" in busbar(team, "explain", "1", "--subscription", "billing")
    warned = busbar(owner, *allow, "--hide", "detail.Email,detail.items.cost", status=64)
    assert "has the field detail.Email" in warned and "has the field detail.items" not in warned

    busbar(owner, *allow, "--everything")
    assert limits() == []
    restored = {"Sid": "BusbarRestored1", "Effect": "Deny", "Principal": {"AWS": A}, "Action": "events:CreateSubscriber", "Resource": bus}
    restored["Condition"] = {"StringLike": {"busbar:Member": "detail.email"}}
    statements = json.loads(result(owner, "bus", "show", "orders")["policy"])["Statement"]
    owner.client("eventbridgev2").put_resource_policy(ResourceArn=bus, PolicyDocument=policy(*statements, restored))
    assert f"BusbarRestored1 may limit {A} to all fields except detail.email" in busbar(owner, *allow, "--everything", warnings=True)
    assert "need a retained bus" in busbar(owner, "subscription", "allow", "default", "--account", A, "--hide", "detail.email", status=1)


def test_the_subscriber_of_a_classic_bus_learns_why_an_event_did_not_match(cluster):
    team, owner = Tenant(cluster[0], A), Tenant(cluster[1], B)
    events = owner.client("events")
    bus = events.create_event_bus(Name="explained")["EventBusArn"]

    def put():
        entry = {"EventBusName": bus, "Source": "shop", "DetailType": "placed", "Detail": '{"amount": 5}'}
        return events.put_events(Entries=[entry])["Entries"][0]["EventId"]

    earlier = put()
    busbar(owner, "subscription", "allow", "explained", "--account", A)
    busbar(team, "subscription", "create", "totals", "--bus", bus, "--queue", "totals", "--pattern", '{"detail": {"total": [5]}}')
    explain = ("explain", put(), "--subscription", "totals")
    until("the history has it", lambda: "detail.total must be 5, but is absent" in busbar(team, *explain))
    assert result(team, "explain", earlier, "--subscription", "totals")["events"] == []

    for detail in ['{"total": 1}'] * 10 + ['{"amount": 1}'] * 2:
        events.put_events(Entries=[{"EventBusName": bus, "Source": "shop", "DetailType": "placed", "Detail": detail}] * 10)
    until("the owner sees it broken", lambda: " broken " in busbar(owner, "subscription", "subscribers", "explained"))
    doctor = [BUSBAR, "doctor", "--admin", cluster[1].admin_url]
    assert "its contract is broken" in subprocess.run(doctor, capture_output=True, text=True, check=False).stdout

    statements = json.loads(events.describe_event_bus(Name="explained")["Policy"])["Statement"]
    deny = {"Sid": "hr", "Effect": "Deny", "Principal": {"AWS": A}, "Action": "events:PutRule", "Resource": statements[0]["Resource"]}
    events.put_permission(EventBusName="explained", Policy=policy(*statements, deny | {"Condition": {"StringEquals": {"events:source": "hr"}}}))
    assert "every event" in busbar(team, *explain, status=1)
