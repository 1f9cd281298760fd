"""What the scripts of the end-to-end tests share: clients of a running node, and checks."""

import contextlib
import functools
import itertools
import json
import os
import signal
import sys
import threading
import time
import urllib.request
from collections.abc import Iterator

import boto3
import botocore.session
from botocore.config import Config
from botocore.exceptions import ClientError

A = "111122223333"
B = "444455556666"
FURTHER_SENDERS = ("777788889999", "222233334444", "333344445555", "555566667777", "123412341234", "100000000001", "100000000002")
REGION = "us-east-1"
ENDPOINT = os.environ.get("BUSBAR_ENDPOINT", "")
WORK = os.environ["BUSBAR_WORK"]
LONG = os.environ.get("BUSBAR_LONG") == "1"
# The factor by which deadlines are extended for nodes with a sanitizer.
SLOWDOWN = int(os.environ.get("BUSBAR_SLOWDOWN", "1"))
# Whether the machine is idle, so that upper bounds on time apply: `deploy/bench timing`.
TIMED = os.environ.get("BUSBAR_TIMING") == "1"
# Otherwise, no wait for a condition gives up sooner than this.
HANG_SECONDS = 0 if TIMED else 120 * SLOWDOWN
# The factor for the timeouts of single requests.
PATIENCE = SLOWDOWN * (1 if TIMED else 4)

# Programs that the scripts start act on these signals, also if the tests were started in the background or with nohup.
for number in (signal.SIGHUP, signal.SIGINT):
    if signal.getsignal(number) == signal.SIG_IGN:
        signal.signal(number, signal.SIG_DFL)

# Each session would parse the models of AWS's services again, which takes longer than most calls.
botocore.session.create_loader = functools.cache(botocore.session.create_loader)

_once = Config(retries={"total_max_attempts": 1}, connect_timeout=5 * PATIENCE, read_timeout=40 * PATIENCE)


def client(service, profile, endpoint=None, **options):
    """A client of the account `profile`; it does not retry, so that tests see each answer."""
    session = boto3.Session(profile_name=profile)
    return session.client(service, endpoint_url=endpoint or ENDPOINT, config=_once, **options)


def patient_session(*arguments, **options):
    """A `boto3.Session` whose clients retry for some seconds. By default they give up within 150 ms, before a restart or a move ends."""
    core = botocore.session.get_session()
    core.set_default_client_config(Config(retries={"mode": "legacy"}))
    return boto3.Session(*arguments, botocore_session=core, **options)


def rounds(normal: int, long: int) -> int:
    """How often to repeat a fault: by default, or with `deploy/test --long`. BUSBAR_ROUNDS overrides both."""
    return int(os.environ.get("BUSBAR_ROUNDS", long if LONG else normal))


def bus_arn(account, name):
    return f"arn:aws:events:{REGION}:{account}:event-bus/{name}"


def rule_arn(account, rule, bus="default"):
    path = rule if bus == "default" else f"{bus}/{rule}"
    return f"arn:aws:events:{REGION}:{account}:rule/{path}"


def queue_arn(account, name):
    return f"arn:aws:sqs:{REGION}:{account}:{name}"


def events_may_send(queue, *rules):
    """A queue policy that lets rules send; without any, those of its own account and of the usual accounts of scenarios."""
    statement = {
        "Effect": "Allow",
        "Principal": {"Service": "events.amazonaws.com"},
        "Action": "sqs:SendMessage",
        "Resource": queue,
    }
    if rules:
        statement["Condition"] = {"ArnEquals": {"aws:SourceArn": list(rules)}}
    else:
        accounts = {queue.split(":")[4], A, B, *FURTHER_SENDERS}
        statement["Condition"] = {"StringEquals": {"aws:SourceAccount": sorted(accounts)}}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def make_queue(sqs, account, name, *rules, policy=True, **attributes):
    """Creates a queue that rules may send to; returns its URL."""
    url = sqs.create_queue(QueueName=name, Attributes=attributes)["QueueUrl"]
    if policy:
        text = events_may_send(queue_arn(account, name), *rules)
        sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": text})
    return url


