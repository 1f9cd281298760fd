"""The cross-account cases, which have the same outcomes wherever the two accounts are.

The argument is the placement: `one-cell`, `two-cells` or `two-edges`. No case knows it. Account A sends, and B owns the targets.
"""

import io
import json
import os
import subprocess
import sys
import zipfile
from concurrent.futures import ThreadPoolExecutor

import boto3
import cluster
import harness
from botocore.config import Config
from botocore.exceptions import ClientError, ReadTimeoutError
from harness import (
    REGION,
    A,
    B,
    bus_arn,
    check,
    entry,
    equal,
    fails,
    put,
    queue_arn,
    receive,
    rule_arn,
    until,
)

ROLE = f"arn:aws:iam::{A}:role/sender"
EVENTS = {"Service": "events.amazonaws.com"}
OF_A = {"StringEquals": {"aws:SourceAccount": A}}
SECRET = "a-secret-of-forty-characters-for-alice-1"
FUNCTION = f"arn:aws:lambda:{REGION}:{B}:function:f"
RUNTIME = """
import os, urllib.request
base = f"http://{os.environ['AWS_LAMBDA_RUNTIME_API']}/2018-06-01/runtime/invocation/"
while True:
    with urllib.request.urlopen(base + "next") as response:
        request, event = response.headers["Lambda-Runtime-Aws-Request-Id"], response.read()
    with open(os.environ["SEEN"], "ab") as file:
        file.write(event + b"\\n")
    outcome = ("/error", b'{"errorType": "E", "errorMessage": "bad order"}') if b"fail" in event else ("/response", event)
    urllib.request.urlopen(base + request + outcome[0], outcome[1]).close()
"""


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def allow(principal, action="sqs:*", **more):
    return {"Effect": "Allow", "Principal": principal, "Action": action, "Resource": "*", **more}


def write(name, text):
    path = os.path.join(harness.WORK, name)
    with open(path, "w") as file:
        file.write(text)
    return path


def with_principals(node):
    """Gives A an organization, a user and a role. Their own policies deny the queues `private*`."""
    own = policy(
        {"Effect": "Allow", "Action": "*", "Resource": "*"},
        {"Effect": "Deny", "Action": "*", "Resource": queue_arn(B, "private*")},
        {"Effect": "Deny", "Action": "*", "Resource": queue_arn(B, "guarded"), "Condition": {"StringEquals": {"aws:ResourceTag/env": "prod"}}},
    )
    services = {"Service": ["events.amazonaws.com", "scheduler.amazonaws.com"]}
    trust = policy({"Effect": "Allow", "Principal": services, "Action": "sts:AssumeRole"})
    policies = [{"file": write("own.json", own)}]
    accounts = node.configuration["accounts"]
    accounts[0].update(
        organization={"id": "o-a1b2c3d4e5"},
        users=[{"name": "alice", "policies": policies, "keys": [{"id": "AKIATESTALICE0000000", "secret": SECRET}]}],
        roles=[{"name": "sender", "policies": policies, "trust": {"file": write("trust.json", trust)}}],
    )
    node.extra["accounts"] = accounts
    return node


def start(placement):
    """The nodes of A and B."""
    if placement == "one-cell":
        node = with_principals(cluster.Node("west", "west-1", [A, B])).start()
        return node, node
    if placement == "two-cells":
        owner = cluster.Node("east", "east-1", [B]).start()
        return with_principals(cluster.Node("west", "west-1", [A], cells=[owner.as_cell])).start(), owner
    hub = cluster.Node("hub", "hub-1", ["777788889999"], extra={"relay": {"enabled": True}}).start()
    edge = {"peers": False, "uplink": {"seeds": [hub.peer_address]}}
    owner = cluster.Node("east", "east-1", [B], **edge).start()
    sender = with_principals(cluster.Node("west", "west-1", [A], **edge)).start()
    until("both edges are connected", lambda: len(hub.get("/cluster")["uplinks"]) == 2)
    return sender, owner


west, east = start(sys.argv[1])
events, sqs, scheduler, functions = (west.client(name, A) for name in ("events", "sqs", "scheduler", "lambda"))
their_events, their_sqs, their_functions = (east.client(name, B) for name in ("events", "sqs", "lambda"))
letters = sqs.create_queue(QueueName="letters")["QueueUrl"]


def queue(name, *statements, **attributes):
    """Creates a queue of B, or replaces its policy."""
    url = their_sqs.create_queue(QueueName=name, Attributes=attributes)["QueueUrl"]
    if statements:
        their_sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": policy(*statements)})
    return url


