"""Eleven causes of "I published it, and nothing arrived": `busbar explain` names each in its first line, with what to do."""

import json
import os
import signal
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import cluster
import harness
from harness import bus_arn, check, entry, equal, part, put, queue_arn, receive, until

SHOP, BOOKS, STAFF = "111122223333", "444455556666", "777788889999"


class Endpoint(BaseHTTPRequestHandler):
    """Answers with the status that the path names."""

    def log_message(self, *_):
        pass

    def do_POST(self):
        self.rfile.read(int(self.headers.get("content-length", 0)))
        self.send_response(int(self.path.strip("/")))
        self.send_header("content-length", "0")
        self.end_headers()


server = ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
server.daemon_threads = True
threading.Thread(target=server.serve_forever, daemon=True).start()

sealing = os.path.join(harness.WORK, "sealing.key")
with open(sealing, "w") as file:
    file.write("05" * 32 + "\n")
accounts = [
    {"id": a, "keys": [{"id": f"AKIATEST{a}", "secret": f"a-secret-of-forty-characters-{a}"}]} for a in (SHOP, STAFF)
]
trust = {"Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "sts:AssumeRole"}
role = {"name": "mute", "trust": {"document": json.dumps({"Version": "2012-10-17", "Statement": [trust]})}}
accounts[1]["roles"] = [role]

part("two cells")
books = cluster.Node("books", "books-1", [BOOKS]).start()
shop = cluster.Node(
    "shop", "shop-1", [SHOP, STAFF], cells=[books.as_cell],
    extra={"accounts": accounts, "endpoints": {"allowedNetworks": ["127.0.0.0/8"], "sealingKeyFile": sealing}},
).start()
events, sqs = shop.client("events", SHOP), shop.client("sqs", SHOP)


def story(event, kind, *words, when=lambda story: True, node=shop):
    """Asks until the story has come so far; checks its cause, and that the first line has these words."""

    def ask():
        answer = json.loads(node.run("explain", event, "--json"))
        return answer if answer["cause"]["kind"] == kind and when(answer) else None

    try:
        answer = until(f"the cause {kind}", ask, 15)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{node.run('explain', event)}") from None
    text = node.run("explain", event)
    for word in words:
        check(word in text.splitlines()[0], f"{word!r} is not in the first line of", text)
    if os.environ.get("BUSBAR_SHOW"):
        print(text)
    return answer


def rule(name, target, pattern=None, bus="default", by=events, **more):
    by.put_rule(Name=name, EventBusName=bus, EventPattern=json.dumps(pattern or {"source": [name]}))
    answer = by.put_targets(Rule=name, EventBusName=bus, Targets=[{"Id": "t", "Arn": target, **more}])
    equal(answer["FailedEntryCount"], 0, answer)


url = harness.make_queue(sqs, SHOP, "orders")
ORDERS = queue_arn(SHOP, "orders")

part("1. the rule is disabled")
rule("off", ORDERS)
events.disable_rule(Name="off")
[event] = put(events, entry(1, source="off"))
story(event, "ruleDisabled", "Rule off was disabled")
# What the rules were then counts, not what they are now.
events.enable_rule(Name="off")
story(event, "ruleDisabled", "Rule off was disabled")

part("2. the pattern is wrong by one letter")
rule("state", ORDERS, {"source": ["letters"], "detail": {"state": ["shipped"]}})
[event] = put(events, entry(1, source="letters", state="shiped", filling="x" * 500))
answer = story(event, "patternMismatch", "rule state", 'detail.state must be "shipped", but is "shiped"')
equal(answer["buses"][0]["event"]["detail"], {"state": "shiped"}, "the history has what the rules read, and no more")

part("3. the wrong bus: one that does not exist, and one without such a rule")
events.create_event_bus(Name="sales")
rule("sold", ORDERS, {"source": ["till"]}, bus="sales")
event = events.put_events(Entries=[entry(1, source="till", bus="sale")])["Entries"][0]["ErrorMessage"].split()[-1]
answer = story(event, "busMissing", "There is no bus", "sale")
check("bus sales" in answer["cause"]["advice"], answer)
[event] = put(events, entry(1, source="till"))
story(event, "wrongBus", "went to bus default", "Rule sold of bus sales")

part("4. the policy of the other bus is missing")
staff = shop.client("events", STAFF)
staff.create_event_bus(Name="in")
staff.put_permission(EventBusName="in", StatementId="shop", Action="events:PutEvents", Principal=SHOP)
rule("across", bus_arn(STAFF, "in"))
staff.remove_permission(EventBusName="in", StatementId="shop")
[event] = put(events, entry(1, source="across"))
story(event, "permissionMissing", "Rule across may not put events to bus in", "not authorized")

part("5. the policy of the queue is missing")
harness.make_queue(shop.client("sqs", STAFF), STAFF, "closed", policy=False)
rule("closed", queue_arn(STAFF, "closed"))
[event] = put(events, entry(1, source="closed"))
story(event, "permissionMissing", "Rule closed may not send to queue closed")

part("6. the role cannot be assumed")
harness.make_queue(shop.client("sqs", STAFF), STAFF, "open")
rule("role", queue_arn(STAFF, "open"), by=staff, RoleArn=f"arn:aws:iam::{STAFF}:role/mute")
# Nobody may assume a role without a trust policy.
del role["trust"]
shop.reload()
shop.run("config", "reload")
[event] = put(staff, entry(1, source="role"))
story(event, "roleRefused", "Rule role may not use its role")

part("7. the target was deleted, and there is a dead-letter queue")
gone = harness.make_queue(sqs, SHOP, "gone")
harness.make_queue(sqs, SHOP, "letters")
rule("gone", queue_arn(SHOP, "gone"), DeadLetterConfig={"Arn": queue_arn(SHOP, "letters")})
sqs.delete_queue(QueueUrl=gone)
[event] = put(events, entry(1, source="gone"))
story(event, "targetMissing", "queue gone does not exist", "in the dead-letter queue letters")

part("8. the target fails, and 9. it throttles")
connection = events.create_connection(
    Name="c", AuthorizationType="BASIC",
    AuthParameters={"BasicAuthParameters": {"Username": "ann", "Password": "secret"}},
)["ConnectionArn"]
for status, kind, words in ((500, "targetFailing", "status 500"), (429, "throttled", "status 429")):
    name = f"hook-{status}"
    destination = events.create_api_destination(
        Name=name, ConnectionArn=connection, HttpMethod="POST",
        InvocationEndpoint=f"http://127.0.0.1:{server.server_address[1]}/{status}",
    )["ApiDestinationArn"]
    rule(name, destination, RoleArn=f"arn:aws:iam::{SHOP}:role/hooks")
    [event] = put(events, entry(1, source=name))
    answer = story(event, kind, name, words)
    target = next(t for r in answer["buses"][0]["rules"] for t in r["targets"])
    check(target["attempts"][0]["error"] and target["nextAttempt"], target)

part("10. a consumer took it")
rule("taken", ORDERS)
[event] = put(events, entry(1, source="taken"))
story(event, "inQueue", "in queue orders, and nobody has received it")
receive(sqs, url)
answer = story(event, "consumed", "A consumer took the event from queue orders")
target = next(t for r in answer["buses"][0]["rules"] for t in r["targets"])
equal((target["outcome"], len(target["attempts"]), len(target["received"])), ("delivered", 1, 1))

part("the other cell tells what became of the event there, if the owner of the bus allows it")
there = books.client("events", BOOKS)
there.create_event_bus(Name="in")
rule("near", queue_arn(BOOKS, "none"), {"source": ["fir"]}, bus="in", by=there)
rule("far", bus_arn(BOOKS, "in"))
statement = {"Sid": "shop", "Effect": "Allow", "Principal": {"AWS": SHOP}, "Resource": bus_arn(BOOKS, "in")}
for actions, words in ((["PutEvents"], "does not tell"), (["PutEvents", "DescribeRule"], 'source must be "fir", but is "far"')):
    policy = {"Version": "2012-10-17", "Statement": [{**statement, "Action": [f"events:{a}" for a in actions]}]}
    there.put_permission(EventBusName="in", Policy=json.dumps(policy))
    [event] = put(events, entry(1, source="far"))
    story(event, "elsewhere", "has taken the event in for bus in", words)
    [event] = put(events, entry(1, source="far", bus=bus_arn(BOOKS, "in")))
    story(event, "elsewhere", "has taken the event in", words)

part("11. the other cell is away")
books.kill()
[event] = put(events, entry(1, source="far"))
story(event, "cellAway", f"The cell of account {BOOKS} cannot be reached")

part("an unknown id is answered with how far the history reaches")
story("00000000-0000-4000-8000-000000000000", "unknown", "has no event with the id", "reaches back to")

part("a crash and damaged files harm nothing")
[event] = put(events, entry(1, source="taken"))
story(event, "inQueue", "in queue orders")
shop.kill()
history = os.path.join(shop.directory, "data", "history")
files = sorted(os.listdir(history))
check(any(f.startswith("events-") for f in files) and any(f.startswith("troubles-") for f in files), files)
with open(os.path.join(history, files[0]), "ab") as file:
    file.write(b"half a block")
with open(os.path.join(history, files[-1]), "r+b") as file:
    file.write(b"damage")
shop.start()
story(event, "inQueue", "in queue orders")
events, sqs = shop.client("events", SHOP), shop.client("sqs", SHOP)
[event] = put(events, entry(2, source="taken"))
story(event, "inQueue", "in queue orders")
server.shutdown()
