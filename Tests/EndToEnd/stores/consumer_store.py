"""Opens a store with a pipe, a mapping and a deployed function that an earlier version wrote, and runs a message through them."""

import store_script

# isort: split
import io
import subprocess
import time
import zipfile

import clock
import cluster
import kept_store
import session_tools as tools
from harness import A, equal, plain, queue_arn, until

NAME = "consumers-2"
CODE = "import os\ndef handler(event, context):\n    print(os.environ['WORD'], event['Records'][0]['body'], flush=True)\n"
FILTER = {"Filters": [{"Pattern": '{"body": {"n": [7]}}'}]}


def contents(node):
    functions = node.client("lambda", A)
    mapping = functions.list_event_source_mappings()["EventSourceMappings"][0]
    version = functions.get_function_configuration(FunctionName="ship:live")
    pipe = node.client("pipes", A).describe_pipe(Name="p")
    return {
        "pipe": plain({**pipe, **{name: pipe[name].timestamp() for name in ("CreationTime", "LastModifiedTime")}}),
        "mapping": {name: mapping[name] for name in ("UUID", "State", "BatchSize", "FilterCriteria", "FunctionArn")},
        "version": {name: version[name] for name in ("Version", "CodeSha256", "Role", "Handler", "Environment")},
    }


def make():
    node = store_script.make_node().start()
    sqs, functions, code = node.client("sqs", A), node.client("lambda", A), io.BytesIO()
    role = tools.make_role(node.client("iam", A), "r", {"Principal": {"Service": ["pipes.amazonaws.com", "lambda.amazonaws.com"]}})
    source, _ = (sqs.create_queue(QueueName=name)["QueueUrl"] for name in ("in", "out"))
    with zipfile.ZipFile(code, "w") as archive:
        archive.writestr("ship.py", CODE)
    functions.create_function(
        FunctionName="ship", Role=role, Runtime="python3.11", Handler="ship.handler", Code={"ZipFile": code.getvalue()},
        Environment={"Variables": {"WORD": "shipped"}}, Publish=True,
    )
    functions.create_alias(FunctionName="ship", Name="live", FunctionVersion="1")
    functions.create_event_source_mapping(FunctionName="ship:live", EventSourceArn=queue_arn(A, "out"), BatchSize=3, FilterCriteria=FILTER)
    node.client("pipes", A).create_pipe(
        Name="p", RoleArn=role, Source=queue_arn(A, "in"), Target=queue_arn(A, "out"), DesiredState="STOPPED", Tags={"größe": "1"},
        SourceParameters={"FilterCriteria": FILTER}, TargetParameters={"InputTemplate": '{"n":<$.body.n>}'},
    )
    sqs.send_message(QueueUrl=source, MessageBody='{"n": 7, "more": 1}')
    noted = {"time": int(time.time()), "contents": contents(node)}
    node.stop()
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 86_400)
    node = store_script.open_node(NAME)
    equal(contents(node), noted["contents"])
    node.client("pipes", A).start_pipe(Name="p")
    url, output = f"http://127.0.0.1:{node.ports['api']}", tools.WORK / "worker.log"
    variables = tools.environment(url, AWS_ACCESS_KEY_ID=f"AKIATEST{A}", AWS_SECRET_ACCESS_KEY=f"a-secret-of-forty-characters-{A}")
    with output.open("w") as log:
        worker = subprocess.Popen([cluster.BUSBAR, "function", "run", "--name", "ship", *cluster.sandbox_options()], env=variables, stdout=log, stderr=log)
    try:
        until("the function has the message", lambda: 'shipped {"n":7}' in output.read_text(), 60)
    finally:
        worker.terminate()
        worker.wait(60)
        print(output.read_text())
    node.stop()


store_script.run(make, compare)