def rule(name, arn, **more):
    events.put_rule(Name=name, EventPattern=json.dumps({"source": [name]}))
    target = {"Id": "t", "Arn": arn, "DeadLetterConfig": {"Arn": queue_arn(A, "letters")}, **more}
    equal(events.put_targets(Rule=name, Targets=[target])["FailedEntryCount"], 0)


def simulated(name):
    """The outcomes that `policy simulate` gives to the target of a rule, to its dead-letter queue and to its kept queue."""
    event = write("event.json", json.dumps({"source": name, "detail-type": "order", "detail": {"number": 1}}))
    walk = json.loads(west.run("policy", "simulate", "--event", event, "--from", A, "--bus", bus_arn(A, "default"), "--json"))
    target = next(step for step in walk["next"] if step["outcome"] == "matched")["next"][0]
    return [step["outcome"] for step in [target, *target["next"], *(kept for queue in target["next"] for kept in queue["next"])]]


def attributes(message):
    return {name: value["StringValue"] for name, value in message["MessageAttributes"].items()}


def the_policy_of_a_queue_decides_about_rules():
    role, refused = {"RoleArn": ROLE}, "NO_PERMISSIONS"
    source = {"ArnEquals": {"aws:SourceArn": rule_arn(A, "orders")}}
    cases = [
        ("orders", [allow(EVENTS, "sqs:SendMessage", Condition=source)], {}, None),
        ("other-rule", [allow(EVENTS, Condition=source)], {}, refused),
        ("no-condition", [allow(EVENTS)], {}, refused),
        ("organization", [allow(EVENTS, Condition={"StringEquals": {"aws:SourceOrgID": "o-a1b2c3d4e5"}})], {}, None),
        ("no-policy", [], {}, refused),
        ("deny", [allow("*"), allow("*", Effect="Deny", Condition={"StringEquals": {"aws:SourceAccount": A}})], {}, refused),
        ("role", [allow({"AWS": ROLE})], role, None),
        ("no-role", [allow({"AWS": ROLE})], {}, refused),
        ("private-role", [allow("*")], role, refused),
        ("missing", None, {}, "NO_RESOURCE"),
    ]
    sent = {}
    for name, statements, more, code in cases:
        url = None if statements is None else queue(name, *statements)
        rule(name, queue_arn(B, name), InputPath="$.detail", **more)
        (sent[name],) = put(events, entry(1, source=name))
        if code:
            equal(attributes(receive(sqs, letters))["ERROR_CODE"], code, name)
        else:
            message = receive(their_sqs, url)
            equal((json.loads(message["Body"]), "SequenceNumber" in message["Attributes"]), ({"number": 1}, False), name)
        equal(simulated(name), ["failed", "kept"] if code else ["delivered"], name)
    check("NO_PERMISSIONS" in west.run("explain", sent["deny"]))
    check("queue orders" in west.run("explain", sent["orders"]).splitlines()[0], west.run("explain", sent["orders"]))
    mapped = {route["target"]: route["verdict"] for bus in json.loads(west.run("map", "--json"))["buses"] for route in bus["targets"]}
    for name, _, _, code in cases:
        check(mapped[queue_arn(B, name)] in ("decidedThere", "denied" if code else "allowed"), name, mapped)


def a_queue_limits_the_size():
    queue("small", allow("*"), MaximumMessageSize="1024")
    rule("small", queue_arn(B, "small"))
    put(events, entry(1, source="small", text="x" * 2000))
    check("shorter than 1024 bytes" in attributes(receive(sqs, letters))["ERROR_MESSAGE"])


def a_fifo_queue_keeps_the_order():
    url = queue("q.fifo", allow(EVENTS, Condition=OF_A), FifoQueue="true")
    rule("fifo", queue_arn(B, "q.fifo"), SqsParameters={"MessageGroupId": "$.source"})
    ids = [put(events, *(entry(n, source="fifo", text="x" * 3000 * n) for n in range(10))) for _ in range(4)]
    found = [receive(their_sqs, url)["Attributes"] for _ in range(40)]
    equal([(a["MessageGroupId"], a["MessageDeduplicationId"]) for a in found], [("fifo", i) for part in ids for i in part])


def a_bus_takes_events():
    url = queue("from-bus")
    cluster.route(their_events, B, "default", "in", queue_arn(B, "from-bus"), '{"source": ["bus"]}')
    their_events.put_permission(Action="events:PutEvents", Principal=A, StatementId="a")
    rule("bus", bus_arn(B, "default"))
    for bus in (None, bus_arn(B, "default")):
        equal(put(events, entry(1, bus, "bus")), [json.loads(receive(their_sqs, url)["Body"])["id"]])


