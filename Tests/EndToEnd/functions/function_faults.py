"""A runtime that reports failures in trailers, and that hangs outside an event."""

import base64
import json
import pathlib
import sys

import cluster
import harness
import webhook
from harness import A, check, entry, equal, part, put, until

RUNTIME = r"""
import http.client, json, os, signal
if os.path.exists("hang-at-start"):
    os.remove("hang-at-start")
    signal.pause()
api = http.client.HTTPConnection(os.environ["AWS_LAMBDA_RUNTIME_API"])
while True:
    api.request("GET", "/2018-06-01/runtime/invocation/next")
    event = api.getresponse()
    detail = json.load(event)["detail"]
    api.putrequest("POST", f"/2018-06-01/runtime/invocation/{event.headers['lambda-runtime-aws-request-id']}/response")
    api.putheader("Transfer-Encoding", "chunked")
    trailers = "".join(f"Lambda-Runtime-Function-Error-{name}: {value}\r\n" for name, value in detail["trailers"].items())
    api.endheaders(f"2\r\n{{}}\r\n0\r\n{trailers}\r\n".encode())
    api.getresponse().read()
    if detail.get("hang"):
        signal.pause()
"""

work = pathlib.Path(harness.WORK)
node = cluster.Node("edge", "edge-1", [A]).start()
events, sqs, functions = (node.client(service, A) for service in ("events", "sqs", "lambda"))
dead = harness.make_queue(sqs, A, "dead")
events.put_rule(Name="r", EventPattern='{"source":["shop"]}')
events.put_targets(Rule="r", Targets=[{
    "Id": "f", "Arn": f"arn:aws:lambda:{harness.REGION}:{A}:function:f", "RetryPolicy": {"MaximumRetryAttempts": 0},
    "DeadLetterConfig": {"Arn": harness.queue_arn(A, "dead")},
}])


def start(*options):
    with open(work / "worker.log", "w") as log:
        return webhook.spawn(
            [cluster.BUSBAR, "function", "run", "--name", "f", "--endpoint", f"http://127.0.0.1:{node.ports['api']}", *options,
             "--", sys.executable, "-c", RUNTIME],
            env=webhook.credentials(A), cwd=work, stderr=log,
        )


def expect_failure(text, **trailers):
    put(events, entry(1, trailers=trailers))
    reason = harness.receive(sqs, dead, wait=20)["MessageAttributes"]["ERROR_MESSAGE"]["StringValue"]
    check(text in reason, reason)


part("failures in trailers")
worker = start()
error = {"errorType": "ReadError", "errorMessage": "broken", "stackTrace": ["x" * 200_000]}
expect_failure("ReadError: broken", Type="ReadError", Body=base64.b64encode(json.dumps(error).encode()).decode())
expect_failure("OnlyType", Type="OnlyType")
expect_failure("Unhandled: not base64", Type="Unhandled", Body="not base64")
for trailers, failure in (({}, None), ({"Type": "", "Body": ""}, None), ({"Type": "T"}, "Unhandled")):
    response = functions.invoke(FunctionName="f", Payload=json.dumps({"detail": {"trailers": trailers}}))
    equal(response.get("FunctionError"), failure, trailers)
worker.terminate()
equal(worker.wait(30), 0)

part("a program that hangs during initialization, and then between events")
(work / "hang-at-start").touch()
worker = start("--init-timeout", "1", "--timeout", "3")
put(events, entry(1, trailers={}, hang=True))
for text in ("did not initialize within 1 s", "did not ask for the next event within 3 s"):
    until(text, lambda text=text: text in (work / "worker.log").read_text(), 60)
expect_failure("Restarted", Type="Restarted")
worker.terminate()
equal(worker.wait(30), 0)
