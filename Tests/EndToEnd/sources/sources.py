"""The recipes for incoming webhooks, signed requests and service events. Argument: a Python with the senders' libraries."""

import by_hand  # noqa: F401

# isort: split
import base64
import gzip
import hmac
import json
import sys
import threading
import time
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import harness
from harness import A, check, equal, fails, part, until
from source_scene import compress_calls, github, post, start_node, use_libraries

use_libraries(sys.argv[1])
from standardwebhooks import Webhook
from stripe import WebhookSignature

node, tenant = start_node(webhooks={"host": "127.0.0.1", "port": 0})
events = tenant.events
events.create_event_bus(Name="orders")
inbox = tenant.inbox("inbox", {"account": [A]}, "orders")


def reload(**settings):
    node.extra.update(settings)
    status, text = node.ask_to_reload()
    equal(status, 0, text)


def destination(name, url, header, value, **target):
    """Sends the events of the source `name` to a URL."""
    parameters = {"ApiKeyAuthParameters": {"ApiKeyName": header, "ApiKeyValue": value}}
    connection = events.create_connection(Name=name, AuthorizationType="API_KEY", AuthParameters=parameters)["ConnectionArn"]
    made = events.create_api_destination(Name=name, ConnectionArn=connection, InvocationEndpoint=url, HttpMethod="POST")
    events.put_rule(Name=name, EventPattern=json.dumps({"source": [name]}))
    target.update(Id="t", Arn=made["ApiDestinationArn"], RoleArn=f"arn:aws:iam::{A}:role/hooks")
    events.put_targets(Rule=name, Targets=[target])


part("GitHub, at a listener that serves nothing else")
printed = tenant.source("create", "--kind", "github", "--bus", "orders")
fields = dict(line.split(maxsplit=1) for line in printed.splitlines() if line)
url, secret, body = fields["URL"], fields["Secret"], '{ "ref": "refs/heads/mäin" }'
for path in ("/", "/metrics", "/cloudevents/orders", "/sources/", f"/sources/{A}/us-east-1/other"):
    post(url.partition("/sources/")[0] + path, "{}", {"X-Amz-Target": "AWSEvents.ListRules"}, 404)
[event_id] = post(url, body, github(secret, body, 1))["eventIds"]
equal(post(url, body, github(secret, body, 1)), {"outcome": "duplicate", "eventIds": [event_id]})
event = tenant.receive(inbox)
equal([event[name] for name in ("id", "source", "detail-type", "detail")], [event_id, "github.com", "push", json.loads(body)])
for command in (["explain", event_id], ["map"]):
    check("webhook-source/github" in node.run(*command), node.run(*command))

part("refusals and their causes")
post(url, body + " ", github(secret, body, 2), 401)
post(url, "{", github(secret, "{", 2), 400)
post(url, "x" * (2**20 + 1), {}, 413)
post(url, "", status=405, method="GET")
shown = tenant.source("show", "github")
for text in ("signature does not match", "not a valid JSON object", "longer than the limit", event_id):
    check(text in shown, shown)
check("method: Webhooks are sent with POST" in tenant.source("list"))
equal(node.metrics()['busbar_webhook_requests_total{outcome="unauthenticated"}'], 1)
tenant.source("create", "--kind", "github", fails="already exists")
tenant.source("create", "--kind", "bearer", "--bus", "none", fails="does not exist")
tenant.source("create", "--kind", "bearer", "--secret-file", "-", given="short", fails="at least 16")

part("an update keeps URL, secret and delivery ids")
events.create_event_bus(Name="builds")
builds = tenant.inbox("builds", {"account": [A]}, "builds")
tenant.source("update", "github", "--bus", "builds", "--detail-type", "commit")
equal([post(url, body, github(secret, body, number))["outcome"] for number in (1, 10)], ["duplicate", "accepted"])
equal(tenant.receive(builds)["detail-type"], "commit")
check("commit" not in tenant.source("update", "github", "--bus", "orders", "--reset", "detail-type"))
tenant.source("update", "github", fails="Give --bus")

part("compressed webhooks, whichever bytes are signed")
packed, gzipped = gzip.compress(body.encode()), {"Content-Encoding": "gzip"}
members = gzip.compress(body[:9].encode()) + gzip.compress(body[9:].encode())
for number, (sent, signed) in enumerate([(packed, packed), (packed, body), (members, members)], 20):
    post(url, sent, github(secret, signed, number) | gzipped)
    equal(tenant.receive(inbox)["detail"], json.loads(body))
