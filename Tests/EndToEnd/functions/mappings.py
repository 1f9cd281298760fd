"""The recipe of event-source-mappings.md, the API, Powertools and the views. Argument: a Python with Powertools."""

import by_hand  # noqa: F401

# isort: split
import json
import re
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import console_scene
import harness
from harness import A, B, check, entry, equal, fails, part, plain, put, queue_arn, until
from mapping_scene import CONSUME, Consumer, allow, lines
from source_scene import start_node

HANDLER = """
import os, sys
sys.path.append(os.environ["LIBRARIES"])
from aws_lambda_powertools.utilities.batch import BatchProcessor, EventType, process_partial_response
processor = BatchProcessor(EventType.SQS)

def one(record):
    number, attempt = record.json_body["detail"]["number"], record.attributes.approximate_receive_count
    with open(os.environ["SEEN"], "a") as seen:
        seen.write(f"{number}/{attempt}\\n")
    assert number % 3 or attempt != "1"

def handler(event, context):
    return process_partial_response(event, one, processor, context)
"""

work = Path(harness.WORK)
node, scene = start_node()
tenant = Consumer(scene.url, A)
functions = tenant.functions

part("the guide")
guide = (Path(__file__).resolve().parents[3] / "docs/guides/pipes.md").read_text().partition("\n## Create a pipe\n")[0]
code, commands, _ = re.findall(r"```\w+\n(.*?)```", guide, re.DOTALL)
(work / "app.py").write_text(code)
commands = commands.replace("export AWS_PROFILE=a", f'aws() {{ {sys.executable} -m awscli --endpoint-url {scene.url} "$@"; }}')
subprocess.run(["bash", "-ec", commands], env=tenant.environment, cwd=work, check=True, stdout=subprocess.DEVNULL)
worker = tenant.worker("consume")
until("the handler prints", lambda: "got hello" in (work / "consume.log").read_text())
until("the message is deleted", lambda: tenant.is_empty("jobs"))
worker.terminate()

part("refusals")
libraries = subprocess.check_output([sys.argv[1], "-c", "import site; print(site.getsitepackages()[0])"], text=True).strip()
tenant.deploy("batch", HANDLER, timeout=10, LIBRARIES=libraries, SEEN=str(work / "seen"))
tenant.deploy("weak", code, CONSUME[::2])
queue = scene.inbox("orders", {"account": [A]})
tenant.sqs.set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "11"})
tenant.sqs.create_queue(QueueName="short", Attributes={"VisibilityTimeout": "1"})
route = {"FunctionName": "batch", "EventSourceArn": queue_arn(A, "orders")}
for text, fields in [
    ("permissions to call DeleteMessage", {"FunctionName": "weak"}),
    ("Function does not exist", {"FunctionName": "batch:missing"}),
    ("account and region", {"FunctionName": f"{B}:function:batch"}),
    ("queue does not exist", {"EventSourceArn": queue_arn(A, "missing")}),
    ("less than Function timeout", {"EventSourceArn": queue_arn(A, "short")}),
    ("an SQS queue", {"EventSourceArn": harness.bus_arn(A, "default")}),
    ("FIFO", {"EventSourceArn": queue_arn(A, "q.fifo"), "MaximumBatchingWindowInSeconds": 1}),
    ("above 10", {"BatchSize": 11}),
    ("Filter 1", {"FilterCriteria": {"Filters": [{"Pattern": "{"}]}}),
    ("MaximumRetryAttempts", {"MaximumRetryAttempts": 0}),
]:
    fails("InvalidParameterValueException", text, functions.create_event_source_mapping, **route | fields)

part("settings and tags are returned as given")
settings = {
    "BatchSize": 12, "MaximumBatchingWindowInSeconds": 1, "FunctionResponseTypes": ["ReportBatchItemFailures"],
    "FilterCriteria": {"Filters": [{"Pattern": '{"body": {"source": ["shop"]}}'}]}, "ScalingConfig": {"MaximumConcurrency": 2},
    "MetricsConfig": {"Metrics": ["EventCount"]},
}
made = functions.create_event_source_mapping(**route, **settings, Tags={"a": "1", "b": "2"})
uuid, arn = made["UUID"], made["EventSourceMappingArn"]
equal({name: made[name] for name in settings}, settings)
equal(plain(functions.get_event_source_mapping(UUID=uuid)), plain(made))
fails("ResourceConflictException", uuid, functions.create_event_source_mapping, **route)
functions.tag_resource(Resource=arn, Tags={"c": "3"})
functions.untag_resource(Resource=arn, TagKeys=["a"])
equal(functions.list_tags(Resource=arn)["Tags"], {"b": "2", "c": "3"})
for name, value in route.items():
    equal([one["UUID"] for one in functions.list_event_source_mappings(**{name: value})["EventSourceMappings"]], [uuid])