def dead_letters_go_to_the_other_account_and_back():
    arn, url = queue_arn(B, "dlq"), queue("dlq")
    rule("late", queue_arn(B, "late"), DeadLetterConfig={"Arn": arn}, InputPath="$.detail")
    equal(simulated("late"), ["failed", "failed", "kept"])
    queue("dlq", allow(EVENTS, Condition=OF_A), allow({"AWS": A}, ["sqs:ReceiveMessage", "sqs:DeleteMessage"]))
    equal(simulated("late"), ["failed", "kept"])
    put(events, entry(1, source="late", text="x" * 900_000))
    until("the letter", lambda: "NO_RESOURCE" in west.run("dlq", "peek", "dlq"))
    event = json.loads(west.run("dlq", "peek", "dlq", "--json"))["eventId"]
    check("dlq" in west.run("dlq", "list") and "NO_RESOURCE" in east.run("dlq", "list"))
    their_sqs.send_message(QueueUrl=url, MessageBody="no letter")
    late = queue("late", allow(EVENTS, Condition=OF_A))
    west.run("dlq", "redrive", arn, "--event", event)
    equal(len(json.loads(receive(their_sqs, late)["Body"])["text"]), 900_000)
    equal(harness.drain(their_sqs, url, wait=0), ["no letter"])


def schedules_deliver_with_their_role():
    url = queue("scheduled", allow({"AWS": ROLE}), MaximumMessageSize="1024")
    for name, text in (("scheduled", "tick"), ("nowhere", "x" * 5000)):
        target = {"Arn": queue_arn(B, name), "RoleArn": ROLE, "Input": text, "DeadLetterConfig": {"Arn": queue_arn(B, "scheduled")}}
        scheduler.create_schedule(Name=name, ScheduleExpression="rate(1 day)", FlexibleTimeWindow={"Mode": "OFF"}, Target=target)
    message, letter = sorted((receive(their_sqs, url) for _ in range(2)), key=lambda m: len(m["Body"]))
    equal((message["Body"], attributes(letter)["IS_PAYLOAD_TRUNCATED"]), ("tick", "true"))


def callers_use_a_queue():
    alice = boto3.client(
        "sqs", REGION, endpoint_url=sqs.meta.endpoint_url, aws_access_key_id="AKIATESTALICE0000000", aws_secret_access_key=SECRET,
        config=Config(retries={"total_max_attempts": 1}, read_timeout=2),
    )
    queue("shared", allow({"AWS": A}))
    url = sqs.get_queue_url(QueueName="shared", QueueOwnerAWSAccountId=B)["QueueUrl"]
    equal(url, f"{sqs.meta.endpoint_url}/{B}/shared")
    try:
        raise AssertionError(alice.receive_message(QueueUrl=url, WaitTimeSeconds=20))
    except ReadTimeoutError:
        harness.expect_nothing(sqs, url)
    # The abandoned poll must not take this message.
    with ThreadPoolExecutor() as pool:
        poll = pool.submit(receive, sqs, url)
        sqs.send_message_batch(QueueUrl=url, Entries=[{"Id": "1", "MessageBody": "hello"}])
    equal((poll.result()["Body"], poll.result()["Attributes"]["SenderId"]), ("hello", A))
    large = '"' * 700_000
    for _ in range(3):
        sqs.send_message(QueueUrl=url, MessageBody=large)
    check(harness.drain(sqs, url, wait=0) == [large] * 3, "a response that exceeds a frame")
    fails("AccessDenied", "", sqs.delete_queue, QueueUrl=url)
    fails("AWS.SimpleQueueService.NonExistentQueue", "", sqs.send_message, QueueUrl=url + "x", MessageBody="m")
    user = f"arn:aws:iam::{A}:user/alice"
    only_alice = queue("only-alice", allow({"AWS": user}))
    alice.send_message(QueueUrl=only_alice, MessageBody="m")
    fails("AccessDenied", "resource-based", sqs.send_message, QueueUrl=only_alice, MessageBody="m")
    fails("AccessDenied", "explicit deny", alice.send_message, QueueUrl=queue("private", allow("*")), MessageBody="m")
    tls = queue("tls", allow("*", Condition={"Bool": {"aws:SecureTransport": "true"}}))
    fails("AccessDenied", "", sqs.send_message, QueueUrl=tls, MessageBody="m")
    for principal, name, status in ((user, "only-alice", 0), (A, "only-alice", 1), (user, "private", 1)):
        question = ["--principal", principal, "--action", "sqs:SendMessage", "--resource", queue_arn(B, name)]
        command = [cluster.BUSBAR, "policy", "explain", *question, "--admin", west.admin_url]
        result = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        equal(result.returncode, status, result.stdout)