bomb = gzip.compress(bytes(2**24)) * 32
check("decompressed body is longer" in post(url, bomb, github(secret, bomb, 30) | gzipped, 413)["message"])
post(url, packed[:-1], github(secret, packed[:-1], 30) | gzipped, 400)
post(url, packed, github(secret, "{}", 30) | gzipped, 401)
equal(post(url, packed, github(secret, packed, 30) | {"Content-Encoding": "br"}, 415)["error"], "unsupported_encoding")

part("compressed calls")
logs, packing = (tenant.session.client("logs", endpoint_url=tenant.url) for _ in range(2))
compress_calls(packing)
stream = {"logGroupName": "packed", "logStreamName": "s"}
packing.create_log_group(logGroupName="packed")
packing.create_log_stream(**stream)
lines = [{"timestamp": int(time.time() * 1000), "message": str(number) * 100_000} for number in range(5)]
packing.put_log_events(**stream, logEvents=lines)
until("the lines", lambda: [line["message"] for line in logs.get_log_events(**stream)["events"]] == [line["message"] for line in lines])
fails("RequestEntityTooLargeException", "decompressed body", packing.put_log_events, **stream, logEvents=lines * 10)

part("a probe, a form and a kept header")
mail = tenant.create("mail", "--kind", "bearer", "--bus", "orders", "--keep-header", "X-Shop", "--keep-header", "X-Absent")
equal(post(mail["Url"], "", method="HEAD"), None)
headers = {"Authorization": f"Bearer {mail['Secret']}", "Content-Type": "application/x-www-form-urlencoded", "X-Shop": "a.example"}
post(mail["Url"], "state=bounced", headers)
equal(tenant.receive(inbox)["detail"], {"state": "bounced", "busbar-headers": {"x-shop": "a.example"}})
tenant.source("update", "mail", "--keep-header", "Authorization", fails="would reveal credentials")
check("X-Shop" not in tenant.source("update", "mail", "--reset", "keep-header"))

part("each hash function, and no other than the configured one")
source = tenant.create("--kind", "hmac", "--header", "X-Signature")
signatures = {name: hmac.digest(source["Secret"].encode(), b"{}", name).hex() for name in ("sha1", "sha256", "sha512")}
for algorithm, right in signatures.items():
    tenant.source("update", "hmac", "--algorithm", algorithm)
    for name, signature in signatures.items():
        post(source["Url"], "{}", {"X-Signature": signature}, 200 if name == algorithm else 401)
    post(source["Url"], "[]", {"X-Signature": right}, 401)
tenant.source("update", "hmac", "--algorithm", "md5", fails="must be sha1")

part("the map and the source show a Deny and a deleted bus")
bus = events.create_event_bus(Name="closed")["EventBusArn"]
tenant.source("update", "hmac", "--bus", "closed")
deny = {"Sid": "d", "Effect": "Deny", "Principal": "*", "Action": "events:PutEvents", "Resource": bus}
for condition in ({"Condition": {"NotIpAddress": {"aws:SourceIp": "192.0.2.0/24"}}}, {}):
    events.put_permission(EventBusName="closed", Policy=json.dumps({"Statement": [deny | condition]}))
    equal(["✗ from webhook" in node.run("map"), "denies its events" in tenant.source("show", "hmac")], [not condition] * 2)
events.delete_event_bus(Name="closed")
check("The bus closed does not exist" in node.run("map"))

part("Stripe, which chooses the secret")
source = tenant.create("--kind", "stripe", "--bus", "orders")
chosen = "whsec_" + "s" * 32
tenant.source("rotate", "stripe", "--overlap-seconds", "0", "--secret-file", "-", given=f"\ufeff{chosen}\r\n")
body = json.dumps({"data": {"id": "in_1", "type": "inner"}, "id": "evt_1", "type": "invoice.paid"}, indent=2)
for key, age, status in ((source["Secret"], 0, 401), (chosen, 900, 401), (chosen, 0, 200), (chosen, 5, 200)):
    at = int(time.time()) - age
    header = f"t={at},v1={WebhookSignature._compute_signature(f'{at}.{body}', key)},v0=00"
    check(WebhookSignature.verify_header(body, header, key, tolerance=3600))
    post(source["Url"], body, {"Stripe-Signature": header}, status)
equal(tenant.receive(inbox)["detail-type"], "invoice.paid")

part("Standard Webhooks in")
source = tenant.create("billing", "--kind", "standard", "--bus", "orders")
for minutes, status in ((-15, 401), (15, 401), (0, 200)):
    at = datetime.now(UTC) + timedelta(minutes=minutes)
    signature = Webhook(source["Secret"]).sign("msg_1", at, body)
    headers = {"webhook-id": "msg_1", "webhook-timestamp": str(int(at.timestamp())), "webhook-signature": signature}
    post(source["Url"], body, headers, status)
equal(tenant.receive(inbox)["source"], "billing")

