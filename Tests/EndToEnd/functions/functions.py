"""Functions as targets: programs that speak Lambda's Runtime API, with failures, a crash and a worker that is killed.

Arguments: the busbar program; optionally a Python that has awslambdaric, for handlers with AWS's own runtime.
"""

import concurrent.futures
import json
import os
import pathlib
import signal
import subprocess
import sys
import urllib.request

import boto3
import harness
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from harness import A, REGION, check, entry, equal, fails, part, put, rule_arn, until

busbar, runtime = sys.argv[1], sys.argv[2] if len(sys.argv) > 2 else None
examples = pathlib.Path(__file__).parents[3] / "deploy" / "examples"
events, functions = harness.client("events", "a"), harness.client("lambda", "a")
work = pathlib.Path(harness.WORK)
workers = []

# What the handler does is decided by the event; the files tell what it did.
(work / "app.py").write_text('''
import os, pathlib, threading

def tries(name):
    with open(name, "a") as file:
        file.write(f"{os.getpid()}\\n")
    return len(pathlib.Path(name).read_text().splitlines())

def handler(event, context):
    detail = event.get("detail", event)
    name, count = detail["file"], tries(detail["file"])
    if count == 1 and detail.get("first") == "raise":
        raise KeyError("first")
    if count == 1 and detail.get("first") == "end":
        os._exit(3)
    if count == 1 and detail.get("first") == "hang":
        threading.Event().wait(600)
    if detail.get("always"):
        raise ValueError(detail["always"])
    return {"file": name, "count": count}
''')


def arn(name):
    return f"arn:aws:lambda:{REGION}:{A}:function:{name}"


def run(name, *command, stderr=None, **options):
    """Starts a worker of a function."""
    flags = [word for key, value in options.items() for word in (f"--{key}", str(value))]
    arguments = [busbar, "function", "run", "--name", name, "--profile", "a", *flags, "--", *map(str, command)]
    # Programs find the Runtime API also where a proxy leads to everything else. Nothing listens at this one.
    environment = dict(os.environ, http_proxy="http://127.0.0.1:1", no_proxy="node.example")
    worker = subprocess.Popen(arguments, cwd=work, env=environment, stderr=stderr)
    workers.append(worker)
    return worker


def send(name, **detail):
    """Puts an event for a function, whose rule it makes first."""
    events.put_rule(Name=name, EventPattern=json.dumps({"source": [name]}))
    answer = events.put_targets(Rule=name, Targets=[{"Id": "f", "Arn": arn(name)}])
    equal(answer["FailedEntryCount"], 0)
    put(events, entry(1, source=name, **detail))


def workers_of(name):
    headers = {"content-type": "application/x-amz-json-1.1", "x-amz-target": "BusbarInspect.ListFunctionWorkers"}
    request = AWSRequest("POST", f"{harness.ENDPOINT}/", headers, json.dumps({"function": name}).encode())
    SigV4Auth(boto3.Session(profile_name="a").get_credentials(), "inspect", REGION).add_auth(request)
    with urllib.request.urlopen(urllib.request.Request(request.url, request.data, dict(request.headers)), timeout=60) as response:
        return json.load(response)["workers"]


def lines(name):
    file = work / name
    return file.read_text().splitlines() if file.exists() else []


def waiting():
    labels = f'{{account="{A}",region="{REGION}",bus="default"}}'
    return harness.metrics()["busbar_deliveries_waiting" + labels]


def runs(process):
    """Whether a process runs. One that has ended may still be in the table of processes."""
    try:
        return pathlib.Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def ends_well(worker):
    worker.send_signal(signal.SIGTERM)
    equal(worker.wait(timeout=60), 0, "status of a worker that was asked to stop")


def shell():
    part("an event waits for its worker, a shell script")
    send("shell", text="kept")
    fails("ResourceNotFoundException", "Function not found: " + arn("shell"), functions.get_function, FunctionName="shell")
    worker = run("shell", "sh", examples / "bootstrap.sh", handler="tee -a shell.events")
    until("the event comes", lambda: lines("shell.events") and waiting() == 0)
    equal(json.loads(lines("shell.events")[0])["detail"]["text"], "kept")
    answer = functions.invoke(FunctionName="shell", Payload=b'{"n": 1}')
    equal((answer["StatusCode"], answer["Payload"].read()), (200, b'{"n": 1}'))

    part("the policy of the function decides")
    permission = {"StatementId": "s", "Action": "lambda:InvokeFunction", "Principal": "events.amazonaws.com"}
    functions.add_permission(FunctionName="shell", SourceArn=rule_arn(A, "other"), **permission)
    dropped = f'busbar_deliveries_dropped_total{{account="{A}",region="{REGION}",bus="default"}}'
    put(events, entry(2, source="shell"))
    until("the event is refused", lambda: harness.metrics()[dropped] == 1)
    functions.remove_permission(FunctionName="shell", StatementId="s")
    functions.add_permission(FunctionName="shell", SourceArn=rule_arn(A, "shell"), **permission)
    check(rule_arn(A, "shell") in functions.get_policy(FunctionName="shell")["Policy"])
    put(events, entry(3, source="shell"))
    until("the event is allowed", lambda: '"number":3' in "".join(lines("shell.events")).replace(" ", ""))
    equal([f["FunctionName"] for f in functions.list_functions()["Functions"]], ["shell"])
    ends_well(worker)


