"""`busbar subscription` with pull queues, and `subscription read` with both kinds of queue."""

import base64
import json
import os
import pty
import resource
import signal
import subprocess
import threading
from pathlib import Path

import harness
import pytest
from cluster import BUSBAR
from console_scene import Tenant, policy
from harness import A, B, until
from pull_scene import COUNTS, PULL, fill
from subscription_scene import command
from upgrade_scene import mixed_cell, upgrade


class Scene:
    """B owns the bus `orders`, and allows A to subscribe."""

    def __init__(self, node, **fields):
        self.team, self.owner = Tenant(node, A), Tenant(node, B)
        self.sqs, self.events = self.team.client("sqs"), self.owner.client("eventbridgev2")
        self.bus = self.events.create_event_bus(Name="orders", **fields)["EventBusArn"]
        grant = {"Effect": "Allow", "Principal": {"AWS": A}, "Action": ["events:CreateSubscriber", "events:UpdateSubscriber"], "Resource": self.bus}
        self.events.put_resource_policy(ResourceArn=self.bus, PolicyDocument=policy(grant))
        self.file = Path(harness.WORK, "orders.jsonl")

    def start(self, *words, tenant=None, **options):
        tenant = tenant or self.team
        environment = dict(os.environ, AWS_REGION=harness.REGION, AWS_ENDPOINT_URL=tenant.origin, AWS_ACCESS_KEY_ID=tenant.key[0], AWS_SECRET_ACCESS_KEY=tenant.key[1])
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE} | options
        return subprocess.Popen([BUSBAR, "subscription", *words], env=environment, text=True, **options)

    def run(self, *words, status=0, **options):
        """Returns the output, and the errors behind it."""
        process = self.start(*words, **options)
        text = "".join(part or "" for part in process.communicate())
        assert process.returncode == status, text
        return text

    def create(self, *words, name="billing", status=0):
        return self.run("create", name, "--bus", self.bus, *words, status=status)

    def export(self, *words, status=0, **options):
        """Appends to the file, and returns what the command has said."""
        with self.file.open("a") as file:
            return self.run("read", "billing", *words, stdout=file, status=status, **options)

    def exported(self):
        return [json.loads(line) for line in self.file.read_text().split("\n")[:-1]]

    def numbers(self):
        return [event["detail"]["n"] for event in self.exported()]

    def counts(self, queue="billing"):
        attributes = self.sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=COUNTS)["Attributes"]
        return tuple(int(attributes[name]) for name in COUNTS)


def by_group(numbers):
    return sorted(numbers, key=lambda n: n % 3)


def test_create_makes_a_pull_queue_and_keeps_either_kind(node):
    scene = Scene(node)
    sqs = scene.sqs
    assert '"busbar:pull":"true"' in scene.create("--dry-run") and "QueueUrls" not in sqs.list_queues()
    printed = scene.create()
    url = sqs.get_queue_url(QueueName="billing")["QueueUrl"]
    assert f"  {url}\n" in printed and "busbar subscription read billing" in printed
    assert sqs.list_queue_tags(QueueUrl=url)["Tags"] == PULL
    ordered = json.loads(scene.create("--ordered", "--json", name="eu.audit"))
    assert ordered["queueUrl"].endswith("/eu_audit.fifo")
    assert "pull queue" not in scene.create("--queue", "edge", name="edge") + scene.create(name="edge")
    assert not sqs.list_queue_tags(QueueUrl="edge").get("Tags")


@pytest.mark.long
def test_create_repairs_a_pull_queue_and_refuses_its_misuse_before_any_change(node):
    scene = Scene(node)
    sqs = scene.sqs
    scene.create()
    fill(scene.events, scene.bus, range(3))
    sqs.delete_queue(QueueUrl="billing")
    assert "does not exist" in scene.run("read", "billing", status=1)
    assert "pull queue" in scene.create() and "sqs:" not in scene.create()
    until("the position has waited", lambda: scene.counts() == (3, 0))

    sqs.create_queue(QueueName="taken")
    central = scene.owner("events:CreateEventBus", Name="central")["EventBusArn"]
    scene.run("allow", central, "--account", A, tenant=scene.owner)
    before = sqs.list_queues()["QueueUrls"], scene.team.client("iam").list_roles()["Roles"]
    assert "add --queue taken" in scene.create(name="taken", status=1)
    assert "belongs to the subscription billing" in scene.create("--queue", "billing", name="other", status=1)
    assert "takes no dead letters" in scene.create("--dead-letter-queue", "billing", name="other", status=1)
    assert "must be different" in scene.create("--dead-letter-queue", "other", name="other", status=64)
    assert "classic bus" in scene.run("create", "other", "--bus", central, "--pattern", '{"source": ["shop"]}', "--queue", "billing", status=1)
    assert (sqs.list_queues()["QueueUrls"], scene.team.client("iam").list_roles()["Roles"]) == before


