"""Ordinary Lambda code: Node.js loads and fails as on AWS, Python agrees with awslambdaric, and results arrive unaltered.

Arguments: a Python that has awslambdaric; optionally the program of the last release, to pair its node and worker with ours.
"""

import deployed_scene as scene  # First, because it prepares what the others read.

# isort: split
import atexit
import base64
import io
import json
import re
import shutil
import subprocess
import sys
import zipfile

import cluster
from deployed_scene import create, invoke, start_worker, zipped
from harness import A, check, equal, part, until
from session_tools import WORK

APP = """
import collections, logging
from decimal import Decimal
logging.getLogger().setLevel("INFO")
Point = collections.namedtuple("Point", "x y")

def record():
    found = logging.makeLogRecord({"msg": "text", "levelname": "INFO", "created": 0, "msecs": 5})
    [sink] = logging.getLogger().handlers
    sink.filter(found)
    return logging.Formatter("%(aws_request_id)s").format(found) + " " + sink.format(found).strip()

def handler(event, context):
    return eval(event)
"""
LARGE = "[{'a': 'b'}] * 290_000"
CONTEXT = {"custom": {"name": "Zoë 😀"}, "client": {"app_title": "t"}}
cluster._certificates("make-cluster-certs", "west/west-1=*", "east/east-1=*")
functions = cluster.Node("west", "west-1", [A]).start().client("lambda", A)


def outcome(name, event, client=functions):
    """The body of the response, with ID for the ID of its request."""
    context = base64.b64encode(json.dumps(CONTEXT, ensure_ascii=False, indent=1).encode()).decode()
    response = client.invoke(FunctionName=name, Payload=json.dumps(event), ClientContext=context)
    return response["Payload"].read().replace(response["ResponseMetadata"]["RequestId"].encode(), b"ID")


part("a zip may have links that lead outside")
code = io.BytesIO(zipped({"app.py": APP}))
with zipfile.ZipFile(code, "a") as archive:
    link = zipfile.ZipInfo(".venv/bin/python")
    link.external_attr = 0o120777 << 16
    archive.writestr(link, "/usr/bin/python3")
create(functions, "f", code.getvalue())
start_worker(functions, "f")
equal(invoke(functions, "f", "__import__('os').listdir('.venv/bin')"), [])

part("Python agrees with awslambdaric")
(WORK / "app.py").write_text(APP)
command = scene.command("aws", "--", sys.argv[1], "-m", "awslambdaric", "app.handler")
atexit.register(subprocess.Popen(command, cwd=WORK, env=scene.environment(functions.meta.endpoint_url), stdout=subprocess.DEVNULL).kill)
until("the worker polls", lambda: [f["State"] for f in functions.list_functions()["Functions"]] == ["Active"] * 2, 60)
for event, expected in {
    "Decimal('1.234567890123456789')": b"1.234567890123456789",
    "{'a': [Decimal('5.0'), Decimal('1E+40'), Decimal('NaN')], 1: None}": b'{"a": [5.0, 1E+40, NaN], "1": null}',
    "[Point(1, b'\\xc3\\xa9'), (True,)]": b'[{"x": 1, "y": "\\u00e9"}, [true]]',
    "bytes(range(256))": bytes(range(256)),
    "b''": b"",
    "record()": b'"ID [INFO]\\t1970-01-01T00:00:00.005Z\\tID\\ttext"',
    "[context.client_context.custom, context.client_context.client.installation_id]": json.dumps([CONTEXT["custom"], None]).encode(),
}.items():
    equal([outcome(name, event) for name in ("f", "aws")], [expected] * 2, event)
for event in ("1 / 0", "{1}"):
    ours, theirs = (json.loads(outcome(name, event)) | {"stackTrace": None} for name in ("f", "aws"))
    equal(ours, theirs, event)

part("a large result does not grow on its way")
result = outcome("f", LARGE)
check(len(result) > 3_400_000 and json.loads(result) == [{"a": "b"}] * 290_000, result[:200])
equal(invoke(functions, "f", "'x' * (5 << 20)")["errorType"], "Function.ResponseSizeTooLarge")


def deploy(handler, files):
    functions.update_function_code(FunctionName="f", ZipFile=zipped(files))
    functions.update_function_configuration(FunctionName="f", Runtime="nodejs20.x", Handler=handler)


part("Node.js finds the handler")
ECHO = "exports.handler = async (event, context) => context.clientContext.custom"
for handler, files in (
    ("src/app.handler", {"src/app.js": "module.exports = require('lib/work')", "lib/work.js": ECHO}),
    ("wrapper.handler", {"node_modules/wrapper/index.js": ECHO}),
    ("@org/wrapper.handler", {"node_modules/@org/wrapper/index.js": ECHO}),
    ("app.handler", {"app/package.json": '{"main": "dist/main.js"}', "app/dist/main.js": ECHO}),
    ("app.handler", {"app.js": "module.exports = new Promise((done) => setTimeout(done, 1, require('./b')))", "b.js": ECHO}),
    ("app.handler", {"app.js": f"process.on('unhandledRejection', () => {{}}); Promise.reject(1); {ECHO}"}),
):
    deploy(handler, files)
    found = json.loads(outcome("f", 1))
    check(found == CONTEXT["custom"] if shutil.which("node") else "needs node" in found["errorMessage"], files, found)

part("Node.js reports what nobody catches")
REJECTION = "Runtime.UnhandledPromiseRejection"
for code, expected in (
    ("exports.handler = async () => { Promise.reject(new Error('lost')) }", f"{REJECTION} Error: lost"),
    ("Promise.reject('early'); exports.handler = async () => 1", f"{REJECTION} early"),
    ("exports.handler = () => { setTimeout(() => { throw new RangeError('late') }) }", "RangeError late"),
    ("module.exports = Promise.reject(new TypeError('no start'))", "TypeError no start"),
    ("require('absent')", "Runtime.ImportModuleError .*absent"),
):
    deploy("app.handler", {"app.js": code})
    found = "{errorType} {errorMessage}".format(**invoke(functions, "f"))
    check(re.match(expected if shutil.which("node") else ".*needs node", found), code, found)

for former in sys.argv[2:]:
    part("a worker of the last release, and a node of it")
    create(functions, "old", zipped({"app.py": APP}))
    worker = subprocess.Popen([former, *scene.command("old")[1:]], env=scene.environment(functions.meta.endpoint_url))
    atexit.register(worker.terminate)
    until("the worker polls", lambda: "StateReason" not in functions.get_function_configuration(FunctionName="old"), 60)
    node = cluster.Node("east", "east-1", [A])
    node.program = former
    earlier = node.start().client("lambda", A)
    create(earlier, "old", zipped({"app.py": APP}))
    start_worker(earlier, "old")
    for client in (functions, earlier):
        equal(outcome("old", "{'é': [1]}", client), b'{"\\u00e9": [1]}')
        equal(json.loads(outcome("old", "1 / 0", client))["errorType"], "ZeroDivisionError")
