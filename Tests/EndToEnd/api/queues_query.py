"""The queue service over the query protocol, which boto3 and `aws` spoke until the end of 2023 (spec: control §13.1).

Runs with such a boto3, or with a newer one that is given the names of the query protocol.
"""

import hashlib
import json
import os
import sys
import urllib.parse
import xml.etree.ElementTree

import boto3
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.httpsession import URLLib3Session
from botocore.loaders import Loader

import harness
from harness import A, check, equal, fails, part, queue_arn

VERSION = "2012-11-05"
MISSING = "AWS.SimpleQueueService.NonExistentQueue"


def speak_query():
    """Makes boto3 speak the query protocol to queues: lists and maps get the names that forms and XML have."""
    model = Loader().load_service_model("sqs", "service-2", VERSION)
    if model["metadata"]["protocol"] == "query":
        return f"boto3 {boto3.__version__}"
    model["metadata"].update(protocol="query", protocols=["query"])
    for name, shape in model["shapes"].items():
        if shape["type"] == "list":
            shape["member"]["locationName"] = name.removesuffix("List")
        if shape["type"] == "map":
            names = ("Key", "Value") if name == "TagMap" else ("Name", "Value")
            shape["key"]["locationName"], shape["value"]["locationName"] = names
        for key, member in shape.get("members", {}).items():
            if member["shape"].endswith("Map") and name != "TagQueueRequest":
                member["locationName"] = key[0].upper() + key[1:-1]
    for name, operation in model["operations"].items():
        if "output" in operation:
            operation["output"]["resultWrapper"] = f"{name}Result"
    place = os.path.join(harness.WORK, "models", "sqs", VERSION)
    os.makedirs(place, exist_ok=True)
    with open(os.path.join(place, "service-2.json"), "w") as file:
        json.dump(model, file)
    os.environ["AWS_DATA_PATH"] = os.path.join(harness.WORK, "models")
    return f"boto3 {boto3.__version__} with the names of forms"


print(speak_query(), file=sys.stderr)
sqs = harness.client("sqs", "a")
other = harness.client("sqs", "b")
equal(sqs.meta.service_model.metadata["protocol"], "query", "the protocol")


def life():
    part("create, find, list, tag")
    url = sqs.create_queue(QueueName="old", Attributes={"DelaySeconds": "0"}, tags={"team": "a&b <c>"})["QueueUrl"]
    equal(url, f"{harness.ENDPOINT}/{A}/old")
    fails(
        "QueueAlreadyExists",
        "A queue already exists with the same name and a different value for attribute DelaySeconds",
        sqs.create_queue, QueueName="old", Attributes={"DelaySeconds": "5"},
    )
    equal(sqs.get_queue_url(QueueName="old")["QueueUrl"], url)
    text = "The specified queue does not exist for this wsdl version."
    fails(MISSING, text, sqs.get_queue_url, QueueName="none")
    policy = json.dumps({"deadLetterTargetArn": queue_arn(A, "old"), "maxReceiveCount": 1})
    source = sqs.create_queue(QueueName="old-source", Attributes={"RedrivePolicy": policy})["QueueUrl"]
    equal(sqs.list_dead_letter_source_queues(QueueUrl=url)["queueUrls"], [source])
    pages = sqs.get_paginator("list_queues").paginate(QueueNamePrefix="old", PaginationConfig={"PageSize": 1})
    equal([u for answer in pages for u in answer.get("QueueUrls", [])], [url, source])
    equal(sqs.list_queues(QueueNamePrefix="none").get("QueueUrls"), None)
    equal(sqs.list_queue_tags(QueueUrl=url)["Tags"], {"team": "a&b <c>"})
    sqs.tag_queue(QueueUrl=url, Tags={"team": "y", "cost": "z"})
    sqs.untag_queue(QueueUrl=url, TagKeys=["cost"])
    equal(sqs.list_queue_tags(QueueUrl=url)["Tags"], {"team": "y"})
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"VisibilityTimeout": "60", "MaximumMessageSize": "2048"})
    found = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    equal((found["QueueArn"], found["VisibilityTimeout"]), (queue_arn(A, "old"), "60"))
    equal(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["DelaySeconds"])["Attributes"], {"DelaySeconds": "0"})
    fails(
        "InvalidAttributeName", "Unknown Attribute Nonsense.", sqs.set_queue_attributes,
        QueueUrl=url, Attributes={"Nonsense": "1"},
    )
    return url


