"""Whether ten times the size costs ten times: each dimension at its usual size and at ten times it.

Starts a release node on loopback for each measurement, fills it with real calls, and measures one operation. Meanwhile another
account calls every few milliseconds on a connection of its own, and the longest of its calls tells how long the operation kept
everybody waiting. The wide cases instead time many operations through the SDK, the command and the console's API, at their
full size and at a tenth of it. Run by deploy/bench.
"""

import argparse
import concurrent.futures
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import statistics
import subprocess
import sys
import threading
import time

import wide_cases
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

REGION = "us-east-1"
TENANT, OTHER, REMOTE = "111122223333", "444455556666", "999988887777"
DOMAIN = "busbar.local"
SECRET = "benchmark-secret-of-no-value"
# The goals: ten times the size costs at most this much, and nobody waits longer than this for a single operation.
MOST_TIMES, MOST_WAIT_MS = 12, 20
PATTERN = '{"source":["bench"]}'
GRANT = {"Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage", "Resource": "*"}


def key_of(account):
    return f"AKIABENCH{account}"


class Caller:
    """Signed calls of one account on one connection."""

    def __init__(self, address, account):
        self.address, self.account = address, account
        self.credentials = Credentials(key_of(account), SECRET)
        self.connection = http.client.HTTPConnection(address, timeout=120)
        self.used = time.monotonic()

    def prepare(self, operation, body):
        """Headers and body of a call; they can be used for five minutes."""
        service, target, version = ("events", "AWSEvents", "1.1") if operation[0].isupper() else ("sqs", "AmazonSQS", "1.0")
        data = json.dumps(body).encode()
        request = AWSRequest("POST", f"http://{self.address}/", data=data)
        request.headers["Content-Type"] = f"application/x-amz-json-{version}"
        request.headers["X-Amz-Target"] = f"{target}.{operation[0].upper()}{operation[1:]}"
        SigV4Auth(self.credentials, service, REGION).add_auth(request)
        return dict(request.headers.items()), data

    def send(self, headers, data):
        # The node closes a connection without calls after a while. The request opens a new one then.
        if time.monotonic() - self.used > 30:
            self.connection.close()
        self.used = time.monotonic()
        self.connection.request("POST", "/", body=data, headers=headers)
        answer = self.connection.getresponse()
        text = answer.read()
        if answer.status != 200:
            raise SystemExit(f"{headers['X-Amz-Target']} was refused: {answer.status} {text[:300]}")
        return json.loads(text) if text else {}

    def __call__(self, operation, **body):
        """An operation of EventBridge in capitals (`PutRule`), or one of SQS with a small first letter (`sendMessage`)."""
        return self.send(*self.prepare(operation, body))


class Probe:
    """Another process, in which the other account asks for messages all the time."""

    def __init__(self, address):
        command = [sys.executable, __file__, "--probe", address]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.process.stdout.readline()

    def longest_ms(self):
        """The longest call since this was last asked."""
        self.process.stdin.write("\n")
        self.process.stdin.flush()
        return float(self.process.stdout.readline())

    def stop(self):
        self.process.stdin.close()
        self.process.wait(30)


def probe(address):
    """Calls every two milliseconds, and prints the longest duration whenever a line comes."""
    call = Caller(address, OTHER)
    url = call("createQueue", QueueName="probe")["QueueUrl"]
    prepared = call.prepare("receiveMessage", {"QueueUrl": url, "WaitTimeSeconds": 0})
    signed, longest, lock, pause = time.monotonic(), 0.0, threading.Lock(), threading.Event()

    def answer():
        nonlocal longest
        for _ in sys.stdin:
            with lock:
                found, longest = longest, 0.0
            print(round(found * 1000, 1), flush=True)
        pause.set()

    threading.Thread(target=answer, daemon=True).start()
    print("ready", flush=True)
    while not pause.wait(0.002):
        if time.monotonic() - signed > 200:
            signed, prepared = time.monotonic(), call.prepare("receiveMessage", {"QueueUrl": url, "WaitTimeSeconds": 0})
        start = time.monotonic()
        call.send(*prepared)
        took = time.monotonic() - start
        with lock:
            longest = max(longest, took)


