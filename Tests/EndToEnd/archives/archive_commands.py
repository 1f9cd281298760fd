"""The commands read RFC 3339 times and name a wrong field, and `busbar explain` does not blame an archive."""

import json
import subprocess

import cluster
from harness import A, bus_arn, check, entry, equal, part, put, queue_arn, until

node = cluster.Node("west", "west-1", [A]).start()
events, sqs = node.client("events", A), node.client("sqs", A)
events.create_archive(ArchiveName="all", EventSourceArn=bus_arn(A, "default"))
EVENT = {"id": "1", "detail-type": "t", "source": "s", "account": A, "region": "us-east-1", "detail": {}}
TIMES = ["2026-03-04T05:06:07.123Z", "2026-03-04T06:06:07+01:00", "2026-03-04T05:06:07-01:00"]


def line(**fields):
    return json.dumps({**EVENT, "time": TIMES[0], **fields})


def load(*lines, archive="all"):
    command = [cluster.BUSBAR, "archive", "import", archive, "--admin", node.admin_url]
    return subprocess.run(command, input="\n".join(lines), capture_output=True, text=True, timeout=60, check=False)


def exported(start, end):
    lines = node.run("archive", "export", "all", "--from", start, "--to", end).splitlines()
    return sorted(json.loads(text)["time"] for text in lines)


part("times")
equal(load(*[line(time=time) for time in TIMES]).stdout, "3 events were added.\n")
equal(exported("2026-03-04T07:06:07+02:00", "2026-03-04T05:06:08Z"), TIMES[:2])
equal(exported("2026-03-04T05:06:07.1Z", "2026-03-04T05:06:07.2Z"), TIMES[:1])
forecast = subprocess.check_output([cluster.BUSBAR, "schedule", "next", "rate(1 day)", "--after", TIMES[1]], text=True)
check("2026-03-05T05:06:07Z" in forecast, forecast)

part("other sequences of events")
two = [json.loads(line(time=f"2025-01-0{day}T00:00:00Z")) for day in (1, 2)]
for text in (json.dumps(two), json.dumps(two, indent=2), "".join(map(json.dumps, two)), "\r".join(map(json.dumps, two))):
    equal(load(text).stdout, "2 events were added.\n", text)
equal(exported("2025-01-01T00:00:00Z", "2025-01-03T00:00:00Z"), sorted(4 * [event["time"] for event in two]))
check("Value 2, in line 1, is no event" in load(json.dumps([two[0], {}])).stderr)

part("an empty input")
equal(load().stdout, "0 events were added.\n")
result = load(archive="missing")
check(result.returncode and "missing" in result.stderr, result.stderr)

part("wrong fields")
for text, reason in [
    (line(time="2026-03-04 05:06"), 'the field "time" must be an RFC 3339 time'),
    (line(time=5), 'the field "time" must be a string'),
    (json.dumps(EVENT), 'the field "time" is missing'),
    (line(detail="{}"), 'the field "detail" must be an object'),
    (line(account="1"), 'the field "account" must have 12 digits'),
    ('{"id":"2",' + line()[1:], 'the field "id" appears twice'),
    ("[[]]", "it is not a JSON object"),
    ("{", "it is not JSON"),
]:
    result = load("", text)
    check(result.returncode and f"Line 2 has no event: {reason}" in result.stderr, result.stderr)

part("an event that is delivered and archived")
sqs.create_queue(QueueName="q")
cluster.route(events, A, "default", "r", queue_arn(A, "q"))
(event,) = put(events, entry(1))


def story():
    return json.loads(node.run("explain", event, "--json"))


until("the event is in the queue", lambda: story()["cause"]["kind"] == "inQueue")
equal([rule["targets"][0]["outcome"] for rule in story()["buses"][0]["rules"]], ["delivered", "delivered"])
