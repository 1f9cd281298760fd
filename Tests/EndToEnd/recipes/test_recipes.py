"""The recipes of the manual: each page as it is written, and then its example killed in mid-stream."""

import json
import os
import re
import signal
import socket
from pathlib import Path

import boto3
import harness
import pages
import pytest
from cluster import BUSBAR
from prerequisites import AWS, ROOT, need
from pull_scene import fill

pytestmark = pytest.mark.long
EXAMPLES = ROOT / "deploy/examples"
COUNT = 600
# librdkafka's mock cluster, which lives as long as its client.
KAFKA = """
import sys, confluent_kafka
client = confluent_kafka.Producer({"test.mock.num.brokers": 3})
for topic in ("orders", "stream"):
    cluster = client.list_topics(topic)
print(",".join(f"{broker.host}:{broker.port}" for broker in cluster.brokers.values()), flush=True)
sys.stdin.read()
"""
PRODUCE = """
import ast, sys, confluent_kafka
producer = confluent_kafka.Producer({"bootstrap.servers": sys.argv[1]})
for key, value in ast.literal_eval(sys.argv[2]):
    producer.produce("stream", value, key, partition=0)
sys.exit(producer.flush(60))
"""
# The mock cluster has no limits. This producer refuses batches above 256 KB as a broker does: as a whole, and only at the flush.
LIMITED_TOPIC = """
import sys, boto3
from confluent_kafka import KafkaError
sys.path.insert(0, sys.argv[1])
import bridge

class Producer:
    def __init__(self, settings):
        self.count, self.waiting = int(settings.get("batch.num.messages", 10_000)), []

    def produce(self, topic, value, key, on_delivery):
        self.waiting.append((value, on_delivery))

    def flush(self):
        while batch := self.waiting[: self.count]:
            del self.waiting[: self.count]
            fits = sum(len(value) for value, _ in batch) <= 256 * 1024
            for value, on_delivery in batch:
                print(value.split()[0] if fits else "")
                on_delivery(None if fits else KafkaError(KafkaError.MSG_SIZE_TOO_LARGE), None)

bridge.Producer = Producer
bridge.to_kafka(boto3.client("sqs"), "out.fifo", "topic", {})
"""


class Terminal:
    """The quickstart's terminal, with the libraries of the recipes."""

    def __init__(self, workspace, dev):
        self.workspace = workspace
        self.dev = dev
        self.python = need("recipes")
        self.folder = workspace.folder()
        os.environ.update({name: str(value) for name, value in dev.variables.items()})
        os.environ.update(AWS_ENDPOINT_URL=dev.endpoint, AWS_PROFILE="a", BUSBAR_EXAMPLES=str(EXAMPLES), PYTHONDONTWRITEBYTECODE="1")
        os.environ["PATH"] = f"{Path(self.python).parent}:{Path(AWS).parent}:{os.environ['PATH']}"
        self.connect()

    def connect(self):
        os.environ["AWS_ENDPOINT_URL"] = self.dev.endpoint
        self.sqs, self.events = (boto3.Session().client(name, endpoint_url=self.dev.endpoint) for name in ("sqs", "events"))

    def follow(self, page):
        setup = (f'eval "$({BUSBAR} env --data {self.dev.data})"\n', "")
        pages.follow([setup, *pages.steps(pages.read(f"docs/guides/{page}.md"))], self.folder, os.environ)

    def start(self, script, *arguments):
        return self.workspace.start(self.python, EXAMPLES / f"{script}.py", *arguments)

    def size(self, queue):
        names = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
        return sum(map(int, self.sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=names)["Attributes"].values()))

    def bodies(self, queue, count):
        return [json.loads(body) for body in harness.drain(self.sqs, queue, wait=1, at_least=count)]

    def kill_on_the_way(self, start, progress):
        """Kills three processes, each after it has made progress and before the stream has ended. Returns the fourth."""
        for _ in range(3):
            goal = progress() + 5
            child = start()
            child.until("progress", lambda goal=goal: progress() >= goal)
            os.killpg(child.process.pid, signal.SIGKILL)
            child.wait()
            assert progress() < COUNT, "the stream ended before the kill"
        return start()


@pytest.fixture
def terminal(workspace, dev):
    return Terminal(workspace, dev)


@pytest.fixture
def start_postgresql(workspace):
    """Returns a function that starts a PostgreSQL server, which refuses to run as root."""
    programs = need("postgresql")
    folder = workspace.folder()
    folder.chmod(0o777)
    user = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"] if os.getuid() == 0 else []
    workspace.run(*user, programs / "initdb", "--no-sync", "--auth=trust", "--no-locale", "-EUTF8", "-Ushop", folder / "data").succeeds()
    os.environ.update(PGHOST=str(folder), PGUSER="shop", PGDATABASE="postgres")

    def start():
        server = workspace.start(*user, programs / "postgres", "-D", folder / "data", "-k", folder, "-c", "listen_addresses=", "-c", "jit=off")
        server.await_log("ready to accept connections")
        return server

    return start


