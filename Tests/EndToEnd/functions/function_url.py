"""A node whose configuration names the URL of a function: a server that answers like AWS's Runtime Interface Emulator."""

import http.server
import json
import pathlib
import subprocess
import sys
import threading

import boto3

import defaults
import harness
from harness import A, REGION, check, entry, equal, put, until

ARN = f"arn:aws:lambda:{REGION}:{A}:function:f"
PATH = "/2015-03-31/functions/function/invocations"
got = []


class Emulator(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *arguments):
        pass

    def do_POST(self):
        event = json.loads(self.rfile.read(int(self.headers["content-length"])))
        got.append((self.path, self.headers["x-amzn-requestid"], event))
        answer = {"errorType": "E", "errorMessage": "first"} if len(got) == 1 else {"ok": True}
        self.send_response(200)
        self.send_header("content-length", str(len(json.dumps(answer))))
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Emulator)
threading.Thread(target=server.serve_forever, daemon=True).start()
work = pathlib.Path(harness.WORK, "url")
work.mkdir()
(work / "busbar.yaml").write_text(f"""
data: {work}/data
listeners: [{{port: 0}}]
admin: {{port: 0}}
encryption: {json.dumps(defaults.encryption("main"))}
accounts:
  - id: "{A}"
    keys: [{{id: AKIATESTACCOUNTA, secret: an-account-a-secret-of-forty-characters!}}]
functions: [{{arn: "{ARN}", url: "http://127.0.0.1:{server.server_port}{PATH}"}}]
store: {{minimumFreeMegabytes: 16}}
log: {{format: json}}
""")
node = subprocess.Popen([sys.argv[1], "serve", "--config", str(work / "busbar.yaml")], stderr=subprocess.PIPE, text=True)
try:
    lines = (json.loads(line) for line in node.stderr if line.startswith("{"))
    address = next(line["address"] for line in lines if line["message"] == "serving the API")
    threading.Thread(target=node.stderr.read, daemon=True).start()
    events, functions = (
        boto3.client(
            service, endpoint_url=f"http://{address}", region_name=REGION, aws_access_key_id="AKIATESTACCOUNTA",
            aws_secret_access_key="an-account-a-secret-of-forty-characters!",
        )
        for service in ("events", "lambda")
    )
    events.put_rule(Name="r", EventPattern='{"source":["shop"]}')
    events.put_targets(Rule="r", Targets=[{"Id": "f", "Arn": ARN}])
    put(events, entry(7))
    until("the event is posted again", lambda: len(got) == 2)
    equal([(path, event["detail"]) for path, _, event in got], [(PATH, {"number": 7})] * 2)
    check(got[0][1] and got[0][1] == got[1][1], "the attempts have one id")
    answer = functions.invoke(FunctionName="f", Payload=b"{}")
    equal(json.loads(answer["Payload"].read()), {"ok": True})
finally:
    node.terminate()
    node.wait(timeout=30)