def test_create_prints_a_retention_that_the_owner_has_set(node):
    scene = Scene(node, StorageConfiguration={"RetentionPeriodInDays": 7})
    assert "keeps events for 7 days" in scene.create()
    assert json.loads(scene.create("--json"))["retentionDays"] == 7


@pytest.mark.former_release
def test_create_says_what_to_do_until_the_cell_is_upgraded():
    cell, first, second, last = mixed_cell()

    def create(member, *words, status=1):
        return command(Tenant(member, A), "subscription", "create", "billing", "--bus", "orders", *words, status=status)

    first.service("eventbridgev2").create_event_bus(Name="orders")
    assert "upgraded all its members" in create(first)
    # The last release takes the tag, and makes an ordinary queue.
    first.kill()
    leader = cell.await_active([second, last])
    assert "add --queue billing" in create(leader)
    assert "QueueUrls" not in leader.service("sqs").list_queues() and leader.service("iam").list_roles()["Roles"] == []
    assert "PointType" in create(leader, "--queue", "copies", "--from", "1").replace("pointType", "PointType")
    first.start()
    upgrade(second)
    upgrade(last)
    assert "pull queue" in create(cell.await_whole(), status=0)


def test_lag_pause_rewind_and_deletion_are_the_consumers(node):
    scene = Scene(node)
    fill(scene.events, scene.bus, range(10))
    assert "keeps events" not in scene.create("--from", "4")
    assert "pull, 7 messages, the oldest from" in scene.run("show", "billing")
    assert "Consumers get no further events" in scene.run("pause", "billing")
    assert "busbar subscription resume billing" in scene.export(status=1)
    assert "It stays paused" in scene.run("rewind", "billing", "--to", f"{2:020}")
    scene.team("RewindSubscriber", error="must be from 1", subscriber="billing", sequence=99)
    assert "has 9 unread events" in scene.run("delete", "billing", status=64)
    scene.run("resume", "billing")
    scene.export()
    assert sorted(scene.numbers()) == list(range(1, 10))
    scene.run("delete", "billing")


@pytest.mark.long
def test_show_and_delete_tell_copies_from_unread_events(node):
    scene = Scene(node)
    fill(scene.events, scene.bus, range(10))
    scene.create("--queue", "copies", "--from", "start", "--pattern", '{"source": ["shop"]}', name="edge")
    until("the copies are there", lambda: scene.counts("copies") == (10, 0))
    assert "copies, 10 messages" in scene.run("show", "edge")
    assert scene.run("list").splitlines()[1].split()[3] == "10"

    # Events that the filter skips are not unread.
    for receiver in ([], ["--queue", "few"]):
        scene.create("--pattern", '{"source": ["bank"]}', *receiver, name="rare")
        scene.owner("eventbridgev2:PutEvents", EventBusArn=scene.bus, Entries=[{"Source": "other", "DetailType": "skipped", "Detail": "{}"}])
        assert "Read 0 events" in scene.run("read", "rare")
        scene.run("delete", "rare")

    # The copies stay, so only a person is asked about them.
    keyboard, terminal = pty.openpty()
    with os.fdopen(keyboard, "w") as typed, os.fdopen(terminal) as screen:
        print("n", file=typed, flush=True)
        assert "10 unread messages" in scene.run("delete", "edge", stdin=screen, status=1)
    until("it has skipped them", lambda: scene.team("GetSubscriberStatus", subscriber="edge")["lagEvents"] == 0)
    assert "still get the 10 messages" in scene.run("pause", "edge")
    fill(scene.events, scene.bus, [10])
    assert "has 1 unread event" in scene.run("delete", "edge", status=64)
    scene.run("delete", "edge", "--yes")
    assert scene.team("ListSubscriptions")["subscriptions"] == [] and scene.counts("copies") == (10, 0)