@pytest.fixture
def postgresql(start_postgresql):
    return start_postgresql()


@pytest.fixture
def sql(workspace, postgresql):
    """Returns a function that runs a statement."""
    return lambda statement: workspace.run("psql", "-qAt", "-c", statement).succeeds().output.strip()


def test_the_outbox_loses_and_repeats_nothing(workspace, terminal, sql):
    def insert(first, last):
        return f"INSERT INTO outbox (source, detail_type, detail) SELECT 'shop', 'order', jsonb_build_object('id', n) FROM generate_series({first}, {last}) n"

    def start():
        return terminal.start("outbox/relay", "default")

    terminal.follow("outbox")
    harness.until("the page's relay has ended", lambda: sql("SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'") == "1")
    sql("DELETE FROM outbox")
    terminal.sqs.purge_queue(QueueUrl="orders")
    sql(f"BEGIN; {insert(-5, -1)}; ROLLBACK")
    sql(insert(0, COUNT - 1))
    assert "ResourceNotFoundException" in terminal.start("outbox/relay", "misspelled").wait().errors

    # This lock lets the relay put its first row, but not delete it.
    holder = workspace.start("psql", "-qAt")
    holder.send("BEGIN; LOCK outbox IN SHARE MODE; SELECT 'locked';")
    holder.until("the lock", lambda: "locked" in holder.output)
    relay = start()
    relay.until("the first event", lambda: terminal.size("orders") == 1)
    relay.signal(signal.SIGKILL).wait()
    holder.succeeds()
    assert sql("SELECT count(*) FROM outbox") == str(COUNT)

    relay = terminal.kill_on_the_way(start, lambda: terminal.size("orders"))
    sql(insert(COUNT, 2 * COUNT - 1))
    relay.until("further events", lambda: terminal.size("orders") > COUNT)
    terminal.dev.kill()
    relay.signal(signal.SIGKILL).wait()
    terminal.dev.start()
    terminal.connect()
    sql("INSERT INTO outbox (source, detail_type, detail) VALUES ('aws.s3', 'forged', '{}'), ('shop', 'large', jsonb_build_object('text', repeat('x', 1100000)))")
    sql("INSERT INTO outbox (source, detail_type, detail) VALUES ('shop', 'vast', jsonb_build_object('text', repeat('x', 20000000)))")
    sql(insert(2 * COUNT, 2 * COUNT))
    start().until("an empty outbox", lambda: sql("SELECT count(*) FROM outbox WHERE error IS NULL") == "0")
    assert sorted(event["detail"]["id"] for event in terminal.bodies("orders", 2 * COUNT + 1)) == list(range(2 * COUNT + 1))
    assert sql("SELECT detail_type FROM outbox WHERE error <> '' ORDER BY id").split() == ["forged", "large", "vast"]


def test_the_outbox_keeps_its_rows_without_a_bus_and_its_text_in_any_database(terminal, sql):
    row = """INSERT INTO outbox (source, detail_type, detail) VALUES ('shop', 'order', '{"city": "Zürich"}')"""
    sql("CREATE DATABASE legacy ENCODING 'SQL_ASCII' TEMPLATE template0")
    os.environ["PGDATABASE"] = "legacy"
    sql((EXAMPLES / "outbox/outbox.sql").read_text())
    terminal.events.create_event_bus(Name="shop")
    harness.make_queue(terminal.sqs, harness.A, "orders")
    terminal.events.put_rule(Name="all", EventBusName="shop", EventPattern='{"source": ["shop"]}')
    terminal.events.put_targets(Rule="all", EventBusName="shop", Targets=[{"Id": "1", "Arn": harness.queue_arn(harness.A, "orders")}])
    relay = terminal.start("outbox/relay", "shop")
    sql(row)
    relay.until("an empty outbox", lambda: sql("SELECT count(*) FROM outbox") == "0")
    assert terminal.bodies("orders", 1)[0]["detail"] == {"city": "Zürich"}
    terminal.events.remove_targets(Rule="all", EventBusName="shop", Ids=["1"])
    terminal.events.delete_rule(Name="all", EventBusName="shop")
    terminal.events.delete_event_bus(Name="shop")
    sql(row)
    assert "ResourceNotFoundException" in relay.wait().errors
    assert sql("SELECT count(*) FROM outbox WHERE error IS NULL") == "1"


