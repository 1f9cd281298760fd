"""Every request field in botocore's models is classified, no limit is stricter than theirs, and ignored fields are documented and logged."""

import collections
import fnmatch
import functools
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


def is_declared(fields, path):
    """Whether a handler reads the field, or takes the object that has it as a whole."""
    name, _, rest = path.partition(".")
    return name in fields and (not rest or not fields[name]["fields"] or is_declared(fields[name]["fields"], rest))


def stricter(fields, shape, path):
    """The declared limits that refuse a value which the model allows."""
    while shape.type_name == "list":
        shape = shape.member
    for name, member in shape.members.items() if shape.type_name == "structure" else ():
        if field := fields.get(name):
            model, values = member.metadata, field.get("values")
            differences = {
                "required": field["required"] and name not in shape.required_members,
                "min": "min" in model and field.get("min", model["min"]) > model["min"],
                "max": "max" in model and field.get("max", model["max"]) < model["max"],
                "values": values and set(model.get("enum", [])) - set(values),
            }
            yield from (f"{path}{name}:{limit}" for limit, differs in differences.items() if differs)
            yield from stricter(field["fields"], member, f"{path}{name}.")


part("the inventory")
inventory = collections.defaultdict(list)
for line in (HERE / "request_fields.txt").read_text().splitlines():
    if not line.startswith("#"):
        operation, *words = line.split()
        inventory[operation] += words
manual = (HERE.parents[2] / "docs/reference/compatibility.md").read_text().split("## Ignored fields")[1].split("\n## ")[0]
rows = [set(re.findall(r"\w+", row)) for row in manual.splitlines()]
session = botocore.session.get_session()
# The operations of all services of the node that AWS has too.
services = set(session.get_available_services())
models = functools.cache(session.get_service_model)
operations = [
    each
    for each in json.loads((HERE.parent / "limits/declared_shapes.json").read_text())
    if each["service"] in services and each["name"] in models(each["service"]).operation_names
]
faults, limits = {}, []
for declared in operations:
    name = declared["name"]
    operation = f"{declared['service']}:{name}"
    shape = models(declared["service"]).operation_model(name).input_shape
    words = inventory.pop(operation, [])
    leaves = [word for word in words if not any(other.startswith(word[1:] + ".") for other in words)]
    modelled = set(paths(shape, "", {word[1:] for word in leaves if word[0] in "~=!"}) if shape else [])
    known = {word.lstrip("~=!") for word in leaves} if words else {path for path in modelled if is_declared(declared["fields"], path)}
    if known != modelled:
        faults[operation] = sorted(known ^ modelled)
    limits += stricter(declared["fields"], shape, f"{operation}:") if shape else []
    for word in words:
        if word[0] in "~=":
            check(any({name, word[1:].split(".")[-1]} <= row for row in rows), "not documented", operation, word)
equal(faults, {}, "fields that only the model or only request_fields.txt has")
equal(list(inventory), [], "operations that are not in declared_shapes.json")

part("limits")
excused = [word for line in (HERE / "request_limits.txt").read_text().splitlines() if not line.startswith("#") for word in line.split()]
equal([limit for limit in limits if not any(fnmatch.fnmatchcase(limit, each) for each in excused)], [], "stricter than the model")
equal([each for each in excused if not fnmatch.filter(limits, each)], [], "needless in request_limits.txt")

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