def messages(url):
    part("send, receive, change visibility, delete")
    body = "h\u00e9llo \U0001f68c <&> \"'\r\n\t + %41 ="
    attributes = {
        "n": {"DataType": "Number.int", "StringValue": "42"},
        "b": {"DataType": "Binary", "BinaryValue": bytes.fromhex("0001ff")},
    }
    trace = {"AWSTraceHeader": {"DataType": "String", "StringValue": "Root=1-2-3"}}
    sent = sqs.send_message(
        QueueUrl=url, MessageBody=body, DelaySeconds=0, MessageAttributes=attributes, MessageSystemAttributes=trace
    )
    equal(sent["MD5OfMessageBody"], hashlib.md5(body.encode()).hexdigest())
    equal(sent["MD5OfMessageAttributes"], "add0326652e50cfcbf1f4066c99be1c4")
    check(sent["MD5OfMessageSystemAttributes"], sent)
    message = receive(url, MessageAttributeNames=["All"], AttributeNames=["All"])
    equal((message["MessageId"], message["Body"]), (sent["MessageId"], body))
    equal(message["MD5OfBody"], sent["MD5OfMessageBody"])
    equal(message["MessageAttributes"], attributes)
    equal(message["Attributes"]["ApproximateReceiveCount"], "1")
    equal(message["Attributes"]["AWSTraceHeader"], "Root=1-2-3")
    equal(sqs.receive_message(QueueUrl=url, WaitTimeSeconds=0).get("Messages"), None)
    sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"], VisibilityTimeout=0)
    again = receive(url)
    equal(again["MessageId"], message["MessageId"])
    sqs.delete_message(QueueUrl=url, ReceiptHandle=again["ReceiptHandle"])

    part("batches")
    entries = [{"Id": str(n), "MessageBody": f"m{n}", "MessageAttributes": attributes} for n in range(9)]
    answer = sqs.send_message_batch(QueueUrl=url, Entries=entries + [{"Id": "long", "MessageBody": "x" * 3000}])
    equal([entry["Id"] for entry in answer["Successful"]], [str(n) for n in range(9)])
    equal([(e["Id"], e["Code"], e["SenderFault"]) for e in answer["Failed"]], [("long", "InvalidParameterValue", True)])
    got = []
    while len(got) < 9:
        got += sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=2)["Messages"]
    equal(sorted(m["Body"] for m in got), [f"m{n}" for n in range(9)])
    handles = [{"Id": str(n), "ReceiptHandle": m["ReceiptHandle"]} for n, m in enumerate(got)]
    changed = sqs.change_message_visibility_batch(QueueUrl=url, Entries=[{**e, "VisibilityTimeout": 90} for e in handles])
    equal(len(changed["Successful"]), 9)
    deleted = sqs.delete_message_batch(QueueUrl=url, Entries=handles)
    equal((len(deleted["Successful"]), "Failed" in deleted), (9, False))
    fails(
        "AWS.SimpleQueueService.TooManyEntriesInBatchRequest", "You have sent 11.", sqs.send_message_batch,
        QueueUrl=url, Entries=[{"Id": str(n), "MessageBody": "m"} for n in range(11)],
    )
    fails("AWS.SimpleQueueService.EmptyBatchRequest", "at least one", sqs.send_message_batch, QueueUrl=url, Entries=[])

    part("refusals")
    fails("ReceiptHandleIsInvalid", "is not a valid", sqs.delete_message, QueueUrl=url, ReceiptHandle="x")
    fails("InvalidMessageContents", "Invalid characters", sqs.send_message, QueueUrl=url, MessageBody="a\u0001")
    fails("AccessDenied", "sqs:SendMessage", other.send_message, QueueUrl=url, MessageBody="m")
    sqs.add_permission(QueueUrl="old", Label="b", AWSAccountIds=[harness.B], Actions=["SendMessage", "GetQueueUrl"])
    other.send_message(QueueUrl=url, MessageBody="m")
    sqs.remove_permission(QueueUrl="old", Label="b")
    fails("AccessDenied", "sqs:SendMessage", other.send_message, QueueUrl=url, MessageBody="m")
    sqs.purge_queue(QueueUrl=url)
    fails("AWS.SimpleQueueService.PurgeQueueInProgress", "Only one PurgeQueue", sqs.purge_queue, QueueUrl=url)