def test_the_outbox_outlasts_outages_and_keeps_its_order(workspace, terminal, sql, postgresql, start_postgresql):
    def insert(*numbers):
        sql(f"INSERT INTO outbox (source, detail_type, detail) SELECT 'shop', 'order', jsonb_build_object('id', n) FROM unnest(ARRAY{list(numbers)}) n")

    def waits_for_a_lock():
        return sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'") == "1"

    sql((EXAMPLES / "outbox/outbox.sql").read_text())
    terminal.sqs.create_queue(QueueName="orders.fifo", Attributes={"FifoQueue": "true", "ContentBasedDeduplication": "true"})
    terminal.events.put_rule(Name="all", EventPattern='{"source": ["shop"]}')
    target = {"Id": "1", "Arn": harness.queue_arn(harness.A, "orders.fifo"), "SqsParameters": {"MessageGroupId": "all"}}
    terminal.events.put_targets(Rule="all", Targets=[target])
    insert(1)

    # The first relay stands still with the lock of its row, as if its machine had died.
    holder = workspace.start("psql", "-qAt")
    holder.send("BEGIN; LOCK outbox IN SHARE MODE; SELECT 'locked';")
    holder.until("the lock", lambda: "locked" in holder.output)
    frozen = terminal.start("outbox/relay", "default")
    frozen.until("its DELETE waits", waits_for_a_lock)
    frozen.signal(signal.SIGSTOP)
    holder.succeeds()
    insert(2, 3)
    relay = terminal.start("outbox/relay", "default")
    relay.until("an empty outbox", lambda: sql("SELECT count(*) FROM outbox") == "0")
    frozen.signal(signal.SIGCONT).await_log("trying again")
    frozen.signal(signal.SIGKILL).wait()

    postgresql.signal(signal.SIGINT).wait()
    relay.await_log("trying again", times=3)
    start_postgresql()
    insert(4)
    relay.until("an empty outbox", lambda: sql("SELECT count(*) FROM outbox") == "0")
    assert [event["detail"]["id"] for event in terminal.bodies("orders.fifo", 4)] == [1, 2, 3, 4]

    terminal.dev.kill()
    insert(5)
    relay.await_log("Could not connect to the endpoint", times=2)
    assert sql("SELECT count(*) FROM outbox WHERE error IS NULL") == "1"


def test_the_kafka_bridge_blames_only_the_message_that_is_too_large(workspace, terminal):
    sqs = terminal.sqs
    sqs.create_queue(QueueName="dead.fifo", Attributes={"FifoQueue": "true"})
    redrive = json.dumps({"deadLetterTargetArn": harness.queue_arn(harness.A, "dead.fifo"), "maxReceiveCount": 3})
    sqs.create_queue(QueueName="out.fifo", Attributes={"FifoQueue": "true", "VisibilityTimeout": "5", "RedrivePolicy": redrive})
    sent = [(f"{number}", f"g{number}", 40_000) for number in range(10)] + [("a", "g", 1), ("large", "g", 300_000), ("b", "g", 1), ("c", "g", 1)]
    for name, group, size in sent:
        sqs.send_message(QueueUrl="out.fifo", MessageBody=f"{name} {'x' * size}", MessageGroupId=group, MessageDeduplicationId=name)
    bridge = workspace.start(terminal.python, "-uc", LIMITED_TOPIC, EXAMPLES / "kafka")
    bridge.until("an empty queue", lambda: not terminal.size("out.fifo"))
    assert [body.split()[0] for body in harness.drain(sqs, "dead.fifo", wait=1, at_least=1)] == ["large"]
    assert list(dict.fromkeys(bridge.output.split())) == [name for name, _, _ in sent if name != "large"]


def test_the_kafka_bridge_consumes_a_pull_queue(workspace, terminal):
    events = boto3.Session().client("eventbridgev2", endpoint_url=terminal.dev.endpoint)
    bus = events.create_event_bus(Name="orders")["EventBusArn"]
    fill(events, bus, range(60))
    workspace.run(BUSBAR, "subscription", "create", "out", "--bus", bus, "--ordered", "--from", "start").succeeds()
    bridge = workspace.start(terminal.python, "-uc", LIMITED_TOPIC, EXAMPLES / "kafka")
    bridge.until("an empty queue", lambda: len(bridge.output.split()) >= 60 and not terminal.size("out.fifo"))
    produced = [json.loads(body)["detail"]["n"] for body in bridge.output.split()]
    assert sorted(produced, key=lambda n: n % 3) == sorted(range(60), key=lambda n: n % 3)


