"""One account's inputs at and above the limits of docs/reference/security-limits.md leave a node with 1 GB serving another account.

Arguments: the names of the cases to run; all without arguments.
"""

import contextlib
import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import harness
from capped_node import CAP_KILOBYTES, CappedNode
from harness import A, B, bus_arn, check, entry, equal, part, queue_arn
from raw_client import RawClient, nested

ROLE = f"arn:aws:iam::{A}:role/r"


class Endpoint(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_POST(self):
        self.rfile.read(int(self.headers["content-length"]))
        with contextlib.suppress(OSError):  # The node was killed.
            self.send_response(400)
            self.send_header("content-length", "60000")
            self.end_headers()
            self.wfile.write(b"a" * 60_000)


def destination(name, rate=300, **parameters):
    """A target that calls the endpoint of this script."""
    connection = tenant.ok("events", "CreateConnection", Name=name, AuthorizationType="BASIC", AuthParameters={
        "BasicAuthParameters": {"Username": "user", "Password": "secret", **{f"unknown{n}": 0 for n in range(50_000)}},
        "InvocationHttpParameters": parameters,
    })["ConnectionArn"]
    arn = tenant.ok(
        "events", "CreateApiDestination", Name=name, ConnectionArn=connection, HttpMethod="POST",
        InvocationEndpoint=f"http://127.0.0.1:{server.server_port}/", InvocationRateLimitPerSecond=rate,
    )["ApiDestinationArn"]
    return {"Id": "t", "Arn": arn, "RoleArn": ROLE, "DeadLetterConfig": {"Arn": queue_arn(A, "dead")}}


def route(name, *targets, source=None):
    tenant.ok("events", "PutRule", Name=name, EventPattern=json.dumps({"source": [source or name]}))
    tenant.ok("events", "PutTargets", Rule=name, Targets=list(targets))


def put(source, count=1, bus=None, **detail):
    """Returns the result of the first entry."""
    return tenant.ok("events", "PutEvents", Entries=[entry(0, bus, source, **detail)] * count)["Entries"][0]


def expect_dead_letter(text):
    letter = harness.receive(node.client("sqs", A), dead, wait=20)
    message = letter["MessageAttributes"]["ERROR_MESSAGE"]["StringValue"]
    check(text in message, message)


def policy(bus, key, values, effect="Allow"):
    statement = {"Effect": effect, "Principal": "*", "Action": "*", "Resource": bus_arn(A, bus), "Condition": {"StringLike": {key: values}}}
    tenant.ok("events", "CreateEventBus", Name=bus)
    tenant.ok("events", "PutPermission", EventBusName=bus, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))


def http_parameters():
    target = destination("parameters")

    def headers(values):
        return {**target, "HttpParameters": {"HeaderParameters": {f"h{n}": value for n, value in enumerate(values)}}}

    paths = ["$.detail.v"] + [f"$.detail.w{n}" for n in range(256)]
    for values in (["$.detail.v"] * 3_000, paths[:256], ["x" * 512] * 126 + paths[:1]):
        route("parameters", headers(values))
        put("parameters", v="x" * 900_000)
        expect_dead_letter("limit of 65536 bytes")
    tenant.refused("256 distinct", "events", "PutTargets", Rule="parameters", Targets=[headers(paths)])
    tenant.refused("65536 bytes", "events", "PutTargets", Rule="parameters", Targets=[headers(["x" * 512] * 127)])


def secrets():
    body = [{"Key": f"k{n}", "Value": "a" * 10_000 + str(n), "IsValueSecret": True} for n in range(100)]
    route("secrets", destination("secrets", BodyParameters=body))
    put("secrets")
    expect_dead_letter("status 400: aaa")


def tails():
    policy("filtered", "busbar:Member", ["detail.card"], "Deny")
    details = [({"." * 100_000: 1}, 1), ({"." * 1_000: 1}, 0), ({f"k{n}": 1 for n in range(20_000)}, 1), ({"v": nested(999)}, 0)]
    for bus in ("default", "filtered"):
        tail = tenant.ok("events", "TailEvents", EventBusName=bus)["Tail"]
        for detail, lost_if_filtered in details:
            put("tail", bus=bus, **detail)
            page = tenant.ok("events", "TailEvents", EventBusName=bus, Tail=tail)
            lost = lost_if_filtered if bus == "filtered" else 0
            equal((len(page["Events"]), page["Lost"]), (1 - lost, lost), bus)


