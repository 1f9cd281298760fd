"""Every request field in botocore's models is classified, and ignored fields are documented and logged."""

import collections
import json
import pathlib
import re

import botocore.session
import cluster
from harness import A, check, equal, part, queue_arn, until

HERE = pathlib.Path(__file__).resolve().parent


def paths(shape, path, closed):
    """The paths of all fields in a shape. It does not descend into those in `closed`."""
    if path in closed:
        return [path]
    if shape.type_name == "list":
        return paths(shape.member, path, closed)
    if shape.type_name == "structure":
        children = shape.members
    elif shape.type_name == "map" and shape.value.type_name == "structure":
        children = {"*": shape.value}
    elif shape.type_name == "map" and shape.key.enum:
        children = dict.fromkeys(shape.key.enum, shape.value)
    else:
        return [path]
    return [found for name, child in children.items() for found in paths(child, f"{path}.{name}".lstrip("."), closed)]


part("the inventory")
inventory = collections.defaultdict(list)
for line in (HERE / "request_fields.txt").read_text().splitlines():
    if not line.startswith("#"):
        operation, *words = line.split()
        inventory[operation] += words
manual = (HERE.parents[2] / "docs/reference/compatibility.md").read_text().split("## Ignored fields")[1].split("\n## ")[0]
rows = [set(re.findall(r"\w+", row)) for row in manual.splitlines()]
session = botocore.session.get_session()
for operation, words in inventory.items():
    service, name = operation.split(":")
    shape = session.get_service_model(service).operation_model(name).input_shape
    leaves = [word for word in words if not any(other.startswith(word[1:] + ".") for other in words)]
    modelled = paths(shape, "", {word[1:] for word in leaves if word[0] in "~=!"}) if shape else []
    equal({word.lstrip("~=!") for word in leaves} ^ set(modelled), set(), operation)
    for word in words:
        if word[0] in "~=":
            check(any({name, word[1:].split(".")[-1]} <= row for row in rows), "not documented", operation, word)

part("warnings")
node = cluster.Node("west", "west-1", [A]).start()
events, sqs = node.client("events", A), node.client("sqs", A)
events.create_event_bus(Name="b", DeadLetterConfig={"Arn": queue_arn(A, "q")})
url = sqs.create_queue(QueueName="q", Attributes={"KmsDataKeyReusePeriodSeconds": "60", "SqsManagedSseEnabled": "False"})["QueueUrl"]
attribute = {"DataType": "String", "StringValue": "v", "StringListValues": ["w"], "BinaryListValues": []}
sqs.send_message_batch(QueueUrl=url, Entries=[{"Id": "1", "MessageBody": "x", "MessageAttributes": {"a": attribute}}])
events.put_rule(Name="r", EventPattern=json.dumps({"source": ["s"]}), State="ENABLED")
target = {"Arn": queue_arn(A, "q"), "SqsParameters": {"MessageGroupId": "g"}}
events.put_targets(Rule="r", Targets=[{"Id": "t", "KinesisParameters": {"PartitionKeyPath": "$.id"}, **target}])
node.client("scheduler", A).create_schedule(
    Name="s",
    ScheduleExpression="rate(1 day)",
    FlexibleTimeWindow={"Mode": "OFF"},
    Target={"RoleArn": f"arn:aws:iam::{A}:role/r", "SageMakerPipelineParameters": {}, **target},
)
node.client("lambda", A).list_functions(MasterRegion="ALL")
node.client("cloudwatch", A).list_metrics(IncludeLinkedAccounts=True)


def warned():
    return [line["field"] for line in node.log() if line["message"] == "a request sets a field that has no effect"]


until("the last warning", lambda: "IncludeLinkedAccounts" in warned())
expected = [
    "DeadLetterConfig.Arn",
    "Attributes.KmsDataKeyReusePeriodSeconds",
    "Entries.MessageAttributes.*.StringListValues",
    "Targets.KinesisParameters",
    "Target.SageMakerPipelineParameters",
    "MasterRegion",
    "IncludeLinkedAccounts",
]
equal(warned(), expected)
