"""Events of an archive come again: all of them, also when the node is killed in the middle; and the commands for archives."""

import json
import os
import subprocess
import time

import cluster
import harness
from harness import A, REGION, bus_arn, check, drain, entry, equal, fails, make_queue, part, put, queue_arn, until

COUNT = 1_000
ARCHIVE = f"arn:aws:events:{REGION}:{A}:archive/all"


def main():
    make = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../certs/make-cluster-certs")
    subprocess.run([make, cluster.CERTS, f"home/home-1={A}"], check=True, stdout=subprocess.DEVNULL)
    node = cluster.Node("home", "home-1", [A]).start()
    events, sqs = node.client("events", A), node.client("sqs", A)
    begin = int(time.time()) - 60

    def start(name, **members):
        period = {"EventStartTime": begin, "EventEndTime": int(time.time()) + 60}
        destination = {"Arn": bus_arn(A, "default")}
        return events.start_replay(
            **{"ReplayName": name, "EventSourceArn": ARCHIVE, "Destination": destination, **period, **members}
        )

    def state(name):
        return events.describe_replay(ReplayName=name)["State"]

    part("events that nobody wanted are archived")
    events.create_archive(ArchiveName="all", EventSourceArn=bus_arn(A, "default"))
    ids = []
    for number in range(0, COUNT, 10):
        ids += put(events, *(entry(number + n) for n in range(10)))

    part("a new rule gets them, each once")
    url = make_queue(sqs, A, "again")
    cluster.route(events, A, "default", "again", queue_arn(A, "again"))
    equal(start("first")["State"], "STARTING")
    until("the replay is complete", lambda: state("first") == "COMPLETED")
    bodies = [json.loads(body) for body in drain(sqs, url, at_least=COUNT)]
    equal(sorted(body["detail"]["number"] for body in bodies), list(range(COUNT)))
    equal({body["replay-name"] for body in bodies}, {"first"})
    check(not {body["id"] for body in bodies} & set(ids), "a replayed event has its former id")
    fails("ResourceAlreadyExistsException", "Replay first already exists.", start, name="first")
    fails(
        "IllegalStatusException", "Replay first is not in a valid state for this operation.", events.cancel_replay,
        ReplayName="first",
    )

    part("a dry run counts and delivers nothing")
    day = time.strftime("%Y-%m-%dT%H:%M", time.gmtime(begin))
    printed = node.run("replay", "all", "--from", day, "--dry-run")
    check(f"COMPLETED: {COUNT} events" in printed and f"rule again  " in printed, printed)
    harness.expect_nothing(sqs, url)

    part("a tenant sees first who would get what")
    keys = {"AWS_ACCESS_KEY_ID": f"AKIATEST{A}", "AWS_SECRET_ACCESS_KEY": f"a-secret-of-forty-characters-{A}", "AWS_REGION": harness.REGION}
    words = [cluster.BUSBAR, "replay", "all", "--from", day, "--endpoint", f"http://127.0.0.1:{node.ports['api']}", "--json", "--rule"]

    def as_tenant(rule):
        return subprocess.run([*words, rule], env=os.environ | keys, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)

    result = as_tenant("agian")
    check(result.returncode == 1 and "agian does not exist" in result.stderr, result)
    result = as_tenant("again")
    check(result.returncode == 0 and f"would send {COUNT} events" in result.stderr and "rule again  " in result.stderr, result)
    equal(json.loads(result.stdout)["state"], "COMPLETED")
    equal(len(drain(sqs, url, at_least=COUNT)), COUNT)

    part("an archive is exported, and imported into another one")
    lines = node.run("archive", "export", "all")
    exported = [json.loads(line) for line in lines.splitlines()]
    equal(sorted(event["id"] for event in exported), sorted(ids))
    file = os.path.join(harness.WORK, "events.jsonl")
    with open(file, "w", encoding="utf-8") as text:
        text.write(lines)
    events.create_archive(ArchiveName="copy", EventSourceArn=bus_arn(A, "default"), EventPattern='{"source":["none"]}')
    check(f"{COUNT} events were added" in node.run("archive", "import", "copy", file))
    equal(sorted(node.run("archive", "export", "copy").splitlines()), sorted(lines.splitlines()))
    harness.expect_nothing(sqs, url)

    part("a replay goes on after the node was killed")
    command = subprocess.Popen(
        [
            cluster.BUSBAR, "replay", "all", "--from", day, "--rate", "200", "--name", "slow", "--admin", node.admin_url,
        ],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
    )
    until("some events are there", lambda: count(sqs, url) > COUNT // 5)
    node.kill()
    printed = command.communicate(timeout=60)[0]
    check(command.returncode != 0 and "Replay slow goes to" in printed, printed)
    node.start()
    events, sqs = node.client("events", A), node.client("sqs", A)
    until("the replay is complete", lambda: state("slow") == "COMPLETED")
    bodies = [json.loads(body) for body in drain(sqs, url, at_least=COUNT)]
    equal(sorted({body["detail"]["number"] for body in bodies}), list(range(COUNT)))
    equal(len({body["id"] for body in bodies}), COUNT, "events that come twice have one id")

    part("a cancelled replay ends")
    command = subprocess.Popen(
        [cluster.BUSBAR, "replay", "all", "--from", day, "--rate", "10", "--name", "tired", "--admin", node.admin_url],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
    )
    until("it runs", lambda: count(sqs, url) > 0)
    equal(events.cancel_replay(ReplayName="tired")["State"], "CANCELLING")
    printed = command.communicate(timeout=60)[0]
    check(command.returncode == 1 and "CANCELLED: " in printed, printed)
    equal([each["ReplayName"] for each in events.list_replays(State="CANCELLED")["Replays"]], ["tired"])
    node.stop()


def count(sqs, url):
    name = "ApproximateNumberOfMessages"
    return int(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=[name])["Attributes"][name])


main()
