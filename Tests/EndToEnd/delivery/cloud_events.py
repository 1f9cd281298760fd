"""CloudEvents keep their id and extensions on every way to an endpoint. The argument is a Python with the CloudEvents SDK."""

import json
import os
import pathlib
import subprocess
import sys
import time
import urllib.request

import cluster
import harness
import webhook
from harness import A, B, bus_arn, check, equal, part, receive, until

FIELDS = ["version", "id", "detail-type", "source", "account", "time", "region", "resources", "detail"]
FORMS = {"structured": {"Content-Type": "application/cloudevents+json"}, "binary": {"ce-specversion": "1.0"}}
EVENT = {
    "source": "shop", "type": "paid", "subject": "o-1", "dataschema": "urn:order", "datacontenttype": "application/json",
    "tenant": 'Größe "1" 100%', "priority": 7, "urgent": True, "data": {"n": 1},
}


def sdk(verb, value):
    script = pathlib.Path(__file__).parents[1] / "lib/cloud_events_sdk.py"
    return json.loads(subprocess.check_output([sys.argv[1], script, verb], input=json.dumps(value).encode()))


def post(message, bus="default"):
    """Returns the ids of the envelopes."""
    url = f"http://127.0.0.1:{first.ports['api']}/cloudevents/{bus}"
    request = urllib.request.Request(url, message["body"].encode(), {**message["headers"], "authorization": f"Bearer {token}"})
    with urllib.request.urlopen(request, timeout=30) as response:
        return [entry["EventId"] for entry in json.load(response)["Entries"]]


def send(name, form="structured", bus="default", **changes):
    return post(sdk(form, {**EVENT, "id": name, "awsaccount": B, **changes}), bus)[0]


def expect(*names, typed=True):
    for form in FORMS:
        found = [sdk("read", hook.take(f"/{form}")) for _ in names]
        equal(sorted(event["id"] for event in found), sorted(names), form)
        wanted = {**EVENT, "awsaccount": A}
        for event in found:
            event["datacontenttype"] = event["datacontenttype"].partition(";")[0]
            if form == "binary" or not typed:
                wanted.update(priority="7", urgent="true")
                event["urgent"] = event["urgent"].lower()
            equal({name: event.get(name) for name in wanted}, wanted, form)


def settle():
    until("all is delivered", lambda: not any(
        count for node in (first, second) for name, count in node.metrics().items() if name.startswith("busbar_deliveries_waiting{")
    ))


hook = webhook.Webhook()
second = cluster.Node("central", "central-1", [B], extra={"endpoints": webhook.ENDPOINTS, "archives": {"gatherSeconds": 0}})
FORMER = os.environ.get("BUSBAR_FORMER_BINARY") or cluster.BUSBAR
second.start()
first = cluster.Node("edge", "edge-1", [A], cells=[second.as_cell]).start()
token = subprocess.check_output([cluster.BUSBAR, "key", "token"], env=webhook.credentials(A), text=True).strip()
events, sqs = second.client("events", B), second.client("sqs", B)
events.put_permission(StatementId="a", Action="events:PutEvents", Principal=A)
dead, queue = (harness.make_queue(sqs, B, name) for name in ("dead", "plain"))
cluster.route(events, B, "default", "plain", harness.queue_arn(B, "plain"))
events.put_targets(Rule="plain", Targets=[{"Id": "whole", "Arn": harness.queue_arn(B, "plain"), "InputPath": "$"}])
for form, headers in FORMS.items():
    webhook.route(events, B, form, f"http://127.0.0.1:{hook.port}/{form}", "shop", HttpParameters={"HeaderParameters": headers})
first.client("events", A).create_event_bus(Name="hop")
cluster.route(first.client("events", A), A, "default", "hop", bus_arn(A, "hop"))
cluster.route(first.client("events", A), A, "hop", "out", bus_arn(B, "default"))

part("through a bus and another cell; other targets get the usual envelope")
for form in FORMS:
    own = send(form, form)
    expect(form, typed=form == "structured")
    for _ in range(2):
        envelope = json.loads(receive(sqs, queue)["Body"])
        equal((list(envelope), envelope["id"]), (FIELDS, own))

part("a batch, straight to the other cell")
batch = json.dumps([{**EVENT, "specversion": "1.0", "id": name} for name in "ab"])
post({"headers": {"content-type": "application/cloudevents-batch+json"}, "body": batch}, bus_arn(B, "default"))
expect("a", "b")

part("a retry after a restart; with --long, the last release receives and stores the event")
settle()
second.stop()
second.program = FORMER
hook.status = 503
second.start()
send("retried")
hook.take("/binary", 503)
second.stop()
second.program, hook.status = cluster.BUSBAR, 200
second.start()
expect("retried")
events, sqs = second.client("events", B), second.client("sqs", B)

part("a dead letter")
archive = events.create_archive(ArchiveName="all", EventSourceArn=bus_arn(B, "default"))["ArchiveArn"]
hook.status = 400
send("refused")
hook.take("/binary", 400)
settle()
letter = sqs.receive_message(QueueUrl=dead, VisibilityTimeout=0, WaitTimeSeconds=20)["Messages"][0]
equal(list(json.loads(letter["Body"])), FIELDS)
hook.status = 200
second.run("dlq", "redrive", "dead")
expect("refused")

part("a replay, also of an exported and imported archive")
file = pathlib.Path(harness.WORK, "export")
file.write_text(until("the event is archived", lambda: second.run("archive", "export", "all")))
copy = events.create_archive(ArchiveName="copy", EventSourceArn=bus_arn(B, "default"))["ArchiveArn"]
second.run("archive", "import", "copy", str(file))
for name, source in {"all": archive, "copy": copy}.items():
    events.start_replay(
        ReplayName=name, EventSourceArn=source, EventStartTime=time.time() - 3600, EventEndTime=time.time() + 120,
        Destination={"Arn": bus_arn(B, "default")},
    )
    expect("refused")

part("a tail shows the usual envelope")
first.client("events", A).create_event_bus(Name="watched")
tail = webhook.spawn(
    [cluster.BUSBAR, "tail", "watched", "--count", "1", "-o", "json", "--admin", first.admin_url],
    stdout=subprocess.PIPE,
)
until("the tail ends", lambda: send("watched", bus="watched") and tail.poll() is not None)
equal(list(json.load(tail.stdout)), FIELDS)

part("an extension that is too large for a header")
send("large", tenant="x" * 100_000)
equal(len(sdk("read", hook.take("/structured"))["tenant"]), 100_000)
reason = receive(sqs, dead)["MessageAttributes"]["ERROR_MESSAGE"]["StringValue"]
check("use the structured form" in reason, reason)