class Node:
    """A `busbar serve` process on loopback, with limits that allow the large sizes."""

    def __init__(self, options, **more):
        self.options = options
        self.data = os.path.join(options.directory, "node")
        shutil.rmtree(self.data, ignore_errors=True)
        os.makedirs(self.data)
        self.file = os.path.join(self.data, "node.json")
        listener = {"host": "127.0.0.1", "port": 0}
        self.configuration = {
            "cell": "dev", "node": "dev-1", "data": os.path.join(self.data, "store"), "listeners": [listener],
            "admin": dict(listener), "encryption": {"enabled": False},
            "accounts": [{"id": a, "keys": [{"id": key_of(a), "secret": SECRET}]} for a in (TENANT, OTHER)],
            "limits": {
                "eventBusesPerAccount": 100_000, "rulesPerBus": 1_000_000, "targetsPerRule": 100, "queuesPerAccount": 1_000_000,
                "catalogMegabytes": 100_000,
            },
            "log": {"level": "info", "format": "json"}, **more,
        }
        self.start()

    def start(self):
        with open(self.file, "w", encoding="utf-8") as file:
            json.dump(self.configuration, file)
        self.log = open(os.path.join(self.data, "node.log"), "w", encoding="utf-8")
        command = [self.options.busbar, "serve", "--config", self.file]
        self.process = subprocess.Popen(command, stdout=self.log, stderr=self.log)
        pause, text = threading.Event(), ""
        while "the node serves" not in text:
            if self.process.poll() is not None:
                raise SystemExit(f"the node did not start; see {self.log.name}")
            pause.wait(0.02)
            with open(self.log.name, encoding="utf-8") as file:
                text = file.read()
        find = lambda words: re.search(r"127\.0\.0\.1:\d+", next(l for l in text.splitlines() if words in l)).group()
        self.address, self.admin = find("serving the API"), find("serving health and metrics")
        self.call = Caller(self.address, TENANT)
        self.probe = Probe(self.address)

    def stop(self):
        self.probe.stop()
        self.process.send_signal(signal.SIGTERM)
        try:
            self.process.wait(60)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.log.close()

    def ask(self, path, method="GET", body=None):
        connection = http.client.HTTPConnection(self.admin, timeout=300)
        data = None if body is None else json.dumps(body)
        connection.request(method, path, body=data, headers={"content-type": "application/json"})
        answer = connection.getresponse()
        text = answer.read()
        connection.close()
        return answer.status, text

    def download(self, path):
        """Reads a large answer without keeping it. New memory for it would cost this process a share of the node's time."""
        connection = http.client.HTTPConnection(self.admin, timeout=300)
        connection.request("GET", path)
        answer, piece = connection.getresponse(), bytearray(256 << 10)
        while answer.readinto(piece):
            pass
        connection.close()
        if answer.status != 200 or answer.length:
            raise SystemExit(f"{path} failed with status {answer.status}, or its answer was cut")

    def each(self, items, body):
        """Runs `body(call, item)` for all items, on eight connections."""
        def run(part):
            call = Caller(self.address, TENANT)
            for item in part:
                body(call, item)

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(run, [items[n::8] for n in range(8)]))

    def repeat(self, times, operation, **body):
        """Makes the same call many times, with h2load."""
        headers, data = self.call.prepare(operation, body)
        file = os.path.join(self.data, "body.json")
        with open(file, "wb") as out:
            out.write(data)
        command = ["h2load", "--h1", "-n", str(times), "-c", "16", "-t", "1", "-d", file]
        for name, value in headers.items():
            command += ["-H", f"{name}: {value}"]
        done = subprocess.run(command + [f"http://{self.address}/"], capture_output=True, text=True, timeout=280)
        if f"{times} succeeded" not in done.stdout:
            raise SystemExit(f"{operation} failed: {done.stdout}{done.stderr}")

    def queue(self, name, **attributes):
        policy = json.dumps({"Version": "2012-10-17", "Statement": [GRANT]})
        return self.call("createQueue", QueueName=name, Attributes={"Policy": policy, **attributes})["QueueUrl"]

    def cpu_seconds(self):
        with open(f"/proc/{self.process.pid}/stat", encoding="ascii") as file:
            fields = file.read().rpartition(") ")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def memory_megabytes(self):
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as file:
            return next(int(line.split()[1]) / 1024 for line in file if line.startswith("VmRSS"))


