"""Functions from zips: the guide, runtimes, credentials, updates and failures."""

import deployed_scene as scene  # First, because it prepares what the others read.

# isort: split
import concurrent.futures
import os
import re
import shutil
import socket

import cluster
import session_tools as tools
from deployed_scene import create, invoke, start_worker, zipped
from harness import A, check, equal, fails, part, until
from session_tools import WORK

cluster._certificates("make-cluster-certs", "west/west-1=*")
node = cluster.Node("west", "west-1", [A]).start()
functions, iam = node.client("lambda", A), node.client("iam", A)
variables = scene.environment(functions.meta.endpoint_url)
EVALUATE = "import os, time\ndef handler(event, context):\n    return eval(event)\n"
IDENTITY = "__import__('boto3').client('sts').get_caller_identity()['Arn']"
TRUST = {"Principal": {"Service": "lambda.amazonaws.com"}}


def deploy(files, **settings):
    functions.update_function_code(FunctionName="f", ZipFile=zipped(files))
    functions.update_function_configuration(FunctionName="f", **settings)


def run(event=None):
    return invoke(functions, "f", event)


part("a role that does not exist gives no credentials")
create(functions, "f", zipped({"app.py": EVALUATE}))
gate = socket.create_server(("127.0.0.1", 0))
worker = start_worker(functions, "f", *([] if cluster.sandbox_options() else ["--allow-port", str(gate.getsockname()[1])]))
equal(run(IDENTITY)["errorType"], "NoCredentialsError")

part("the guide")
(WORK / "app.py").write_text(tools.recipe("functions.md", "python"))
setup, start, use = re.findall(r"```sh\n(.*?)```", (tools.ROOT / "docs/guides/functions.md").read_text(), re.DOTALL)
tools.run(["sh", "-ec", setup], variables)
equal(start.split()[1:], scene.command("greet")[1:7])
greeter = start_worker(functions, "greet")
tools.run(["sh", "-ec", use], variables)
equal([(WORK / name).read_text() for name in ("live.json", "latest.json")], ['"Hello, Ada"', '"Hi, Ada"'])
greeter.kill()

part("the code acts as its role, also after that was created anew")
for _ in range(2):
    tools.make_role(iam, "code", TRUST)
    equal(run(IDENTITY), f"arn:aws:sts::{A}:assumed-role/code/f")
    tools.delete_role(iam, "code")
tools.make_role(iam, "code", A)
check("cannot be assumed by Lambda" in run("1")["errorMessage"])
iam.update_assume_role_policy(RoleName="code", PolicyDocument=tools.policy({"Action": "sts:AssumeRole", **TRUST}))
seen = run("dict(os.environ)")
check(scene.SECRET not in seen.values() and "AWS_PROFILE" not in seen and "AWS_SESSION_TOKEN" in seen)
run("os.environ.update(MARK='the same process')")
equal(run("os.environ['MARK']"), "the same process")

part("an update does not interrupt an event")
with concurrent.futures.ThreadPoolExecutor() as pool, gate:
    running = pool.submit(run, f"__import__('socket').create_connection({gate.getsockname()}).makefile().read()")
    with gate.accept()[0] as held:
        deploy({"app.py": "def handler(event, context): return 'new'"})
        held.sendall(b"old")
    equal([running.result(), run()], ["old", "new"])

part("failures end only their event")
for code, kind in (("import absent", "ImportModuleError"), ("(", "UserCodeSyntaxError"), ("", "HandlerNotFound"), ("exit(3)", "ExitError")):
    deploy({"app.py": code})
    equal(run()["errorType"], f"Runtime.{kind}")
deploy({"app.py": EVALUATE}, Timeout=1)
equal(run("time.sleep(60)")["errorType"], "Sandbox.Timedout")
deploy({"app.py": EVALUATE}, Timeout=60)
equal([run(event)["errorType"] for event in ("os._exit(1)", "object()")], ["Runtime.ExitError", "Runtime.MarshalError"])
for code, reason in ((b"text", "not a zip"), (zipped({"../app.py": ""}), "leaves the folder")):
    fails("InvalidParameterValueException", reason, functions.update_function_code, FunctionName="f", ZipFile=code)
equal(run("1 + 1"), 2)

part("provided")
deploy({"app.py": ""}, Runtime="provided.al2023", Handler="cat")
equal(run()["errorType"], "Runtime.InvalidEntrypoint")
deploy({"bootstrap": "#!/bin/sh\n" + (tools.ROOT / "deploy/examples/bootstrap.sh").read_text()})
equal(run([1]), [1])

part("Node.js")
for name, code, expected in (
    ("src/app.mjs", "export const handler = async (event, context) => context.functionName + event", "f1"),
    ("src/app.js", "module.exports = {handler(event, context, done) { setTimeout(() => done(null, event), 1) }}", 1),
    ("src/app.cjs", "exports.handler = () => {}", None),
):
    deploy({name: code}, Runtime="nodejs20.x", Handler="src/app.handler")
    if shutil.which("node"):
        equal([run(1), run(1)], [expected] * 2)
    else:
        check("needs node on the PATH" in run(1)["errorMessage"])

part("code and variables survive a crash, and no folder stays behind")
worker.terminate()
equal(worker.wait(30), 0)
audit = WORK / "west-1/data/audit/audit.jsonl"
until("the session is audited", lambda: seen["AWS_ACCESS_KEY_ID"] in audit.read_text())
for secret in ("Hello", seen["AWS_SECRET_ACCESS_KEY"], seen["AWS_SESSION_TOKEN"]):
    check(secret not in audit.read_text(), "the audit log has a secret")
node.kill()
functions = node.start().client("lambda", A)
greeter = start_worker(functions, "greet")
equal(invoke(functions, "greet:live", {"name": "Bo"}), "Hello, Bo")
greeter.terminate()
until("the folders are gone", lambda: not list(WORK.glob("busbar-function-*")))

if os.geteuid() == 0:
    part("another user")
    deploy({"bootstrap": "#!/bin/sh\n" + (tools.ROOT / "deploy/examples/bootstrap.sh").read_text()}, Runtime="provided", Handler="id")
    worker = start_worker(functions, "f", "--user", "nobody", TMPDIR="/tmp")
    identity = functions.invoke(FunctionName="f")["Payload"].read()
    worker.terminate()
    worker.wait(30)
    check(b"(nobody)" in identity and b"root" not in identity, identity)
