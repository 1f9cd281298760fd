"""Commands escape what a tenant wrote, and a development node refuses web pages. The argument is the path of `busbar`."""

import http.client
import json
import os
import pathlib
import pty
import subprocess
import sys

from harness import (
    ENDPOINT,
    WORK,
    A,
    B,
    bus_arn,
    check,
    client,
    entry,
    equal,
    part,
    put,
    until,
)

TEXT = "x\x1b[2J\x9b\x7f\u202e\u2028\r\nforged"
BUS = bus_arn(A, "default")


def safe(output):
    text = output.decode()
    check("forged" in text and "\nforged" not in text and not set(text) & set("\x1b\x9b\x7f\u202e\u2028\r"), repr(text))
    return text


def busbar(*arguments, output=subprocess.PIPE):
    command = [sys.argv[1], *arguments, "--admin", ENDPOINT]
    return subprocess.run(command, stdout=output, stderr=subprocess.STDOUT, timeout=60, check=False).stdout


events = client("events", "a")
statement = {
    "Sid": "s", "Effect": "Allow", "Principal": {"AWS": B}, "Action": "events:PutEvents", "Resource": BUS,
    "Condition": {"StringEquals": {"events:source": TEXT}},
}
events.put_permission(Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
event = pathlib.Path(WORK, "event.json")
event.write_text(json.dumps({"source": "shop", "detail-type": "order", "detail": {}}))

part("text, JSON and errors")
for command in (
    ["map"],
    ["policy", "explain", "--principal", B, "--action", "events:PutEvents", "--resource", BUS],
    ["policy", "simulate", "--event", event, "--from", B, "--bus", BUS],
):
    safe(busbar(*command))
    check("\x9b\x7f\u202e\u2028" in json.dumps(json.loads(safe(busbar(*command, "--json"))), ensure_ascii=False), command)
safe(busbar("archive", "export", TEXT))
safe(busbar("map", "--account", TEXT))

part("an export is exact in a pipe, and has the same value on a terminal")
events.create_archive(ArchiveName="all", EventSourceArn=BUS)
detail = json.dumps({"v": TEXT}, ensure_ascii=False, separators=(",", ":"))
put(events, entry(1) | {"Detail": detail})
exported = until("the event is archived", lambda: busbar("archive", "export", "all"))
check(detail.encode() in exported, exported)
outer, inner = pty.openpty()
busbar("archive", "export", "all", output=inner)
with os.fdopen(outer, "rb") as terminal:
    equal(json.loads(safe(terminal.readline().rstrip())), json.loads(exported))

part("web pages")
for headers, status in (({}, 200), ({"Host": "web.example"}, 403), ({"Origin": "http://web.example"}, 403)):
    connection = http.client.HTTPConnection(ENDPOINT.removeprefix("http://"), timeout=30)
    connection.request("GET", "/map", headers=headers)
    equal(connection.getresponse().status, status, headers)