def entry(number, bus=None, source="shop", detail_type="order", **detail):
    """One entry of PutEvents."""
    value = {"Source": source, "DetailType": detail_type, "Detail": json.dumps({"number": number, **detail})}
    if bus:
        value["EventBusName"] = bus
    return value


def put(events, *entries):
    """Puts entries that must all be accepted; returns their ids."""
    answer = events.put_events(Entries=list(entries))
    check(answer["FailedEntryCount"] == 0, answer)
    return [e["EventId"] for e in answer["Entries"]]


def receive(sqs, url, wait=10, **options):
    """One message, which is deleted; fails when none comes."""
    deadline = time.monotonic() + (HANG_SECONDS if wait else 0)
    for polls in itertools.count(1):
        answer = sqs.receive_message(
            QueueUrl=url, WaitTimeSeconds=wait, MessageAttributeNames=["All"], MessageSystemAttributeNames=["All"], **options
        )
        if "Messages" in answer:
            break
        check(polls < SLOWDOWN or time.monotonic() < deadline, f"no message in {url} within {wait * polls} s")
    message = answer["Messages"][0]
    # A busy machine delays a delivery. It does not excuse a message that stayed hidden until its visibility timeout.
    check(polls <= SLOWDOWN or message["Attributes"]["ApproximateReceiveCount"] == "1", f"hidden for more than {wait} s:", message)
    sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
    return message


def expect_nothing(sqs, url, wait=1):
    answer = sqs.receive_message(QueueUrl=url, WaitTimeSeconds=wait)
    check("Messages" not in answer, f"unexpected in {url}: {answer.get('Messages')}")


def drain(sqs, url, wait=2, at_least=0):
    """Receives and deletes until `at_least` messages have come and the queue stays empty for `wait` seconds; returns the bodies."""
    bodies = []
    deadline = time.monotonic() + HANG_SECONDS
    while True:
        messages = sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=wait).get("Messages")
        if not messages:
            if len(bodies) < at_least and time.monotonic() < deadline:
                continue
            return bodies
        bodies += [m["Body"] for m in messages]
        gone = [{"Id": str(i), "ReceiptHandle": m["ReceiptHandle"]} for i, m in enumerate(messages)]
        failed = sqs.delete_message_batch(QueueUrl=url, Entries=gone).get("Failed")
        check(not failed, failed)


def plain(answer):
    """An answer without its metadata, and with values that JSON can hold."""
    answer.pop("ResponseMetadata", None)
    return json.loads(json.dumps(answer, default=lambda v: v.hex() if isinstance(v, bytes) else v.timestamp()))


def buses(events, key, found):
    """Notes all buses, rules and targets of an account with their tags."""
    found[f"{key} buses"] = plain(events.list_event_buses())
    for bus in found[f"{key} buses"]["EventBuses"]:
        name, place = bus["Name"], f"{key} bus {bus['Name']}"
        found[place] = plain(events.describe_event_bus(Name=name))
        found[f"{place} tags"] = plain(events.list_tags_for_resource(ResourceARN=bus["Arn"]))
        found[f"{place} rules"] = plain(events.list_rules(EventBusName=name))
        for rule in found[f"{place} rules"]["Rules"]:
            at = f"{place} rule {rule['Name']}"
            found[at] = plain(events.describe_rule(Name=rule["Name"], EventBusName=name))
            found[f"{at} targets"] = plain(events.list_targets_by_rule(Rule=rule["Name"], EventBusName=name))
            found[f"{at} tags"] = plain(events.list_tags_for_resource(ResourceARN=rule["Arn"]))