def timed(action, times=1):
    """Milliseconds of the median run."""
    runs = []
    for _ in range(times):
        start = time.monotonic()
        action()
        runs.append((time.monotonic() - start) * 1000)
    return sorted(runs)[len(runs) // 2]


def fill_queue(node, count, **attributes):
    url = node.queue("full", **attributes)
    entries = [{"Id": str(n), "MessageBody": "m" * 40} for n in range(10)]
    node.repeat(count // 10, "sendMessageBatch", QueueUrl=url, Entries=entries)
    return url


def delayed(node, size):
    url = fill_queue(node, size, DelaySeconds="900")
    yield
    ask = lambda: node.call("getQueueAttributes", QueueUrl=url, AttributeNames=["All"])
    found = ask()["Attributes"]["ApproximateNumberOfMessagesDelayed"]
    if int(found) != size:
        raise SystemExit(f"{found} of {size} messages are delayed")
    yield timed(ask, 5)


def expiry(node, size):
    url = fill_queue(node, size)
    threading.Event().wait(61)
    yield
    node.call("setQueueAttributes", QueueUrl=url, Attributes={"MessageRetentionPeriod": "60"})
    # A receive that finds expired messages has them removed first.
    yield timed(lambda: node.call("receiveMessage", QueueUrl=url))


def purge(node, size):
    url = fill_queue(node, size)
    yield
    yield timed(lambda: node.call("purgeQueue", QueueUrl=url))


def make_buses(node, size):
    names = [f"bus-{n:06}" for n in range(size)]
    node.each(names, lambda call, name: call("CreateEventBus", Name=name))
    return names


def buses(node, size):
    make_buses(node, size)
    yield
    yield timed(lambda: node.call("ListEventBuses", Limit=100), 9)


def metrics(node, size):
    names = make_buses(node, size)
    entry = {"Source": "bench", "DetailType": "bench", "Detail": "{}"}
    parts = [names[n:n + 10] for n in range(0, size, 10)]
    node.each(parts, lambda call, part: call("PutEvents", Entries=[{**entry, "EventBusName": name} for name in part]))
    yield
    yield timed(lambda: node.download("/metrics"), 9)


def make_rules(node, size):
    queue = f"arn:aws:sqs:{REGION}:{TENANT}:none"

    def make(call, number):
        pattern = {"source": ["bench"], "detail": {"number": [number], "kind": [{"prefix": f"k{number}"}]}}
        call("PutRule", Name=f"rule-{number}", EventPattern=json.dumps(pattern))
        call("PutTargets", Rule=f"rule-{number}", Targets=[{"Id": "1", "Arn": queue}])

    node.each(range(size), make)


def rules(node, size):
    make_rules(node, size)
    node.stop()
    node.start()
    yield
    entry = {"Source": "bench", "DetailType": "bench", "Detail": '{"number":-1,"kind":"none"}'}
    yield timed(lambda: node.call("PutEvents", Entries=[entry]))


def targets(node, size):
    make_rules(node, size)
    yield
    target = {"Id": "2", "Arn": f"arn:aws:sqs:{REGION}:{TENANT}:other"}

    def change():
        node.call("PutTargets", Rule="rule-0", Targets=[target])
        node.call("RemoveTargets", Rule="rule-0", Ids=["2"])

    yield timed(change, 9)


def users(node, size):
    policy = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sqs:*", "Resource": "*"}]})
    node.configuration["accounts"][0]["users"] = [
        {"name": f"user-{n}", "policies": [{"document": policy}], "keys": [{"id": f"AKIAUSER{n:08}", "secret": SECRET}]}
        for n in range(size)
    ]
    with open(node.file, "w", encoding="utf-8") as file:
        json.dump(node.configuration, file)
    yield

    def reload():
        status, text = node.ask("/config/reload", "POST")
        if status != 200 or json.loads(text).get("refused"):
            raise SystemExit(f"the reload failed: {text[:300]}")

    yield timed(reload)


def policies(node, size):
    names = make_buses(node, size)

    def allow(call, name):
        arn = f"arn:aws:events:{REGION}:{TENANT}:event-bus/{name}"
        statement = {"Sid": name, "Effect": "Allow", "Principal": {"AWS": OTHER}, "Action": "events:PutEvents", "Resource": arn}
        call("PutPermission", EventBusName=name, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))

    node.each(names, allow)
    call = Caller(node.address, OTHER)
    arns = [f"arn:aws:events:{REGION}:{TENANT}:event-bus/{name}" for name in names]
    entry = {"Source": "bench", "DetailType": "bench", "Detail": "{}"}

    def put():
        for n in range(0, size, 10):
            call("PutEvents", Entries=[{**entry, "EventBusName": arn} for arn in arns[n:n + 10]])

    put()
    yield
    yield timed(put)


def dead(node, size):
    """Targets in another cell that cannot be reached, with an event that waits for each."""
    parts = range(size // 50)
    arns = [f"arn:aws:events:{REGION}:{REMOTE}:event-bus/bus-{n}" for n in range(50)]

    def make(call, part):
        call("PutRule", Name=f"rule-{part}", EventPattern=PATTERN)
        for n in range(0, 50, 10):
            call("PutTargets", Rule=f"rule-{part}", Targets=[{"Id": f"t{n + k}", "Arn": arns[n + k]} for k in range(10)])

    node.each(parts, make)
    node.call("PutEvents", Entries=[{"Source": "bench", "DetailType": "bench", "Detail": "{}"}])
    threading.Event().wait(5)
    yield
    before, seconds = node.cpu_seconds(), 10
    threading.Event().wait(seconds)
    # Milliseconds of CPU time in each second.
    yield (node.cpu_seconds() - before) / seconds * 1000


def top(node, size):
    """Failing targets, as `busbar top` shows them."""
    make = lambda call, part: (
        call("PutRule", Name=f"rule-{part}", EventPattern=PATTERN),
        call("PutTargets", Rule=f"rule-{part}", Targets=[
            {"Id": f"t{n}", "Arn": f"arn:aws:sqs:{REGION}:{TENANT}:none-{part}-{n}"} for n in range(10)
        ]),
    )
    node.each(range(size // 10), make)
    node.call("PutEvents", Entries=[{"Source": "bench", "DetailType": "bench", "Detail": "{}"}])
    threading.Event().wait(5)
    yield
    yield timed(lambda: node.ask("/overview", "POST", {}), 9)


def queues(node, size):
    """Queues with a message each, among which `busbar dlq list` looks for dead letters."""
    def fill(call, number):
        url = call("createQueue", QueueName=f"queue-{number}")["QueueUrl"]
        call("sendMessage", QueueUrl=url, MessageBody="m")

    node.each(range(size), fill)
    yield
    yield timed(lambda: node.ask("/dead-letters", "POST", {}), 3)


def letters(node, size):
    """Dead letters, which `busbar dlq list` counts page by page."""
    node.queue("dead")
    arn = f"arn:aws:sqs:{REGION}:{TENANT}:"
    target = {"Id": "1", "Arn": arn + "none", "DeadLetterConfig": {"Arn": arn + "dead"}}
    node.call("PutRule", Name="rule", EventPattern=PATTERN)
    node.call("PutTargets", Rule="rule", Targets=[target])
    node.repeat(size // 10, "PutEvents", Entries=[{"Source": "bench", "DetailType": "bench", "Detail": "{}"}] * 10)

    def count():
        found, page = 0, {}
        while not page.get("isLast"):
            body = {"queue": arn + "dead", "action": "count", **({"after": page["cursor"]} if "cursor" in page else {})}
            page = json.loads(node.ask("/dead-letters", "POST", body)[1])
            found += sum(group["count"] for group in page["groups"])
        return found

    while count() < size:
        threading.Event().wait(0.5)
    yield
    yield timed(count, 3)


def wildcards(node, size):
    """One event of `size` bytes for 300 rules, whose wildcards nearly match."""
    def make(call, number):
        pattern = {"detail": {"text": [{"wildcard": f"*word{number % 10}*stop{number}*"}]}}
        call("PutRule", Name=f"rule-{number}", EventPattern=json.dumps(pattern))

    node.each(range(300), make)
    text = " ".join(f"word{n % 10} sto" for n in range(size // 10))[:size]
    entry = {"Source": "bench", "DetailType": "bench", "Detail": json.dumps({"text": text})}
    yield
    yield timed(lambda: node.call("PutEvents", Entries=[entry]), 5)


def certificates(node, size):
    """`busbar config check` with a certificate for many accounts."""
    accounts = [f"{100_000_000_000 + n}" for n in range(size)]
    place = lambda name: os.path.join(node.data, name)
    certs = node.options.certs
    names = ",".join([f"URI:spiffe://{DOMAIN}/cell/dev/node/dev-1"] + [f"DNS:{a}.account.{DOMAIN}" for a in accounts])
    with open(place("san.cnf"), "w", encoding="ascii") as file:
        file.write(f"[v]\nsubjectAltName=@n\nextendedKeyUsage=serverAuth,clientAuth\n[n]\n")
        for number, name in enumerate(names.split(",")):
            kind, _, value = name.partition(":")
            file.write(f"{kind}.{number}={value}\n")

    def openssl(*arguments):
        subprocess.run(["openssl", *arguments], check=True, capture_output=True)

    openssl("req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=dev-1",
            "-keyout", place("key.pem"), "-out", place("request.pem"))
    openssl("x509", "-req", "-in", place("request.pem"), "-CA", f"{certs}/ca.pem", "-CAkey", f"{certs}/ca.key", "-days", "2",
            "-CAcreateserial", "-CAserial", place("serial"), "-extfile", place("san.cnf"), "-extensions", "v",
            "-out", place("node.pem"))
    peers = {"host": "127.0.0.1", "port": 0, "roots": f"{certs}/ca.pem"}
    peers |= {"certificate": place("node.pem"), "key": place("key.pem")}
    file = place("many.json")
    with open(file, "w", encoding="utf-8") as out:
        json.dump({**node.configuration, "accounts": [{"id": a} for a in accounts], "trustDomain": DOMAIN, "peers": peers}, out)
    yield

    def check():
        done = subprocess.run([node.options.busbar, "config", "check", file], capture_output=True, text=True)
        # A certificate that others cannot take is refused with the reason, which takes as long.
        if done.returncode != 0 and "takes at most" not in done.stderr:
            raise SystemExit(f"the check failed: {(done.stdout + done.stderr)[:600]}")

    yield timed(check)


# The function, its usual size, and what is measured.
CASES = {
    "delayed": (delayed, 100_000, "GetQueueAttributes with so many delayed messages"),
    "expiry": (expiry, 100_000, "expiring so many messages; takes a minute longer"),
    "purge": (purge, 100_000, "PurgeQueue with so many messages"),
    "buses": (buses, 1_000, "a page of ListEventBuses with so many buses"),
    "metrics": (metrics, 1_000, "/metrics with so many buses"),
    "rules": (rules, 3_000, "the first event after a start with so many rules"),
    "targets": (targets, 3_000, "PutTargets and RemoveTargets with so many other targets"),
    "users": (users, 2_000, "a reload with so many users"),
    "policies": (policies, 1_000, "an event for each of so many buses with a policy"),
    "dead": (dead, 1_000, "CPU time in a second with so many dead targets"),
    "top": (top, 1_000, "what `busbar top` asks with so many failing targets"),
    "letters": (letters, 10_000, "counting so many dead letters"),
    "queues": (queues, 10_000, "what `busbar dlq list` asks with so many queues that have messages"),
    "wildcards": (wildcards, 100_000, "an event of so many bytes for 300 wildcards"),
    "certificates": (certificates, 1_000, "`config check` with so many accounts in the certificate"),
}


def measure(options, name, size):
    more = {}
    if name == "dead":
        peers = {"host": "127.0.0.1", "port": 0, "roots": f"{options.certs}/ca.pem"}
        peers |= {"certificate": f"{options.certs}/node.pem", "key": f"{options.certs}/node.key"}
        more = {"trustDomain": DOMAIN, "peers": peers}
    node = Node(options, **more)
    try:
        idle = node.memory_megabytes()
        steps = CASES[name][0](node, size)
        next(steps)
        node.probe.longest_ms()
        took = next(steps)
        # A call that waits now ends before the question.
        threading.Event().wait(0.05)
        return {"size": size, "ms": took, "mb": max(0, node.memory_megabytes() - idle), "wait_ms": node.probe.longest_ms()}
    finally:
        node.stop()
        shutil.rmtree(node.data, ignore_errors=True)


def compare(options, name):
    """Both sizes in turn: the median of each figure and of each ratio, and the longest wait of all rounds."""
    size, rounds = max(100, int(CASES[name][1] * options.part)), []
    for _ in range(options.rounds):
        print(f"measuring {name}: {CASES[name][2]}, {size} and {10 * size}", file=sys.stderr, flush=True)
        rounds.append((measure(options, name, size), measure(options, name, 10 * size)))
    found = {}
    for key, runs in zip(("usual", "large"), zip(*rounds)):
        found[key] = {figure: statistics.median(run[figure] for run in runs) for figure in ("size", "ms", "mb")}
        found[key]["wait_ms"] = max(run["wait_ms"] for run in runs)
    # Below a millisecond and below five megabytes everything is noise.
    found["time_ratio"] = statistics.median(large["ms"] / max(1, usual["ms"]) for usual, large in rounds)
    found["memory_ratio"] = statistics.median(large["mb"] / max(5, usual["mb"]) for usual, large in rounds)
    return found


def main():
    if sys.argv[1:2] == ["--probe"]:
        return probe(sys.argv[2])
    parser = argparse.ArgumentParser(prog="deploy/bench scale", description=__doc__)
    parser.add_argument("--busbar", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--certs", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--directory", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--json", action="store_true", help="one JSON object a line")
    known = [*CASES, *wide_cases.CASES]
    parser.add_argument("--cases", default=",".join(known), help=f"some of {', '.join(known)}; `wide` is those from lists on; all without it")
    parser.add_argument("--part", type=float, default=1, help="a part of the usual sizes, such as 0.1 for a quick look (1)")
    parser.add_argument("--rounds", type=int, default=1, help="measurements of each case; the longest wait of all counts (1)")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    chosen = [name for word in options.cases.split(",") for name in (wide_cases.CASES if word == "wide" else [word])]
    if unknown := [name for name in chosen if name not in known]:
        parser.error(f"there is no case {', '.join(unknown)}")
    os.makedirs(options.directory, exist_ok=True)
    run_dimensions(options, [name for name in chosen if name in CASES])
    wide = wide_cases.Options(
        os.path.abspath(options.busbar), pathlib.Path(options.directory), options.part, options.rounds, options.json, MOST_TIMES
    )
    wide_cases.run(wide, [name for name in chosen if name in wide_cases.CASES])


def run_dimensions(options, chosen):
    if chosen and not options.json:
        print("case          usual ms   times 10  ratio  usual MB   times 10  ratio  longest wait ms  reached", flush=True)
    for name in chosen:
        found = compare(options, name)
        usual, large, time_ratio, memory_ratio = (found[key] for key in ("usual", "large", "time_ratio", "memory_ratio"))
        wait = max(usual["wait_ms"], large["wait_ms"])
        reached = time_ratio <= MOST_TIMES and memory_ratio <= MOST_TIMES and wait <= MOST_WAIT_MS
        if options.json:
            found = {"benchmark": "scale", "case": name, "usual": usual, "large": large, "time_ratio": round(time_ratio, 2)}
            print(json.dumps({**found, "memory_ratio": round(memory_ratio, 2), "reached": reached}), flush=True)
            continue
        print(
            f"{name:12}  {usual['ms']:8.1f}  {large['ms']:9.1f}  {time_ratio:5.1f}  {usual['mb']:8.1f}  {large['mb']:9.1f}  "
            f"{memory_ratio:5.1f}  {wait:15.1f}  {'yes' if reached else 'no'}",
            flush=True,
        )


main()
