"""Leaves a marked payload wherever payloads rest, and later collects all of them."""

import json
import time
import zipfile

import harness
import webhook
from deployed_scene import create, zipped
from harness import A, bus_arn, check, entry, equal, make_queue, put, queue_arn, until
from plaintext_search import mark

NAMES = [
    "event", "large", "message", "attribute", "fifo", "deleted", "redriven", "retry", "letter", "archive", "excerpt", "input",
    "schedule", "connection", "keyed", "code", "variable",
]
SETTINGS = {"endpoints": webhook.ENDPOINTS, "archives": {"gatherSeconds": 0}}


def client(node, name):
    return node.service(name) if hasattr(node, "service") else node.client(name, A)


def event(name, repeats=30):
    return entry(0, source=name, text=mark(name) * repeats)


def add_rule(events, name, sources, **target):
    events.put_rule(Name=name, EventPattern=json.dumps({"source": sources}))
    equal(events.put_targets(Rule=name, Targets=[{"Id": "t", "Arn": queue_arn(A, name), **target}])["FailedEntryCount"], 0)


class Payloads:
    def __init__(self, node):
        self.hook, self.ids = webhook.Webhook(), set()
        self.hook.status = 503
        self._fill_queues(node)
        self._define(node)
        code = zipped({"app.py": mark("code")}, zipfile.ZIP_STORED)
        create(client(node, "lambda"), "f", code, Publish=True, Environment={"Variables": {"SECRET": mark("variable")}})
        events = client(node, "events")
        # The long run fills more than one file of the journal.
        for _ in range(60 if harness.LONG else 1):
            self.ids.update(put(events, event("large", 5_000)))
        for _ in range(10):
            self.publish(node)
        self.unmatched = put(events, event("excerpt", 1), *map(event, ("retry", "letter", "archive", "input")))[0]
        for path in ("/retry", "/letter"):
            self.hook.take(path, 503)
        until("the event is archived", lambda: events.describe_archive(ArchiveName="all")["EventCount"])
        sqs = client(node, "sqs")
        check(sqs.receive_message(QueueUrl=harness.queue_urls(sqs)["dead"], WaitTimeSeconds=20, VisibilityTimeout=0)["Messages"])

    def publish(self, node):
        self.ids.update(put(client(node, "events"), *[event("event")] * 10))

    def _fill_queues(self, node):
        sqs = client(node, "sqs")
        urls = {name: make_queue(sqs, A, name) for name in ("events", "messages", "dead", "redriven", "inputs", "replayed")}
        sqs.send_message(QueueUrl=urls["messages"], MessageBody=mark("deleted"))
        harness.receive(sqs, urls["messages"])
        attributes = {"a": {"DataType": "Binary", "BinaryValue": mark("attribute").encode()}}
        sqs.send_message(QueueUrl=urls["messages"], MessageBody=mark("message"), MessageAttributes=attributes)
        fifo = make_queue(sqs, A, "ordered.fifo", FifoQueue="true", ContentBasedDeduplication="true")
        for number in range(3):
            sqs.send_message(QueueUrl=fifo, MessageBody=mark("fifo") + str(number), MessageGroupId="g")
        policy = json.dumps({"deadLetterTargetArn": queue_arn(A, "redriven"), "maxReceiveCount": 1})
        failing = make_queue(sqs, A, "failing", RedrivePolicy=policy)
        sqs.send_message(QueueUrl=failing, MessageBody=mark("redriven"))
        for _ in range(2):
            sqs.receive_message(QueueUrl=failing, VisibilityTimeout=0)
        # An unencrypted store refuses keys.
        key = "" if node.get("/encryption")["state"] == "off" else client(node, "kms").create_key()["KeyMetadata"]["Arn"]
        sqs.send_message(QueueUrl=make_queue(sqs, A, "keyed", KmsMasterKeyId=key), MessageBody=mark("keyed"))

    def _define(self, node):
        events = client(node, "events")
        add_rule(events, "events", ["event", "large"])
        add_rule(events, "inputs", ["input"], Input=json.dumps(mark("input")))
        events.put_rule(Name="unmatched", EventPattern='{"source": ["excerpt"], "detail": {"text": ["other"]}}')
        url = f"http://127.0.0.1:{self.hook.port}"
        webhook.route(events, A, "retry", url + "/retry")
        webhook.route(events, A, "letter", url + "/letter", RetryPolicy={"MaximumRetryAttempts": 0})
        # The value is sealed even in an unencrypted store, so the name has the mark too.
        secret = {"ApiKeyAuthParameters": {"ApiKeyName": mark("connection"), "ApiKeyValue": mark("connection")}}
        events.update_connection(Name="retry", AuthorizationType="API_KEY", AuthParameters=secret)
        archive = events.create_archive(ArchiveName="all", EventSourceArn=bus_arn(A, "default"), EventPattern='{"source": ["archive"]}')
        self.archive = archive["ArchiveArn"]
        client(node, "scheduler").create_schedule(
            Name="later", ScheduleExpression="rate(1 day)", State="DISABLED", FlexibleTimeWindow={"Mode": "OFF"},
            Target={"Arn": queue_arn(A, "inputs"), "RoleArn": f"arn:aws:iam::{A}:role/r", "Input": mark("schedule")},
        )

    def collect(self, node):
        self.hook.status = 200
        sqs, events = client(node, "sqs"), client(node, "events")
        urls = harness.queue_urls(sqs)
        add_rule(events, "replayed", ["archive"])
        events.start_replay(
            ReplayName="all", EventSourceArn=self.archive, EventStartTime=time.time() - 3_600, EventEndTime=time.time() + 60,
            Destination={"Arn": bus_arn(A, "default")},
        )
        for queue, name in {"dead": "letter", "redriven": "redriven", "inputs": "input", "keyed": "keyed", "replayed": "archive"}.items():
            check(mark(name) in harness.receive(sqs, urls[queue], 20)["Body"], queue)
        message = harness.receive(sqs, urls["messages"])
        equal((message["Body"], message["MessageAttributes"]["a"]["BinaryValue"].decode()), (mark("message"), mark("attribute")))
        equal(harness.drain(sqs, urls["ordered.fifo"], 0), [mark("fifo") + str(number) for number in range(3)])
        equal(client(node, "scheduler").get_schedule(Name="later")["Target"]["Input"], mark("schedule"))

        def have_arrived():
            for found in map(json.loads, harness.drain(sqs, urls["events"], 0)):
                check(found["detail"]["text"] in (mark("event") * 30, mark("large") * 5_000), found)
                self.ids.discard(found["id"])
            return not self.ids

        until("all events arrive", have_arrived)
        request = self.hook.take("/retry")
        check(mark("retry") in request["body"] and request["headers"][mark("connection")] == mark("connection"), request)
        equal(node.metrics()["busbar_encryption_authentication_failures_total"], 0)