def receive(url, **options):
    return sqs.receive_message(QueueUrl=url, WaitTimeSeconds=5, **options)["Messages"][0]


def exchange(method, target, fields, service="sqs"):
    """Sends a signed form, or a signed query string; returns the status and the root element of the answer."""
    text = urllib.parse.urlencode(fields, quote_via=urllib.parse.quote)
    address = harness.ENDPOINT + target
    request = AWSRequest(method, address if method == "POST" else f"{address}?{text}", data=text if method == "POST" else None)
    if method == "POST":
        request.headers["Content-Type"] = "application/x-www-form-urlencoded; charset=utf-8"
    SigV4Auth(boto3.Session(profile_name="a").get_credentials(), service, harness.REGION).add_auth(request)
    answer = URLLib3Session().send(request.prepare())
    return answer.status_code, xml.etree.ElementTree.fromstring(answer.content)


def raw_requests(url):
    part("a queue's URL as the address, and GET")
    path = urllib.parse.urlparse(url).path
    space = "{http://queue.amazonaws.com/doc/2012-11-05/}"
    status, _ = exchange("POST", path, {"Action": "SendMessage", "Version": VERSION, "MessageBody": "by path + so"})
    equal(status, 200)
    status, root = exchange("GET", path, {"Action": "ReceiveMessage", "Version": VERSION, "WaitTimeSeconds": "5"})
    equal((status, root.tag), (200, f"{space}ReceiveMessageResponse"))
    equal([body.text for body in root.iter(f"{space}Body")], ["by path + so"])
    check(root.find(f"{space}ResponseMetadata/{space}RequestId").text, "a request id")
    part("services that Busbar does not have")
    status, root = exchange("POST", "/", {"Action": "DescribeDBInstances", "Version": "2014-10-31"}, service="rds")
    equal((status, root.findtext("Error/Message")), (400, "Busbar does not have the service rds."))
    for service, call in [("rds", "describe_db_instances"), ("sns", "list_topics"), ("s3", "list_buckets"), ("apigateway", "get_rest_apis")]:
        client = harness.client(service, "a")
        text = f"Busbar does not have the service {service}."
        fails("UnknownOperationException" if service == "apigateway" else "InvalidAction", text, getattr(client, call))


def moves(url):
    if not hasattr(sqs, "start_message_move_task"):
        return
    part("move tasks")
    task = sqs.start_message_move_task(SourceArn=queue_arn(A, "old"), MaxNumberOfMessagesPerSecond=5)
    check(task["TaskHandle"], task)
    [listed] = sqs.list_message_move_tasks(SourceArn=queue_arn(A, "old"), MaxResults=1)["Results"]
    equal((listed["SourceArn"], listed["MaxNumberOfMessagesPerSecond"]), (queue_arn(A, "old"), 5))
    fails("InvalidParameterValue", "TaskHandle is invalid", sqs.cancel_message_move_task, TaskHandle="x")


place = life()
messages(place)
raw_requests(place)
moves(place)
sqs.delete_queue(QueueUrl=place)
fails(MISSING, "does not exist", sqs.delete_queue, QueueUrl=place)