def rules_and_callers_use_a_function():
    rule("function", FUNCTION, RetryPolicy={"MaximumRetryAttempts": 1})
    put(events, entry(1, source="function"))
    equal(attributes(receive(sqs, letters))["ERROR_CODE"], "NO_PERMISSIONS")
    fails("AccessDeniedException", "", functions.invoke, FunctionName=FUNCTION)
    for name, grant in (("rules", {"Principal": EVENTS["Service"], "SourceAccount": A}), ("callers", {"Principal": A})):
        their_functions.add_permission(FunctionName="f", StatementId=name, Action="lambda:InvokeFunction", **grant)
    equal(simulated("function"), ["waiting"])
    (waited,) = put(events, entry(2, source="function"))
    seen = write("seen", "")

    def runs(text):
        with open(seen) as file:
            return file.read().count(text)

    environment = {
        **os.environ, "SEEN": seen, "AWS_ENDPOINT_URL": their_functions.meta.endpoint_url, "AWS_REGION": REGION,
        "AWS_ACCESS_KEY_ID": f"AKIATEST{B}", "AWS_SECRET_ACCESS_KEY": f"a-secret-of-forty-characters-{B}",
    }
    worker = subprocess.Popen([cluster.BUSBAR, "function", "run", "--name", "f", "--", sys.executable, "-c", RUNTIME], env=environment)
    try:
        until("the event that waited", lambda: runs(waited))
        equal(simulated("function"), ["delivered"])
        (failed,) = put(events, entry("fail", source="function"))
        letter = attributes(receive(sqs, letters))
        equal((letter["ERROR_CODE"], letter["RETRY_ATTEMPTS"], runs(failed), runs(waited)), ("ERROR_FROM_TARGET", "1", 2, 1))
        check("bad order" in letter["ERROR_MESSAGE"], letter)
        equal(functions.invoke(FunctionName=FUNCTION, Payload='"echo"')["Payload"].read(), b'"echo"')
        equal(functions.invoke(FunctionName=FUNCTION, Payload='"fail"')["FunctionError"], "Unhandled")
        equal(functions.invoke(FunctionName=FUNCTION, Payload='"later"', InvocationType="Event")["StatusCode"], 202)
        until("the asynchronous invocation", lambda: runs("later"))
        fails("AccessDeniedException", "", functions.delete_function, FunctionName=FUNCTION)
    finally:
        worker.terminate()
        worker.wait(30)


def a_deny_holds_although_its_key_does_not_cross_cells():
    local = {"aws:SourceIp": "127.0.0.0/8"}
    deny = allow("*", "sqs:SendMessage", Effect="Deny", Condition={"IpAddress": local})
    url = queue("address", allow("*"), deny)
    fails("AccessDenied", "explicit deny", sqs.send_message, QueueUrl=url, MessageBody="m")
    fails("AccessDenied", "", sqs.send_message, QueueUrl=queue("negated", allow("*", Condition={"NotIpAddress": local})), MessageBody="m")
    bus = their_events.create_event_bus(Name="address")["EventBusArn"]
    fields = {"Action": "events:PutEvents", "Resource": bus}
    their_events.put_permission(EventBusName="address", Policy=policy(allow("*", Sid="a") | fields, deny | fields | {"Sid": "d"}))
    fails("AccessDeniedException", "explicit deny", events.put_events, Entries=[entry(1, bus)])
    # A rule has no address in any placement.
    rule("address", queue_arn(B, "address"))
    equal(put(events, entry(1, source="address")), [json.loads(receive(their_sqs, url)["Body"])["id"]])