part("Standard Webhooks out, with two secrets and a retry")
calls = []


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        calls.append((self.rfile.read(int(self.headers["content-length"])), dict(self.headers)))
        self.send_response_only(503 if len(calls) == 1 else 204)
        self.end_headers()


server = ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
threading.Thread(target=server.serve_forever, daemon=True).start()
keys = ["whsec_" + base64.b64encode(bytes([n]) * 32).decode() for n in (1, 251)]
destination("shop", f"http://127.0.0.1:{server.server_port}/", "webhook-signature", " ".join(keys))
harness.put(events, harness.entry(1))
until("the retry", lambda: len(calls) == 2, 60)
header = {"Key": "Webhook-Signature", "Value": " ".join(keys)}
basic = {"BasicAuthParameters": {"Username": "u", "Password": "p"}, "InvocationHttpParameters": {"HeaderParameters": [header]}}
update = {"Name": "shop", "AuthorizationType": "BASIC", "AuthParameters": basic}
fails("ValidationException", "needs IsValueSecret", events.update_connection, **update)
header["IsValueSecret"] = True
events.update_connection(**update)
header["Value"] = "whsec_short"
fails("ValidationException", "24 to 64 bytes", events.update_connection, **update)
harness.put(events, harness.entry(2))
until("the next event", lambda: len(calls) == 3)
for key in keys:
    equal([Webhook(key).verify(*call)["detail"]["number"] for call in calls], [1, 1, 2])
check(calls[0][1]["webhook-id"] == calls[1][1]["webhook-id"] != calls[2][1]["webhook-id"], calls)
check("authorization" in calls[2][1] and "whsec_" not in f"{calls} {events.describe_connection(Name='shop')}", calls)

part("an EC2 event that an API destination forwards")
options = ("from-aws", "--kind", "aws", "--source", "aws.ec2")
tenant.source("create", *options, fails="serviceEvents does not allow aws.ec2")
reload(serviceEvents=[{"account": A, "name": "from-aws", "sources": ["aws.ec2"]}])
tenant.source("create", "other", *options[1:], fails="serviceEvents")
tenant.source("create", "--kind", "s3", fails="serviceEvents")
source = tenant.create(*options)
token = {"Authorization": f"Bearer {source['Secret']}"}
stopped = tenant.inbox("stopped", {"source": ["aws.ec2"], "detail": {"state": ["stopped", "terminated"]}})
envelope = {
    "version": "0", "id": "0b1c2d3e-0000-4000-8000-123456789abc", "detail-type": "EC2 Instance State-change Notification",
    "source": "aws.ec2", "account": "999988887777", "time": "2021-11-11T21:29:54Z", "region": "eu-west-1",
    "resources": ["arn:aws:ec2:eu-west-1:999988887777:instance/i-1"], "detail": {"instance-id": "i-1", "state": "stopped"},
}
destination("cloud", source["Url"], "Authorization", token["Authorization"], Input=json.dumps(envelope))
harness.put(events, harness.entry(1, source="cloud"))
equal(tenant.receive(stopped), {**envelope, "account": A})
equal(post(source["Url"], json.dumps(envelope), token)["outcome"], "duplicate")

part("a private cloud, and nobody else")
for state in ("running", "terminated"):
    own = {"id": state, "source": "aws.ec2", "detail-type": envelope["detail-type"], "detail": {"state": state}}
    post(source["Url"], json.dumps(own), token)
equal(tenant.receive(stopped)["detail"], {"state": "terminated"})
post(source["Url"], json.dumps({**envelope, "source": "aws.iam"}), token, 403)
equal(events.put_events(Entries=[harness.entry(1, source="aws.ec2")])["FailedEntryCount"], 1)
reload(serviceEvents=[])
post(source["Url"], json.dumps({**envelope, "id": "2"}), token, 403)
tenant.source("delete", "from-aws")
post(source["Url"], "{}", token, 404)

part("a repetition after SIGKILL")
post(url, body, github(secret, body, 3))
node.kill()
node.start()
url = json.loads(tenant.source("show", "github", "--json"))["Url"]
equal([post(url, body, github(secret, body, number))["outcome"] for number in (1, 3)], ["duplicate"] * 2)
equal(len(harness.drain(tenant.sqs, inbox, 1, at_least=1)), 1)

part("the audit log has changes and refusals, and no file has a secret")
node.stop()
names = {json.loads(line)["eventName"] for line in Path(node.directory, "data/audit/audit.jsonl").read_text().splitlines()}
check({"CreateSource", "UpdateSource", "RotateSourceSecret", "DeleteSource", "ReceiveWebhook"} <= names, names)
for file in filter(Path.is_file, Path(node.directory).rglob("*")):
    content = file.read_bytes()
    check(not any(text.encode() in content for text in (secret, chosen, *keys)), file)
