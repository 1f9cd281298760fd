"""Dead letters of several kinds go to their targets again, also when the node is killed in the middle; and `tail` and `top`."""

import fcntl
import json
import os
import pty
import re
import select
import struct
import subprocess
import termios

import cluster
import harness
from harness import A, check, drain, entry, equal, events_may_send, make_queue, part, put, queue_arn, rule_arn, until

COUNT = 600


class Screen:
    """A command in a terminal of its own."""

    def __init__(self, *command):
        self.terminal, self.inner = pty.openpty()
        self.resize(24, 80)
        self.settings = termios.tcgetattr(self.inner)
        self.output = b""
        self.process = subprocess.Popen(command, stdin=self.inner, stdout=self.inner, stderr=self.inner)

    def resize(self, rows, columns):
        fcntl.ioctl(self.inner, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def read(self):
        while select.select([self.terminal], [], [], 0)[0]:
            self.output += os.read(self.terminal, 65536)
        return self.output.decode(errors="replace")

    def lines(self):
        """The last picture, without colours."""
        picture = self.read().rpartition("\x1b[H")[2]
        return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]|\r", "", picture).split("\n")

    def press(self, key):
        """Ends the command, which must leave the terminal as it was."""
        os.write(self.terminal, key)
        equal(self.process.wait(20), 0, self.read())
        check(self.read().endswith("\x1b[?25h\x1b[?1049l"), self.output[-200:])
        equal(termios.tcgetattr(self.inner), self.settings)
        os.close(self.terminal)
        os.close(self.inner)


