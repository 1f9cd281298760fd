"""What the users of queues rely on, as they see it through boto3 (spec: control §13, patterns §4.9)."""

import json
import time

import harness
from harness import A, check, equal, fails, part, queue_arn

sqs, events = harness.client("sqs", "a"), harness.client("events", "a")
MISSING = "AWS.SimpleQueueService.NonExistentQueue"


def create(name, **attributes):
    if name.endswith(".fifo"):
        attributes["FifoQueue"] = "true"
    return sqs.create_queue(QueueName=name, Attributes=attributes)["QueueUrl"]


def receive(url, count=10, **options):
    return sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=count, **options).get("Messages", [])


def bodies(messages):
    return [message["Body"] for message in messages]


def fifo():
    part("a FIFO queue: order within groups, and no repetitions")
    url = create("jobs.fifo", ContentBasedDeduplication="true")
    for body, group in [("a1", "a"), ("a2", "a"), ("b1", "b"), ("a1", "a")]:
        sqs.send_message(QueueUrl=url, MessageBody=body, MessageGroupId=group)
    [first] = receive(url, 1)
    equal((first["Body"], bodies(receive(url))), ("a1", ["b1"]), "the group of a message in flight waits, others do not")
    sqs.delete_message(QueueUrl=url, ReceiptHandle=first["ReceiptHandle"])
    [late] = receive(url, VisibilityTimeout=1)
    equal(late["Body"], "a2")
    time.sleep(1.1)
    handle = late["ReceiptHandle"]
    fails("InvalidParameterValue", "receipt handle has expired", sqs.delete_message, QueueUrl=url, ReceiptHandle=handle)
    equal(bodies(receive(url)), ["a2"], "the message comes again")
    fails("MissingParameter", "MessageGroupId", sqs.send_message, QueueUrl=url, MessageBody="x")

    part("rules choose the group: a constant, or a path into the event")
    url = create("orders.fifo")
    events.put_rule(Name="orders", EventPattern='{"source": ["shop"]}')
    targets = [
        {"Id": "constant", "Arn": queue_arn(A, "orders.fifo"), "Input": '"one"', "SqsParameters": {"MessageGroupId": "all"}},
        {"Id": "path", "Arn": queue_arn(A, "orders.fifo"), "SqsParameters": {"MessageGroupId": "$.detail.number"}},
    ]
    equal(events.put_targets(Rule="orders", Targets=targets)["FailedEntryCount"], 0)
    harness.put(events, harness.entry(7), harness.entry(8))
    groups = []
    while len(groups) < 4:
        for message in receive(url, WaitTimeSeconds=5, MessageSystemAttributeNames=["MessageGroupId"]):
            groups.append(message["Attributes"]["MessageGroupId"])
            sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
    equal(sorted(groups), ["7", "8", "all", "all"])

    part("the group of a message makes a standard queue fair")
    url = create("fair")
    for number in range(30):
        sqs.send_message(QueueUrl=url, MessageBody="busy", MessageGroupId="busy")
    sqs.send_message(QueueUrl=url, MessageBody="calm", MessageGroupId="calm")
    check("calm" in bodies(receive(url, 2)))


def receiving():
    part("a message returns to its place when its timeout is over")
    url = create("place", VisibilityTimeout="1")
    for body in "123":
        sqs.send_message(QueueUrl=url, MessageBody=body)
    [first] = receive(url, 1)
    time.sleep(1.1)
    equal(bodies(receive(url, 1, VisibilityTimeout=30)), ["1"])
    sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=first["ReceiptHandle"], VisibilityTimeout=0)
    sqs.delete_message(QueueUrl=url, ReceiptHandle=first["ReceiptHandle"])
    text = "Message does not exist or is not available for visibility timeout change."
    fails(
        "InvalidParameterValue", text, sqs.change_message_visibility,
        QueueUrl=url, ReceiptHandle=first["ReceiptHandle"], VisibilityTimeout=0,
    )

    part("each queue of a chain of dead-letter queues hands the message out")
    create("last")
    for name, next_name in [("middle", "last"), ("first", "middle")]:
        policy = json.dumps({"deadLetterTargetArn": queue_arn(A, next_name), "maxReceiveCount": "1"})
        create(name, RedrivePolicy=policy, VisibilityTimeout="0")
    sqs.send_message(QueueUrl="first", MessageBody="poison")
    for name in ("first", "middle", "last"):
        equal(bodies(receive(name)), ["poison"], name)
        equal(receive(name, VisibilityTimeout=0) if name != "last" else [], [], name)