@pytest.mark.parametrize(("receiver", "count"), [(["--ordered"], 2_100), pytest.param(["--queue", "billing.fifo"], 100, marks=pytest.mark.long)])
def test_read_exports_each_event_once_and_in_the_order_of_its_group(node, receiver, count):
    scene = Scene(node)
    fill(scene.events, scene.bus, range(count))
    scene.create("--from", "start", *receiver)
    screen, terminal = pty.openpty()
    scene.export(stderr=terminal)
    os.close(terminal)
    with os.fdopen(screen, "rb", buffering=0) as shown:
        progress = shown.read(1 << 16).decode()
    assert f"of about {count}" in progress and f"Read {count} events." in progress
    assert by_group(scene.numbers()) == by_group(range(count)) and scene.counts("billing.fifo") == (0, 0)

    raw = [(b'{\n  "a": [1,\n 2]\n}\n', "application/json"), (b"\x00\n\xff", "application/octet-stream")]
    scene.events.put_raw_events(EventBusArn=scene.bus, Entries=[{"Data": data, "SystemMetadata": {"ContentType": kind}} for data, kind in raw])
    assert "Read 2 events." in scene.export()
    assert scene.exported()[count:] == [{"a": [1, 2]}, base64.b64encode(raw[1][0]).decode()]

    transformer = {"Type": "JSONATA", "JsonataConfiguration": {"Expression": "{% 'order\\n' & $events.Data.detail.n %}"}}
    scene.team("eventbridgev2:UpdateSubscriber", SubscriberArn=scene.team("GetSubscriberStatus", subscriber="billing")["subscriber"], Transformer=transformer)
    fill(scene.events, scene.bus, [7])
    scene.export()
    assert scene.exported()[count + 2 :] == ["order\n7"]


def test_an_interrupted_read_loses_nothing(node):
    scene = Scene(node)
    scene.create("--ordered")
    fill(scene.events, scene.bus, range(6))
    waiting = (6, 0)

    # A small batch fits into the pipe, whether anybody reads it or not.
    for end, status in ((lambda reader: reader.stdout.close(), 1), (lambda reader: reader.send_signal(signal.SIGINT), 130)):
        reader = scene.start("read", "billing")
        until("it holds a batch", lambda: scene.counts("billing.fifo")[1])
        end(reader)
        assert reader.wait() == status and scene.counts("billing.fifo") == waiting
    assert "closed" in scene.run("read", "billing", preexec_fn=lambda: os.close(1), status=1)
    with open("/dev/full", "w") as full:
        assert "No space left" in scene.run("read", "billing", stdout=full, status=1)
    assert "too large" in scene.export(preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (100, 100)), status=1)
    assert scene.file.read_text() == "" and scene.counts("billing.fifo") == waiting

    reader = scene.start("read", "billing", "--visibility-timeout", "3")
    until("it holds a batch", lambda: scene.counts("billing.fifo")[1])
    reader.kill()
    scene.file.write_text(reader.communicate()[0][:50])
    scene.export()
    assert by_group(scene.numbers()) == by_group(range(6))


@pytest.mark.long
def test_read_ends_at_the_present_or_follows_and_says_why_it_gets_nothing(node):
    scene = Scene(node)
    arn = json.loads(scene.create("--json"))["subscriber"]
    fill(scene.events, scene.bus, range(100))
    published, is_over = [*range(100)], threading.Event()

    def publish():
        while not is_over.wait(0.02):
            fill(scene.events, scene.bus, [len(published)])
            published.append(len(published))

    actions = ["busbar:ListSubscriptions", "busbar:GetSubscriberStatus", "events:DescribeSubscriber"]
    actions += [f"sqs:{name}" for name in ("ReceiveMessage", "DeleteMessage", "ChangeMessageVisibility", "GetQueueAttributes")]
    user = scene.team.user("reader", policy({"Effect": "Allow", "Action": actions, "Resource": "*"}))
    publisher = threading.Thread(target=publish)
    publisher.start()
    try:
        scene.export(tenant=user)
    finally:
        is_over.set()
        publisher.join()
    assert set(scene.numbers()) >= set(range(100))

    notes = Path(harness.WORK, "notes")
    with scene.file.open("a") as file, notes.open("w") as errors:
        follower = scene.start("read", "billing", "--follow", stdout=file, stderr=errors)
    fill(scene.events, scene.bus, [-1])
    until("it has them all", lambda: sorted(scene.numbers()) == [-1, *published] and scene.counts() == (0, 0))
    node.kill()
    node.start()
    fill(scene.events, scene.bus, [-2])
    until("it goes on after a restart", lambda: -2 in scene.numbers())
    scene.events.delete_resource_policy(ResourceArn=scene.bus)
    fill(scene.events, scene.bus, [-3])
    assert "gets no events" in scene.export(status=1)
    until("the follower says so", lambda: "gets no events" in notes.read_text())
    scene.events.revoke_resource(Arn=arn)
    assert follower.wait() == 1 and "revoked" in notes.read_text()
    assert sorted(scene.numbers()) == [-2, -1, *published]