def queue_urls(sqs):
    """The URL of each queue, by name. URLs contain the port of the node, so they are not part of the expected contents."""
    return {url.rpartition("/")[2]: url for url in sqs.list_queues().get("QueueUrls", [])}


def queue_settings(sqs, url):
    """The attributes as they are stored, also those that have no effect on this node. boto3 drops Busbar's field for those."""

    def add(http_response, parsed, **_):
        parsed.get("Attributes", {}).update(json.loads(http_response.content).get("IneffectiveAttributes", {}))

    sqs.meta.events.register("after-call.sqs.GetQueueAttributes", add)
    try:
        return plain(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"]))["Attributes"]
    finally:
        sqs.meta.events.unregister("after-call.sqs.GetQueueAttributes", add)


def queues(sqs, key, found):
    """Notes all queues of an account with their attributes and tags."""
    urls = queue_urls(sqs)
    found[f"{key} queues"] = list(urls)
    for name, url in urls.items():
        place = f"{key} queue {name}"
        found[place] = queue_settings(sqs, url)
        found[f"{place} tags"] = plain(sqs.list_queue_tags(QueueUrl=url))
        sources = sqs.list_dead_letter_source_queues(QueueUrl=url)["queueUrls"]
        found[f"{place} sources"] = [source.rpartition("/")[2] for source in sources]


def check(condition, *details):
    if not condition:
        raise AssertionError(" ".join(str(d) for d in details) or "check failed")


def timing(condition, *details):
    """Checks what holds only on an idle machine. The test needs the marker `timed`."""
    check(condition or not TIMED, *details)


def equal(found, expected, what=""):
    check(found == expected, f"{what}: found {found!r}, expected {expected!r}")


def fails(code, text, call, **arguments):
    """Calls, and checks the code and a part of the text of the failure; returns the failure."""
    try:
        answer = call(**arguments)
    except ClientError as failure:
        error = failure.response["Error"]
        check(error["Code"] == code, f"code {error['Code']}, expected {code}; message: {error.get('Message')}")
        check(text in error["Message"], f"message {error['Message']!r}, expected {text!r}")
        return failure
    raise AssertionError(f"expected {code}, got {answer}")


def page(path, endpoint=None):
    """Status and text of a page such as /readyz."""
    try:
        with urllib.request.urlopen((endpoint or ENDPOINT) + path, timeout=10 * PATIENCE) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as failure:
        return failure.code, failure.read().decode()


def metrics(endpoint=None):
    """The metrics page as a dictionary from series to number."""
    lines = page("/metrics", endpoint)[1].splitlines()
    return {line.rpartition(" ")[0]: int(line.rpartition(" ")[2]) for line in lines if line and line[0] != "#"}


def until(what, condition, seconds=20):
    """Asks again and again until `condition` gives something true, and returns it. `seconds` is what an idle machine may take."""
    pause = threading.Event()
    began = time.monotonic()
    for tries in itertools.count(1):
        asked = time.monotonic()
        value = condition()
        if value:
            return value
        now = time.monotonic()
        check(tries * 0.05 < seconds * SLOWDOWN or now - began < HANG_SECONDS, f"{what}: not within {now - began:.0f} s")
        # A costly question, such as a command, must leave the CPU to what it waits for.
        pause.wait(0.05 if TIMED else min(max(0.05, now - asked), 0.25))


@contextlib.contextmanager
def variables(**values: str) -> Iterator[None]:
    """Sets environment variables for the programs started in a `with` block. Libraries that are already preloaded stay so."""
    former = {name: os.environ[name] for name in values if name in os.environ}
    if "LD_PRELOAD" in former:
        values["LD_PRELOAD"] += " " + former["LD_PRELOAD"]
    os.environ.update(values)
    try:
        yield
    finally:
        for name in values:
            del os.environ[name]
        os.environ.update(former)


def part(name):
    """Announces a part of a script; the last one tells where a failure is."""
    print(f"- {name}", file=sys.stderr)