def answers():
    part("answers that clients test")
    url = create("answers")
    sent = sqs.send_message_batch(QueueUrl="answers", Entries=[{"Id": "1", "MessageBody": "m"}])
    check("Successful" in sent and "Failed" not in sent, sent)
    gone = sqs.delete_message_batch(QueueUrl="answers", Entries=[{"Id": "1", "ReceiptHandle": "x"}])
    check("Failed" in gone and "Successful" not in gone, gone)
    attributes = {"größe": {"DataType": "String", "StringValue": "L"}}
    sqs.send_message(QueueUrl=url, MessageBody="n", MessageAttributes=attributes)
    found = {m["Body"]: m.get("MessageAttributes") for m in receive(url, MessageAttributeNames=["*"])}
    equal(found, {"m": None, "n": attributes})
    found = sqs.get_queue_attributes(QueueUrl="first", AttributeNames=["RedrivePolicy"])["Attributes"]["RedrivePolicy"]
    equal(json.loads(found)["maxReceiveCount"], 1)

    part("a policy that denies everything does not lock the owner out")
    statement = {"Effect": "Deny", "Principal": "*", "Action": "sqs:*", "Resource": "*"}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": policy})
    fails("AccessDenied", "explicit deny", sqs.send_message, QueueUrl=url, MessageBody="m")
    equal(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["Policy"])["Attributes"]["Policy"], policy)
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "5"})
    sqs.delete_queue(QueueUrl=url)
    fails(MISSING, "does not exist", sqs.send_message, QueueUrl=url, MessageBody="m")


def traces():
    part("the trace of a call reaches the consumer")
    header = "Root=1-5759e988-bd862e3fe1be46a994272793;Sampled=1"
    for client in (sqs, events):
        client.meta.events.register("before-send", lambda request, **_: request.headers.update({"X-Amzn-Trace-Id": header}))
    url = create("traced")
    events.put_rule(Name="traced", EventPattern='{"source": ["traced"]}')
    events.put_targets(Rule="traced", Targets=[{"Id": "t", "Arn": queue_arn(A, "traced")}])
    sqs.send_message(QueueUrl=url, MessageBody="m")
    sqs.send_message_batch(QueueUrl=url, Entries=[{"Id": "1", "MessageBody": "m"}])
    harness.put(events, harness.entry(1, source="traced"))
    found = []
    while len(found) < 3:
        found += receive(url, WaitTimeSeconds=5, MessageSystemAttributeNames=["AWSTraceHeader"])
    equal({message["Attributes"]["AWSTraceHeader"] for message in found}, {header})


def refusals():
    part("the codes of refusals")
    url = create("refusals")

    def refused(code, text="", **attributes):
        fails(code, text, sqs.set_queue_attributes, QueueUrl=url, Attributes=attributes)

    refused("InvalidParameterValue", RedrivePolicy="{}")
    refused("InvalidAttributeName", KmsMasterKeyId="alias/k", SqsManagedSseEnabled="true")
    only_fifo = "You can specify the DeduplicationScope only when FifoQueue is set to true."
    refused("InvalidAttributeName", only_fifo, DeduplicationScope="queue")
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"KmsMasterKeyId": "alias/aws/sqs", "KmsDataKeyReusePeriodSeconds": "600"})
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"KmsMasterKeyId": ""})
    found = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    check(not [name for name in found if name.startswith("Kms")], found)

    def unsent(code, text, **attribute):
        name = attribute.pop("name", "n")
        fails(code, text, sqs.send_message, QueueUrl=url, MessageBody="m", MessageAttributes={name: attribute})

    unsent("InvalidParameterValue", "", DataType="String", StringValue="a\u0001")
    unsent("InvalidParameterValue", "", DataType="String." + "x" * 256, StringValue="a")
    batch = [{"Id": "", "MessageBody": "m"}]
    fails("AWS.SimpleQueueService.InvalidBatchEntryId", "at most 80", sqs.send_message_batch, QueueUrl=url, Entries=batch)
    failure = fails(MISSING, "", sqs.get_queue_url, QueueName="none")
    headers = failure.response["ResponseMetadata"]["HTTPHeaders"]
    equal(headers["x-amzn-errortype"], "com.amazonaws.sqs#QueueDoesNotExist")


def patterns():
    part("a pattern is tested with a part of an event")
    event = '{"source": "my-app", "detail-type": "Test"}'
    for source, matches in [("my-app", True), ("other", False)]:
        pattern = json.dumps({"source": [source]})
        equal(events.test_event_pattern(EventPattern=pattern, Event=event)["Result"], matches)


fifo()
receiving()
answers()
traces()
refusals()
patterns()