def test_the_kafka_bridge_takes_the_records_of_a_recreated_topic(workspace, terminal):
    terminal.sqs.create_queue(QueueName="in.fifo", Attributes={"FifoQueue": "true"})
    for count, city in enumerate(("Zürich", "Kraków"), 1):
        cluster = workspace.start(terminal.python, "-c", KAFKA)
        brokers = cluster.until("its addresses", lambda cluster=cluster: cluster.output.endswith("\n") and cluster.output.strip())
        workspace.run(terminal.python, "-c", PRODUCE, brokers, repr([(b"key", city.encode())])).succeeds()
        bridge = terminal.start("kafka/bridge", "from-kafka", "--queue", "in.fifo", "--topic", "stream", "--brokers", brokers)
        bridge.until("the record", lambda count=count: terminal.size("in.fifo") == count)
        bridge.signal(signal.SIGKILL).wait()
    assert [(record["offset"], record["value"]) for record in terminal.bodies("in.fifo", 2)] == [(0, "Zürich"), (0, "Kraków")]


def test_the_kafka_bridge_loses_nothing(workspace, terminal):
    def bridge(direction, queue, *options):
        return lambda: terminal.start("kafka/bridge", direction, "--queue", queue, "--topic", "stream", "--brokers", brokers, *options)

    cluster = workspace.start(terminal.python, "-c", KAFKA)
    brokers = os.environ["BROKERS"] = cluster.until("its addresses", lambda: cluster.output.endswith("\n") and cluster.output.strip())
    sqs = terminal.sqs
    sqs.create_queue(QueueName="piped")
    terminal.events.put_rule(Name="piped", EventPattern='{"source": ["kafka"]}')
    terminal.events.put_targets(Rule="piped", Targets=[{"Id": "1", "Arn": harness.queue_arn(harness.A, "piped")}])
    terminal.follow("kafka")
    assert terminal.bodies("piped", 1)[0]["detail"]["value"]["detail"] == {"id": 7}

    sqs.create_queue(QueueName="out", Attributes={"VisibilityTimeout": "2"})
    sqs.create_queue(QueueName="in.fifo", Attributes={"FifoQueue": "true"})
    for first in range(0, COUNT, 10):
        entries = [{"Id": str(number), "MessageBody": json.dumps({"id": number})} for number in range(first, first + 10)]
        assert not sqs.send_message_batch(QueueUrl="out", Entries=entries).get("Failed")

    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        unreachable = ["--set", "bootstrap.servers", f"127.0.0.1:{closed.getsockname()[1]}", "--set", "message.timeout.ms", "500"]
        assert "timed out" in bridge("to-kafka", "out", *unreachable)().wait().errors
    assert terminal.size("out") == COUNT
    terminal.kill_on_the_way(bridge("to-kafka", "out"), lambda: COUNT - terminal.size("out")).until("an empty queue", lambda: not terminal.size("out"))

    sqs.create_queue(QueueName="mixed")
    for body in ("good", "x" * 1_040_000, "also good"):
        sqs.send_message(QueueUrl="mixed", MessageBody=body)
    limit = ["--set", "message.max.bytes", "1000000", "--set", "debug", "msg"]
    mixed = terminal.start("kafka/bridge", "to-kafka", "--queue", "mixed", "--topic", "mixed", "--brokers", brokers, *limit)
    mixed.until("only the large message is left", lambda: terminal.size("mixed") == 1 and "stays in the queue" in mixed.errors)
    assert set(re.findall(r"Produce MessageSet with (\d+) message", mixed.errors)) == {"1"}

    odd = [(b"text", b"NaN"), (b"\xff", b"\xfe"), (b"gone", None), (b"escaped", '"\uffff"'.encode()), (b"last", b"")]
    workspace.run(terminal.python, "-c", PRODUCE, brokers, repr(odd)).succeeds()
    # Commits that follow each other closely would expose an offset that is stored too early.
    options = ["--set", "session.timeout.ms", "3000", "--set", "heartbeat.interval.ms", "500", "--set", "auto.commit.interval.ms", "1"]
    last = terminal.kill_on_the_way(bridge("from-kafka", "in.fifo", *options), lambda: terminal.size("in.fifo"))
    records = []

    def has_all():
        records.extend(terminal.bodies("in.fifo", 0))
        return len({json.dumps([record.get("key"), record.get("value")]) for record in records}) == COUNT + len(odd)

    last.until("all records", has_all)
    assert {record["value"]["id"] for record in records if record.get("key", "") is None} == set(range(COUNT))
    for partition in {record["partition"] for record in records}:
        offsets = [record["offset"] for record in records if record["partition"] == partition]
        assert offsets == list(range(len(offsets)))
    assert [dict(list(record.items())[3:]) for record in records if record.get("key", "") is not None] == [
        {"key": "text", "value": "NaN"}, {"keyBase64": "/w==", "valueBase64": "/g=="}, {"key": "gone", "value": None},
        {"key": "escaped", "value": "\uffff"}, {"key": "last", "value": ""},
    ]