pages = functions.get_paginator("list_event_source_mappings").paginate(PaginationConfig={"PageSize": 1})
equal([len(page["EventSourceMappings"]) for page in pages], [1, 1])

part("messages wait for a worker")
[unwanted] = put(tenant.events, entry(99, source="other"))
ids = [put(tenant.events, entry(number))[0] for number in range(12)]
until("the problem shows", lambda: "NO_WORKER" in functions.get_event_source_mapping(UUID=uuid).get("LastProcessingResult", ""))
until("explain names it", lambda: "blocked (NO_WORKER)" in node.run("explain", ids[0]))
check("sqs:orders" in node.run("top", "--once"))
equal(node.metrics()['busbar_pollers{kind="mapping",state="blocked"}'], 1)

part("Powertools gets again exactly what it failed")
worker = tenant.worker("batch", reads=[libraries])
until("the queue is empty", lambda: tenant.is_empty(queue), 60)
equal(sorted(lines(work / "seen")), sorted([f"{n}/1" for n in range(12)] + [f"{n}/2" for n in range(0, 12, 3)]))
worker.terminate()

part("the views")
for arguments, text in [
    (["explain", unwanted], f'the filter of mapping {uuid} removed the message: body.source must be "shop"'),
    (["explain", ids[0]], "failed to process the message: BATCH_ITEM_FAILURES"),
    (["explain", ids[0]], f"mapping {uuid} processed the message"),
    (["map"], "17 received, 1 filtered, 12 succeeded, 4 failed"),
]:
    output = node.run(*arguments)
    check(text in " ".join(output.split()), output)
equal(json.loads(node.run("explain", unwanted, "--json"))["cause"]["kind"], "filtered")
equal(node.metrics()['busbar_poller_messages_total{kind="mapping",outcome="filtered"}'], 1)
now, hour = datetime.now(UTC), timedelta(hours=1)
points = node.client("cloudwatch", A).get_metric_statistics(
    Namespace="AWS/Lambda", MetricName="FailedInvokeEventCount", Dimensions=[{"Name": "EventSourceMappingUUID", "Value": uuid}],
    StartTime=now - hour, EndTime=now + hour, Period=60, Statistics=["Sum"],
)
equal(sum(point["Sum"] for point in points["Datapoints"]), 4)

part("a tenant sees the mappings that it may list")
root = console_scene.Tenant(node, A)
first = root("ListPollers", limit=1)
both = first["pollers"] + root("ListPollers", after=first["next"])["pollers"]
equal(sorted(one["succeeded"] for one in both), [1, 12])
equal(root("GetMap")["pollers"][0]["lastFiltered"]["reason"], 'body.source must be "shop"')
tenant.iam.create_user(UserName="viewer")
tenant.iam.put_user_policy(UserName="viewer", PolicyName="p", PolicyDocument=allow(Action="busbar:*", Resource="*"))
key = tenant.iam.create_access_key(UserName="viewer")["AccessKey"]
viewer = console_scene.Tenant(node, A, (key["AccessKeyId"], key["SecretAccessKey"]))
equal(viewer("ListPollers")["pollers"] + viewer("GetMap")["pollers"], [])

part("a mapping without its queue can be disabled and deleted")
tenant.sqs.delete_queue(QueueUrl=queue)
changed = functions.update_event_source_mapping(UUID=uuid, Enabled=False, FilterCriteria={}, ScalingConfig={})
equal([changed.get(name) for name in ("State", "BatchSize", "FilterCriteria", "ScalingConfig")], ["Disabled", 12, None, None])
equal(functions.delete_event_source_mapping(UUID=uuid)["State"], "Deleting")
fails("ResourceNotFoundException", uuid, functions.get_event_source_mapping, UUID=uuid)
