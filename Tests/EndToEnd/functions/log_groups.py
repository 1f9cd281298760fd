"""The output of functions, a flood and a crash. Arguments that run version 2 of the aws command add `logs tail` and the guide's recipes."""

import deployed_scene as scene  # First, because it prepares what the others read.

# isort: split
import atexit
import json
import pathlib
import subprocess
import sys
import time

import cluster
import harness
import session_tools as tools
from harness import A, check, equal, fails, part, until

CODE = """
import sys
def handler(event, context):
    print("out", event["word"], context.log_group_name)
    with open("/dev/stderr", "w") as errors:
        errors.write("err " + event["word"] + "\\n")
    sys.stdout.write(("flood " + "x" * 200 + "\\n") * event.get("lines", 0))
    return event["word"]
"""
FLOOD = 50_000

cluster._certificates("make-cluster-certs", "west/west-1=*")
node = cluster.Node("west", "west-1", [A]).start()
logs, events, functions = (node.client(name, A) for name in ("logs", "events", "lambda"))
variables = scene.environment(logs.meta.endpoint_url)


def messages(group, **fields):
    pages = logs.get_paginator("filter_log_events").paginate(logGroupName=group, **fields)
    return [event["message"] for page in pages for event in page["events"]]


if sys.argv[1:]:
    part("the recipes")
    page = (tools.ROOT / "docs/guides/explain.md").read_text()
    terminal = f'eval "$({cluster.BUSBAR} env --endpoint "$AWS_ENDPOINT_URL")"\n'
    recipes = "".join(block.split("```")[0] for block in page.split("```sh\n")[1:])
    subprocess.run(["bash", "-ec", terminal + recipes], env=variables, check=True, stdout=subprocess.DEVNULL)
    equal([json.loads(text)["detail"] for text in messages("/aws/events/orders")], [{"id": 7}])
    harness.put(events, harness.entry(8))
    until("the bus logs the delivery", lambda: messages("/aws/events/orders", filterPattern="INVOCATION_SUCCESS"))

part("the output of a function")
scene.create(functions, "f", scene.zipped({"app.py": CODE}))
printed = tools.WORK / "worker.out"
with printed.open("w") as output:
    worker = subprocess.Popen(scene.command("f"), env=variables, stdout=output)
atexit.register(worker.kill)
until("the worker polls", lambda: "StateReason" not in functions.get_function_configuration(FunctionName="f"), 60)
scene.invoke(functions, "f", {"word": "first"})
until("the invocation is logged", lambda: logs.describe_log_groups(logGroupNamePattern="lambda")["logGroups"])
until("it is complete", lambda: messages("/aws/lambda/f", filterPattern="REPORT"))
lines = [text.split(" RequestId")[0] for text in messages("/aws/lambda/f")]
equal(lines, ["START", "out first /aws/lambda/f", "err first", "END", "REPORT"])
fails("InvalidParameterException", "regular expressions are not supported", messages, group="/aws/lambda/f", filterPattern="{ $.id = %7% }")

if sys.argv[1:]:
    part("aws logs tail --follow")
    tailed = tools.WORK / "tail.out"
    with tailed.open("w") as output:
        command = [*sys.argv[1:], "--endpoint-url", logs.meta.endpoint_url, "logs", "tail", "/aws/lambda/f", "--follow"]
        tail = subprocess.Popen(command, env=variables | {"PYTHONUNBUFFERED": "1"}, stdout=output)
    atexit.register(tail.kill)
    until("the earlier lines", lambda: "END" in tailed.read_text(), 60)
    scene.invoke(functions, "f", {"word": "second"})
    until("the later lines", lambda: "out second" in tailed.read_text(), 60)
    equal(tailed.read_text().count("out first"), 1)
    tail.kill()

part("a flood")
queue = harness.make_queue(node.client("sqs", A), A, "q")
cluster.route(events, A, "default", "r", harness.queue_arn(A, "q"))
equal(scene.invoke(functions, "f", {"word": "flood", "lines": FLOOD}), "flood")
harness.put(events, harness.entry(9))
check(harness.receive(node.client("sqs", A), queue))
equal(scene.invoke(functions, "f", {"word": "after"}), "after")
worker.terminate()
equal(worker.wait(60), 0)
equal(printed.read_text().count("flood x"), FLOOD, "the worker's output has every line")
expected = FLOOD + 5 * (4 if sys.argv[1:] else 3)


def counts():
    """The lines that were kept, and those that were dropped."""
    found = messages("/aws/lambda/f")
    notices = [json.loads(text)["record"]["droppedRecords"] for text in found if "platform.logsDropped" in text]
    return len(found) - len(notices), sum(notices)


until("each line is kept or counted", lambda: sum(counts()) == expected)
check(1_000 < counts()[0] < FLOOD / 2, counts())

part("acknowledged events survive a crash, and are encrypted")
stream = {"logGroupName": "/aws/lambda/f", "logStreamName": "own"}
logs.create_log_stream(**stream)
logs.put_log_events(**stream, logEvents=[{"timestamp": int(time.time() * 1_000), "message": "Qz7wXk9Jv3Lm5Tb1"}])
node.kill()
node.start()
equal([event["message"] for event in node.client("logs", A).get_log_events(**stream)["events"]], ["Qz7wXk9Jv3Lm5Tb1"])

part("JSON patterns, pages and a key")
logs, kms = node.client("logs", A), node.client("kms", A)
key = kms.create_key()["KeyMetadata"]["Arn"]
stream = {"logGroupName": "keyed", "logStreamName": "s"}
logs.create_log_group(logGroupName="keyed", kmsKeyId=key)
logs.create_log_stream(**stream)
texts = [json.dumps({"detail": {"id": number}}) for number in range(9)]
logs.put_log_events(**stream, logEvents=[{"timestamp": int(time.time() * 1_000), "message": text} for text in texts])
equal(messages("keyed", filterPattern="{ $.detail.id = 7 || $.detail.id < 3 }", PaginationConfig={"PageSize": 2}), [*texts[:3], texts[7]])
equal([group["logGroupName"] for group in logs.list_log_groups(logGroupNamePattern="^key")["logGroups"]], ["keyed"])
kms.disable_key(KeyId=key)
fails("AccessDeniedException", "is disabled", messages, group="keyed")
node.stop()
equal([file for file in pathlib.Path(node.directory).rglob("*") if file.is_file() and b"Qz7wXk9Jv3Lm5Tb1" in file.read_bytes()], [])