def python():
    part("a handler fails, the program ends or takes too long, and a worker is killed")
    command = ["python3", examples / "bootstrap.py"]
    worker = run("python", *command, handler="app.handler", timeout=5)
    send("python", file="raised", first="raise")
    send("python", file="ended", first="end")
    until("both come again", lambda: len(lines("raised")) == 2 and len(lines("ended")) == 2 and waiting() == 0, 30)
    send("python", file="slow", first="hang")
    until("another process gets the event", lambda: len(set(lines("slow"))) == 2 and waiting() == 0, 30)
    answer = functions.invoke(FunctionName="python", Payload=json.dumps({"file": "called", "always": "no"}))
    equal(answer["FunctionError"], "Unhandled")
    equal(json.loads(answer["Payload"].read()), {"errorType": "ValueError", "errorMessage": "no"})

    send("python", file="hung", first="hang")
    until("the handler hangs", lambda: lines("hung"))
    worker.kill()
    worker.wait(timeout=60)
    until("the program ends with its command", lambda: not runs(lines("hung")[0]), 10)
    worker = run("python", *command, handler="app.handler", concurrency=2)
    until("the other worker gets the event", lambda: len(lines("hung")) == 2 and waiting() == 0, 30)

    part("an invocation that nobody waits for")
    answer = functions.invoke(FunctionName="python", InvocationType="Event", Payload=json.dumps({"file": "later"}))
    equal(answer["StatusCode"], 202)
    until("it runs", lambda: lines("later"))
    ends_well(worker)


def programs():
    part("the terminal closes")
    worker = run("closed", "sh", "-c", "echo $$ >>closed; exec sleep 600")
    until("the program starts", lambda: lines("closed"))
    worker.send_signal(signal.SIGHUP)
    equal(worker.wait(timeout=60), 0, "status of a worker whose terminal closes")
    check(not runs(lines("closed")[0]), "the program runs on")
    worker = run("mute", "sh", "-c", "echo $$ >>mute", stderr=subprocess.PIPE)
    worker.stderr.close()
    until("the program starts again", lambda: len(lines("mute")) > 2)
    ends_well(worker)

    part("the program is missing for a while")
    program = work / "replaced"
    program.write_text("#!/bin/sh\nmv replaced former\n")
    program.chmod(0o755)
    worker = run("replaced", "./replaced", stderr=subprocess.PIPE)
    check(any(b"cannot start ./replaced" in line for line in worker.stderr))
    (work / "former").write_text("#!/bin/sh\necho new >>new\nexec sleep 600\n")
    (work / "former").rename(program)
    until("the new program starts", lambda: lines("new"))
    ends_well(worker)

    part("a program asks again")
    (work / "again.py").write_text("""
import http.client, os, pathlib, socket, time

def ask():
    connection = http.client.HTTPConnection(os.environ["AWS_LAMBDA_RUNTIME_API"])
    connection.request("GET", "/2018-06-01/runtime/invocation/next")
    return connection

def wait_for(name):
    while not os.path.exists(name):
        time.sleep(0.05)

first = ask()
wait_for("give-up")
first.sock.shutdown(socket.SHUT_WR)
pathlib.Path("again").write_text(str(first.getresponse().status))
wait_for("ask-again")
second = ask()
event = second.getresponse()
event.read()
second.request("POST", f"/2018-06-01/runtime/invocation/{event.headers['lambda-runtime-aws-request-id']}/response", '"late"')
second.getresponse()
ask().getresponse()
""")
    worker = run("again", sys.executable, "again.py", timeout=120)
    until("the worker asks", lambda: "again" in [each["FunctionName"] for each in functions.list_functions()["Functions"]])
    (work / "give-up").touch()
    until("the program gives up its request", lambda: lines("again") == ["403"])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        answer = pool.submit(functions.invoke, FunctionName="again", Payload=b"1")
        try:
            until("the worker has the event", lambda: any("requestId" in each for each in workers_of("again")))
        finally:
            (work / "ask-again").touch()
        equal(answer.result()["Payload"].read(), b'"late"')
    ends_well(worker)


def lambdas():
    part("a handler with AWS's own runtime")
    worker = run("aws", runtime, "-m", "awslambdaric", "app.handler")
    send("aws", file="aws", first="raise")
    until("the event comes again", lambda: len(lines("aws")) == 2 and waiting() == 0, 30)
    answer = functions.invoke(FunctionName="aws", Payload=json.dumps({"file": "aws"}))
    equal(json.loads(answer["Payload"].read()), {"file": "aws", "count": 3})
    answer = functions.invoke(FunctionName="aws", Payload=json.dumps({"file": "aws", "always": "no"}))
    error = json.loads(answer["Payload"].read())
    equal((answer["FunctionError"], error["errorType"], error["errorMessage"]), ("Unhandled", "ValueError", "no"))
    ends_well(worker)


def mistakes():
    part("mistakes are named")
    for arguments, text in [
        (["--name", "f", "--profile", "a"], "name a program behind --"),
        (["--name", "f", "--profile", "none", "--", "true"], "The config profile (none) could not be found"),
        (["--name", "f", "--profile", "a", "--", "./no-such-program"], "cannot start ./no-such-program"),
    ]:
        result = subprocess.run([busbar, "function", "run", *arguments], capture_output=True, text=True, timeout=60)
        check(result.returncode != 0 and text in result.stderr, result.returncode, result.stderr)


try:
    if runtime:
        lambdas()
    else:
        mistakes()
        shell()
        python()
        programs()
finally:
    for left in workers:
        if left.poll() is None:
            left.send_signal(signal.SIGTERM)
            left.wait(timeout=60)