def main():
    make = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../certs/make-cluster-certs")
    subprocess.run([make, cluster.CERTS, f"home/home-1={A}"], check=True, stdout=subprocess.DEVNULL)
    node = cluster.Node("home", "home-1", [A]).start()
    events, sqs = node.client("events", A), node.client("sqs", A)
    dead = make_queue(sqs, A, "dead")

    def route(rule, queue, **members):
        events.put_rule(Name=rule, EventPattern=json.dumps({"source": [rule]}))
        letters = {"DeadLetterConfig": {"Arn": queue_arn(A, "dead")}}
        events.put_targets(Rule=rule, Targets=[{"Id": "t", "Arn": queue_arn(A, queue), **letters, **members}])

    def run(*arguments, status=0):
        """Runs a command whose status is known; returns all that it printed."""
        command = [cluster.BUSBAR, *arguments, "--admin", node.admin_url]
        result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
        equal(result.returncode, status, result.stdout + result.stderr)
        return result.stdout + result.stderr

    part("deliveries fail for different reasons")
    route("missing", "later")
    route("refused", "guarded", InputTransformer={
        "InputPathsMap": {"n": "$.detail.number"}, "InputTemplate": '{"n": <n>, "at": <aws.events.event.ingestion-time>}',
    })
    guarded = sqs.create_queue(QueueName="guarded")["QueueUrl"]
    policy = events_may_send(queue_arn(A, "guarded"), rule_arn(A, "another"))
    sqs.set_queue_attributes(QueueUrl=guarded, Attributes={"Policy": policy})
    for number in range(0, COUNT, 10):
        put(events, *(entry(number + n, source="missing") for n in range(10)))
    put(events, *(entry(n, source="refused") for n in range(5)))
    until("the letters are there", lambda: f"{COUNT + 5} messages" in run("dlq", "list"))
    printed = run("dlq", "list")
    check("NO_RESOURCE" in printed and "NO_PERMISSIONS" in printed and "sqs:later" in printed, printed)
    check(all(len(line) <= 100 for line in printed.splitlines()), printed)
    letter = json.loads(run("dlq", "peek", "dead", "--reason", "NO_PERMISSIONS", "--limit", "1", "--json"))
    equal(json.loads(letter["event"])["detail"], {"number": 0})
    equal(json.loads(letter["payload"])["n"], 0)

    part("a redrive without a mended cause brings each letter back once")
    printed = run("dlq", "redrive", "dead", "--reason", "NO_PERMISSIONS")
    check("5 letters sent" in printed, printed)
    until("they are back", lambda: '"NO_PERMISSIONS"' in run("dlq", "list", "--json"))
    until("all are back", lambda: f"{COUNT + 5} messages" in run("dlq", "list"))

    part("the target gets what it would have got")
    sqs.set_queue_attributes(QueueUrl=guarded, Attributes={"Policy": events_may_send(queue_arn(A, "guarded"))})
    check("5 letters would go" in run("dlq", "redrive", "dead", "--rule", "refused", "--dry-run"))
    harness.expect_nothing(sqs, guarded)
    run("dlq", "redrive", "dead", "--rule", "refused")
    bodies = sorted(drain(sqs, guarded, at_least=5))
    equal([json.loads(body)["n"] for body in bodies], list(range(5)))
    check(letter["payload"] in bodies, letter["payload"], bodies)

    part("a redrive goes on after the node was killed")
    later = make_queue(sqs, A, "later")
    command = subprocess.Popen(
        [cluster.BUSBAR, "dlq", "redrive", "dead", "--rate", "300", "--admin", node.admin_url],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
    )
    until("some letters are there", lambda: count(sqs, later) > COUNT // 5)
    node.kill()
    printed = command.communicate(timeout=60)[0]
    check(command.returncode != 0 and "Run the command again for the rest" in printed, printed)
    node.start()
    events, sqs = node.client("events", A), node.client("sqs", A)
    left = count(sqs, dead)
    check(0 < left < COUNT, left)
    check("letters sent" in run("dlq", "redrive", "dead"))
    bodies = [json.loads(body) for body in drain(sqs, later, at_least=COUNT)]
    equal(sorted({body["detail"]["number"] for body in bodies}), list(range(COUNT)))
    check(len(bodies) <= COUNT + 100, f"{len(bodies)} deliveries of {COUNT} events")
    equal(count(sqs, dead), 0)

    part("letters without a target stay until they are removed")
    sqs.delete_queue(QueueUrl=later)
    put(events, entry(1, source="missing"))
    until("the letter is there", lambda: count(sqs, dead) == 1)
    events.remove_targets(Rule="missing", Ids=["t"])
    check("the rule does not have the target any more" in run("dlq", "redrive", "dead", status=1))
    check("add --yes" in run("dlq", "purge", "dead", status=64))
    check("1 letter removed" in run("dlq", "purge", "dead", "--yes"))
    equal(count(sqs, dead), 0)

    part("events are watched, by an operator and with an access key")
    keys = {
        "AWS_ACCESS_KEY_ID": f"AKIATEST{A}", "AWS_SECRET_ACCESS_KEY": f"a-secret-of-forty-characters-{A}",
        "AWS_REGION": harness.REGION,
    }
    pattern = json.dumps({"source": ["seen"]})
    tails = [
        subprocess.Popen(
            [cluster.BUSBAR, "tail", "-o", "json", "--count", "2", "--pattern", pattern, *where],
            env={**os.environ, **keys}, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
        )
        for where in (["--admin", node.admin_url], ["--endpoint", f"http://127.0.0.1:{node.ports['api']}"])
    ]
    until("both have seen events", lambda: put(events, entry(7, source="seen"), entry(8, source="unseen")) and all(
        tail.poll() is not None for tail in tails
    ))
    for tail in tails:
        printed, errors = tail.communicate(timeout=30)
        equal([json.loads(line)["source"] for line in printed.splitlines()], ["seen"] * 2, errors)

    part("an overview shows what fails")
    route("broken", "nowhere")
    put(events, entry(1, source="broken"))
    view = json.loads(until("the failure", lambda: find("NO_RESOURCE", run("top", "--once", "-o", "json"))))
    equal([target["target"] for target in view["targets"] if target["isFailing"]], [queue_arn(A, "nowhere")])
    check("perSecond" in view and view["accounts"][0]["account"] == A, view)
    check(view["accounts"][0]["cpuMicroseconds"] > 0 and view["accounts"][0]["memoryBytes"] > 0, view)
    printed = run("top", "--once")
    check("FAILS" in printed and all(len(line) <= 100 for line in printed.splitlines()), printed)

    part("the overview lives in a terminal until a key ends it")
    for key in (b"q", b"\x03"):
        screen = Screen(cluster.BUSBAR, "top", "--interval", "1", "--admin", node.admin_url)
        until("the first picture", lambda: any(line.startswith("FAILS") for line in screen.lines()))
        until("a later one has rates", lambda: re.match(r"accepted \d+/s", screen.lines()[0]))
        screen.resize(6, 40)
        until("the first line fits a smaller terminal", lambda: len(screen.lines()[0]) == 40)
        check(len(screen.lines()) <= 6 and max(map(len, screen.lines())) <= 40, screen.lines())
        screen.press(key)
    node.stop()


def find(text, printed):
    return printed if text in printed else None


def count(sqs, url):
    name = "ApproximateNumberOfMessages"
    return int(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=[name])["Attributes"][name])


main()