def requests():
    target = {"Id": "t", "Arn": queue_arn(A, "dead")}
    route("deep", {**target, "X": nested(1_021)})
    for depth in (1_022, 1_097):
        tenant.refused("1024 levels", "events", "PutTargets", Rule="deep", Targets=[{**target, "X": nested(depth)}])
    for _ in range(3):  # Calls that have ended do not count for the account.
        tenant.ok("events", "ListRules", X=[0] * 499_998)
    tenant.refused("500000 values", "events", "ListRules", X=[0] * 499_999)
    tenant.ok("sqs", "UntagQueue", QueueUrl=dead, TagKeys=[f"{n:065}" for n in range(1_000)])
    tenant.refused("1000 names", "sqs", "UntagQueue", QueueUrl=dead, TagKeys=[str(n) for n in range(100_000)])
    for name in ("RedrivePolicy", "RedriveAllowPolicy"):
        tenant.refused("16384 bytes", "sqs", "SetQueueAttributes", QueueUrl=dead, Attributes={name: " " * 16_385})
    for number in range(6):
        tenant.ok(
            "scheduler", f"POST /schedules/s{number}", ScheduleExpression="at(2199-01-01T00:00:00)",
            FlexibleTimeWindow={"Mode": "OFF"}, Target={**target, "RoleArn": ROLE, "X": [nested(1_000)] * 100},
        )
    equal(len(tenant.ok("scheduler", "GET /schedules")["Schedules"]), 5)
    route("large", {**target, "X": "x" * 3_200_000})
    tenant.refused("6291456 bytes", "events", "PutTargets", Rule="large", Targets=[{**target, "Id": "u", "X": "x" * 3_200_000}])


def evictions():
    return sum(value for name, value in node.metrics().items() if 'limit="unsent_bytes"' in name)


def responses():
    """The account that leaves the most unread loses connections, although another one has been stalled for longer."""
    other = RawClient(node, f"AKIATEST{B}", f"a-secret-of-forty-characters-{B}")
    for client, account in ((tenant, A), (other, B)):
        client.ok("events", "PutRule", Name="unread", EventPattern='{"source":["unread"]}')
        for name in "tu":
            client.ok("events", "PutTargets", Rule="unread", Targets=[{"Id": name, "Arn": queue_arn(account, "dead"), "X": "x" * 3_000_000}])
    call = ("events", "ListTargetsByRule")
    slow = other.begin(*call, Rule="unread").getresponse()
    stalled = [tenant.begin(*call, Rule="unread").getresponse() for _ in range(50)]
    check(evictions() > 0, "300 MB are unread")
    equal(len(json.load(slow)["Targets"]), 2)
    equal(len(tenant.ok(*call, Rule="unread")["Targets"]), 2)
    for response in stalled:
        response.close()
    before = evictions()
    # The node must get all requests in one read. It would refuse later ones, and counts each of those under the same limit.
    with tenant.begin_http2(20, *call, Rule="unread") as connection, contextlib.suppress(ConnectionResetError):
        while connection.recv(1 << 16):
            pass
    equal(evictions(), before + 1)
    tenant.ok("events", "RemoveTargets", Rule="unread", Ids=["t", "u"])


def receivers():
    """Parallel receives ask for 1.5 GB."""
    url = tenant.ok("sqs", "CreateQueue", QueueName="crowded")["QueueUrl"]
    for _ in range(10):
        tenant.ok("sqs", "SendMessage", QueueUrl=url, MessageBody="x" * 1_000_000)
    crowd = [tenant.begin("sqs", "ReceiveMessage", QueueUrl=url, MaxNumberOfMessages=10, VisibilityTimeout=0) for _ in range(150)]
    # The earlier ones have been stalled for longer, so the node may have closed them.
    equal(len(json.load(crowd[-1].getresponse())["Messages"]), 10)
    for connection in crowd:
        connection.close()
    equal(len(tenant.ok("sqs", "ReceiveMessage", QueueUrl=url)["Messages"]), 1)


def policies():
    for bus, values in [("variables", ["${events:source}" * 600]), ("wildcards", ["*ab*"] * 1_200)]:
        policy(bus, "events:source", values)
        check("EventId" in put("a" * 256, bus=bus))
        tenant.refused("limit of comparisons", "events", "PutEvents", Entries=[entry(0, bus, "a" * 1_000_000)])
    conditions = {"Null": {f"k{n}": "true" for n in range(7_000)}}
    statement = {"Effect": "Allow", "Principal": "*", "Action": "*", "Resource": "*", "Condition": conditions}
    tenant.ok("sqs", "CreateQueue", QueueName="conditions", Attributes={"Policy": json.dumps({"Statement": [statement]})})


