"""Pipes wait for a key of another account, and reports name an unavailable key without quoting what it protects."""

import http.server
import json
import subprocess
import threading

import cluster
import session_tools as tools
from harness import (
    A,
    B,
    bus_arn,
    check,
    entry,
    equal,
    part,
    put,
    queue_arn,
    receive,
    until,
)
from pipe_scene import make_role

MARK, NEIGHBOUR = "confidential", "100000000001"


class Echo(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        self.send_response(int(self.path[1:]))
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def start(cell, accounts, seeds):
    extra = {"endpoints": {"allowedNetworks": ["127.0.0.0/8"]}}
    return cluster.Node(cell, f"{cell}-1", accounts, gossip={"seeds": seeds}, extra=extra).start()


def poller(name):
    return next(one for one in json.loads(west.run("map", "--json"))["pollers"] if one["name"] == name)


east = start("east", [B], [])
west = start("west", [A, NEIGHBOUR], [east.peer_address])
until("the cells know each other", lambda: east.states().get("west-1") == west.states().get("east-1") == "alive")
kms, events, sqs, pipes, iam = (west.client(name, A) for name in ("kms", "events", "sqs", "pipes", "iam"))
far_sqs = east.client("sqs", B)
role = make_role(iam)

part("a pipe stops reading while the key of its target in another account is disabled")
everyone = tools.policy({"Principal": "*", "Action": ["kms:*", "sqs:*"], "Resource": "*"})
keys = []
for node, account in ((east, B), (west, NEIGHBOUR)):
    own_kms, own_events = node.client("kms", account), node.client("events", account)
    key = own_kms.create_key(Policy=everyone)["KeyMetadata"]["Arn"]
    node.client("sqs", account).create_queue(QueueName="out", Attributes={"KmsMasterKeyId": key, "Policy": everyone})
    own_events.create_event_bus(Name="out", KmsKeyIdentifier=key)
    own_events.put_permission(EventBusName="out", StatementId="a", Action="events:PutEvents", Principal=A)
    cluster.route(own_events, account, "out", "all", queue_arn(B, "out"), '{"source": [{"prefix": "Pipe "}]}')
    keys.append((own_kms, key))
sqs.create_queue(QueueName="dead")
redrive = json.dumps({"deadLetterTargetArn": queue_arn(A, "dead"), "maxReceiveCount": 2})
targets = {"queue": queue_arn(B, "out"), "bus": bus_arn(B, "out"), "near": bus_arn(NEIGHBOUR, "out")}
for name, target in targets.items():
    sqs.create_queue(QueueName=name, Attributes={"RedrivePolicy": redrive, "VisibilityTimeout": "4"})
    pipes.create_pipe(Name=name, RoleArn=role, Source=queue_arn(A, name), Target=target)
    sqs.send_message(QueueUrl=name, MessageBody="first")
check(all("first" in receive(far_sqs, "out", wait=20)["Body"] for _ in targets))
for own_kms, key in keys:
    own_kms.disable_key(KeyId=key)
before = [poller(name)["received"] for name in targets]
for name in targets:
    sqs.send_message(QueueUrl=name, MessageBody="kept")
until("all wait", lambda: all(poller(name)["state"] == "blocked" and "is disabled" in poller(name)["error"] for name in targets))
for name in targets:
    pipes.update_pipe(Name=name, RoleArn=role, Description="a new version knows nothing of the pause")
asked = east.metrics()["busbar_peer_questions_total"]
until("they have probed beyond the visibility timeout", lambda: east.metrics()["busbar_peer_questions_total"] >= asked + 12)
equal([poller(name)["received"] for name in targets], [count + 1 for count in before])
for own_kms, key in keys:
    own_kms.enable_key(KeyId=key)
check(all("kept" in receive(far_sqs, "out", wait=20)["Body"] for _ in targets))

part("only the dead letter has an error that quotes an event under a key")
server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Echo)
threading.Thread(target=server.serve_forever, daemon=True).start()
key = kms.create_key()["KeyMetadata"]["Arn"]
events.create_event_bus(Name="keyed", KmsKeyIdentifier=key)
secret = {"ApiKeyAuthParameters": {"ApiKeyName": "x-key", "ApiKeyValue": "a-secret"}}
connection = events.create_connection(Name="echo", AuthorizationType="API_KEY", AuthParameters=secret)["ConnectionArn"]
caller = tools.make_role(iam, "rules", {"Principal": {"Service": "events.amazonaws.com"}})
echoes = []
for status in ("400", "401"):
    url = f"http://127.0.0.1:{server.server_port}/{status}"
    made = events.create_api_destination(Name=status, ConnectionArn=connection, InvocationEndpoint=url, HttpMethod="POST")
    echoes.append({"Id": status, "Arn": made["ApiDestinationArn"], "RoleArn": caller, "RetryPolicy": {"MaximumRetryAttempts": 0}})
echoes[0]["DeadLetterConfig"] = {"Arn": queue_arn(A, "dead")}
sqs.create_queue(QueueName="filtered")
criteria = {"FilterCriteria": {"Filters": [{"Pattern": json.dumps({"body": {"source": [MARK]}})}]}}
pipes.create_pipe(Name="filter", RoleArn=role, Source=queue_arn(A, "filtered"), Target=queue_arn(A, "dead"), KmsKeyIdentifier=key, SourceParameters=criteria)


def reports(bus, note):
    """Whether `explain`, `top`, `map` and the log have the note of an event that all its targets refuse."""
    cluster.route(events, A, bus, "all", queue_arn(A, "filtered"))
    events.put_targets(Rule="all", EventBusName=bus, Targets=echoes)
    [event] = put(events, entry(1, bus, note=note))
    check(note in receive(sqs, "dead")["MessageAttributes"]["ERROR_MESSAGE"]["StringValue"])
    until("all deliveries have ended", lambda: all(text in west.run("explain", event) for text in ("and kept", "removed the message")))
    texts = [west.run("explain", event), west.run("top", "--once", "-o", "json"), west.run("map")]
    return [note in text for text in texts] + [note in json.dumps(west.log())]


equal(reports("keyed", MARK), [False] * 4)
equal(reports("default", "ordinary"), [True, True, False, False])

part("the status of a pipe hides such an error if the pipe or its source has a key")
for name, attributes, fields in (("source", {"KmsMasterKeyId": key}, {}), ("own", {}, {"KmsKeyIdentifier": key}), ("none", {}, {})):
    sqs.create_queue(QueueName=name, Attributes=attributes)
    pipes.create_pipe(Name=name, RoleArn=role, Source=queue_arn(A, name), Target=echoes[1]["Arn"], **fields)
    sqs.send_message(QueueUrl=name, MessageBody=MARK)
    reason = until("the batch fails", lambda name=name: pipes.list_pipes(NamePrefix=name)["Pipes"][0].get("StateReason"))
    check("status 401" in reason and (MARK in reason) == (name == "none"), name, reason)

part("an export names the key")
events.create_archive(ArchiveName="all", EventSourceArn=bus_arn(A, "keyed"), KmsKeyIdentifier=key)
kms.disable_key(KeyId=key)
export = subprocess.run([west.program, "archive", "export", "all", "--admin", west.admin_url], capture_output=True, text=True, check=False)
check(export.returncode and f"{key} is disabled" in export.stderr, export)