def callers_keep_rules_on_a_shared_bus():
    bus = their_events.create_event_bus(Name="shared")["EventBusArn"]
    their_events.put_rule(Name="theirs", EventBusName="shared", EventPattern='{"source": ["b"]}')
    mine = {"Name": "mine", "EventBusName": bus}
    fails("AccessDeniedException", "no resource-based policy", events.put_rule, **mine, EventPattern='{"source": ["a"]}')
    rules = bus.replace("event-bus/", "rule/") + "/*"
    own = allow({"AWS": A}, "events:*", Sid="own", Resource=rules, Condition={"StringEquals": {"events:creatorAccount": A}})
    their_events.put_permission(EventBusName="shared", Policy=policy(own))
    arn = events.put_rule(**mine, EventPattern='{"source": ["a"]}', Tags=[{"Key": "team", "Value": "a"}])["RuleArn"]
    equal(events.describe_rule(**mine)["CreatedBy"], A)
    equal(events.list_tags_for_resource(ResourceARN=arn)["Tags"], [{"Key": "team", "Value": "a"}])
    west.run("policy", "explain", "--principal", A, "--action", "events:DeleteRule", "--resource", arn)
    fails("AccessDeniedException", "", events.delete_rule, Name="theirs", EventBusName=bus)
    events.delete_rule(**mine)
    equal([found["Name"] for found in their_events.list_rules(EventBusName="shared")["Rules"]], ["theirs"])


def callers_use_a_key():
    kms, their_kms = west.client("kms", A), east.client("kms", B)
    key = their_kms.create_key(Policy=policy(allow({"AWS": [A, B]}, "kms:*")))["KeyMetadata"]["Arn"]
    their_kms.create_alias(AliasName="alias/shared", TargetKeyId=key)
    sealed = kms.encrypt(KeyId=f"arn:aws:kms:{REGION}:{B}:alias/shared", Plaintext=b"secret")
    equal((sealed["KeyId"], their_kms.decrypt(CiphertextBlob=sealed["CiphertextBlob"])["Plaintext"]), (key, b"secret"))
    moved = kms.re_encrypt(CiphertextBlob=sealed["CiphertextBlob"], DestinationKeyId=kms.create_key()["KeyMetadata"]["Arn"])
    equal(kms.decrypt(CiphertextBlob=moved["CiphertextBlob"])["Plaintext"], b"secret")


def callers_deploy_code_that_exceeds_a_frame():
    def code(size):
        with zipfile.ZipFile(data := io.BytesIO(), "w") as archive:
            archive.writestr("bootstrap", bytes(size))
        return data.getvalue()

    arn = their_functions.create_function(
        FunctionName="deployed", Role=f"arn:aws:iam::{B}:role/any", Runtime="provided", Handler="h", Code={"ZipFile": code(1)}
    )["FunctionArn"]
    their_functions.add_permission(FunctionName="deployed", StatementId="a", Action="lambda:UpdateFunctionCode", Principal=A)
    large = code(5_000_000)
    equal(functions.update_function_code(FunctionName=arn, ZipFile=large)["CodeSize"], len(large))


def the_doctor_lists_open_policies():
    listed = json.dumps([finding for finding in east.get("/doctor")["findings"] if finding["check"] == "openPolicy"])
    equal([arn in listed for arn in (queue_arn(B, "small"), FUNCTION, queue_arn(B, "orders"), queue_arn(B, "shared"))], [True, False, False, False])


def an_unknown_account_has_no_queues():
    def is_missing():
        try:
            raise AssertionError(sqs.get_queue_url(QueueName="q", QueueOwnerAWSAccountId="999999999999"))
        except ClientError as failure:
            return failure.response["Error"]["Code"] == "AWS.SimpleQueueService.NonExistentQueue"

    until("the directory has converged", is_missing)


for case in (
    the_policy_of_a_queue_decides_about_rules,
    a_queue_limits_the_size,
    a_fifo_queue_keeps_the_order,
    a_bus_takes_events,
    dead_letters_go_to_the_other_account_and_back,
    schedules_deliver_with_their_role,
    callers_use_a_queue,
    rules_and_callers_use_a_function,
    a_deny_holds_although_its_key_does_not_cross_cells,
    callers_keep_rules_on_a_shared_bus,
    callers_use_a_key,
    callers_deploy_code_that_exceeds_a_frame,
    the_doctor_lists_open_policies,
    an_unknown_account_has_no_queues,
):
    harness.part(case.__name__)
    case()

if west is not east:
    harness.part("unknown tags fail closed")
    for name, condition in (("tag", {"aws:PrincipalTag/team": "x"}), ("variable", {"aws:SourceAccount": "${aws:PrincipalTag/team}"})):
        queue(name, allow("*"), allow({"AWS": A}, Effect="Deny", Condition={"StringEquals": condition}))
    queue("guarded", allow("*"))
    for name in ("tag", "variable", "guarded"):
        rule(name, queue_arn(B, name), RoleArn=ROLE)
        put(events, entry(1, source=name))
        check("unknown across cells" in attributes(receive(sqs, letters))["ERROR_MESSAGE"], name)