def branches(parent, fields):
    """A pattern with 1,000 branches that all have these fields."""
    choices = {name: {"$or": [{f"x{n}": [1]} for n in range(10)]} for name in "abc"}
    return json.dumps({parent: {f"k{n}": [1] for n in range(fields)}, **choices})


def patterns():
    tenant.ok("events", "PutRule", Name="branches", EventPattern=branches("d", 75), State="DISABLED")
    tenant.refused("8388608 bytes", "events", "PutRule", Name="branches", EventPattern=branches("d", 85))
    tenant.refused("8388608 bytes", "events", "TailEvents", EventPattern=branches("." * 1_500, 150))
    tenant.ok("events", "CreateEventBus", Name="ranges")
    for rule in range(30):
        ranges = [{"numeric": [">", rule * 150 + n]} for n in range(150)]
        tenant.ok("events", "PutRule", Name=f"r{rule}", EventBusName="ranges", EventPattern=json.dumps({"detail": {"v": ranges}}))
    check("EventId" in put("s", bus="ranges", v=[0] * 500))
    check("limit of comparisons" in put("s", bus="ranges", v=[0] * 5_000).get("ErrorMessage", ""))
    pattern, event = json.dumps({"v": [1] * 1_300}), json.dumps({"v": [0] * 200_000})
    tenant.refused("limit of comparisons", "events", "TestEventPattern", EventPattern=pattern, Event=event)
    pattern = json.dumps({f"k{n}": [1] for n in range(256)})
    tenant.refused("replay-name", "events", "CreateArchive", ArchiveName="a", EventSourceArn=bus_arn(A, "ranges"), EventPattern=pattern)


def payloads():
    """10 GB of payloads wait for an endpoint that takes one request a second."""
    transformer = {"InputPathsMap": {"v": "$.detail.v"}, "InputTemplate": '{"a":"' + "<v>" * 100 + '"}'}
    target = {**destination("slow", rate=1), "InputTransformer": transformer}
    for rule in range(250):
        route(f"slow{rule}", *({**target, "Id": f"t{n}"} for n in range(5)), source="slow")
    put("slow", count=8, v="x" * 10_000)
    for _ in range(2):
        expect_dead_letter("status 400")


def fill(service, operation, fields):
    """Creates resources until the account's limit refuses one."""
    for number in range(90):
        status, response = tenant.call(service, operation, **fields(f"full{number}"))
        if status != 200:
            break
    check("limits.catalogMegabytes" in str(response), str(response)[:500])


def catalog():
    large = {"X": [nested(10)] * 8_000}
    fill("events", "CreateEventBus", lambda name: {"Name": name, "LogConfig": large})
    tenant.refused("does not exist", "sqs", "CreateQueue", QueueName="full", Attributes={"KmsMasterKeyId": "k" * 2_000_000})
    tenant.refused("limits.catalogMegabytes", "events", "PutRule", Name="more", EventPattern=branches("d", 75))
    tenant.ok("events", "DeleteEventBus", Name="full0")
    tenant.ok("events", "CreateEventBus", Name="full0", LogConfig=large)


def serve_other_account(name):
    url = harness.make_queue(sqs, B, name)
    events.put_rule(Name=name, EventPattern=json.dumps({"source": [name]}))
    events.put_targets(Rule=name, Targets=[{"Id": "t", "Arn": queue_arn(B, name)}])
    [event] = harness.put(events, entry(1, source=name))
    equal(json.loads(harness.receive(sqs, url, wait=20)["Body"])["id"], event)
    peak = node.peak(node.process)
    check(peak <= CAP_KILOBYTES, f"{peak} KB after {name}")
    part(f"at most {peak >> 10} MB so far")


server = ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
threading.Thread(target=server.serve_forever, daemon=True).start()
node = CappedNode("main-1").start()
tenant = RawClient(node, f"AKIATEST{A}", f"a-secret-of-forty-characters-{A}")
events, sqs = node.client("events", B), node.client("sqs", B)
dead = tenant.ok("sqs", "CreateQueue", QueueName="dead")["QueueUrl"]

for case in (http_parameters, secrets, tails, requests, responses, receivers, policies, patterns, payloads, catalog):
    if case.__name__ in sys.argv[1:] or len(sys.argv) == 1:
        part(case.__name__)
        case()
        serve_other_account(case.__name__)

part("after a crash, with everything that is stored")
node.kill()
node.start()
serve_other_account("restarted")
equal([line for line in node.log() if "cannot be read" in line["message"]], [])
