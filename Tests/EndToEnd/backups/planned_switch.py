"""The original of a planned switch stops, serves again if the standby fails, and loses nothing that it has acknowledged."""

import contextlib
import itertools
import os
import re
import shutil
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import buckets
import harness
import installed_hosts
import namespaces
from botocore.exceptions import BotoCoreError, ClientError
from harness import A, check, equal, part, until
from installed_hosts import WORK, Host
from recovery_scene import await_upload, bucket_options, client, eventually

installed_hosts.prepare("")
first, second, third, standby = (Host(namespaces.Place(number)) for number in range(1, 5))
bucket = buckets.Fake(page_size=1000, host=namespaces.HUB)
RECOVER = f"busbar recover {bucket.url} --kit {WORK}/hub.kit --address {standby.place.host} {bucket_options(bucket)} --planned --set-aside --start --yes"
# The standby's node ends with the thread that has started it.
pool = ThreadPoolExecutor(1)
numbers, acknowledged = itertools.count(), set()


def queues(host):
    return client(tenant, "sqs", f"https://{host.place.host}")


def is_acknowledged(sqs):
    with contextlib.suppress(BotoCoreError, ClientError):
        sqs.send_message(QueueUrl="kept", MessageBody=(body := str(next(numbers))))
        acknowledged.add(body)
        return True
    return False


def switch(host, at_record, recover=RECOVER):
    """Runs the command while a client writes to a host. `at_record` runs when the standby stores its record, and returns a fault."""
    sqs, is_asked, decided, fault = queues(host), threading.Event(), threading.Event(), None

    def hold(operation, name):
        if operation != "PUT" or not re.fullmatch(r"incarnations/\w+-\w+", name):
            return None
        is_asked.set()
        decided.wait(240)
        return fault

    bucket.faults = hold
    command = pool.submit(standby.attempt, recover)
    try:
        while not is_asked.wait(0.2):
            check(not command.done(), command.done() and command.result())
            is_acknowledged(sqs)
        check(not is_acknowledged(sqs), "the original still serves")
        fault = at_record()
    finally:
        decided.set()
    status, out, err = command.result()
    return status, out + err


def await_service(host):
    sqs = queues(host)
    until("the original serves again", lambda: time.sleep(1) or is_acknowledged(sqs), 180)


def start_without_the_bucket():
    first.stop()
    file = first.etc / "busbar/hub.yaml"
    text = file.read_text()
    file.write_text(text + "\noffsite: {suspended: true}\n")
    first.run("systemctl start busbar@hub")
    await_service(first)
    file.write_text(text)
    first.run("systemctl restart busbar@hub")
    await_service(first)


def lose_the_leader():
    check("stopped serving for a planned switch" in first.attempt("busbar backup --status")[1])
    first.stop()
    await_service(second)
    first.run("systemctl start busbar@hub")


part("a single node serves again when the standby has been silent for two minutes")
first.run(f"busbar init --address {first.place.host} --kit {WORK}/hub.kit --start")
shutil.copy(first.etc / "busbar/hub.ca.pem", WORK / "clients.pem")
first.run(f"busbar backup enable {bucket.url} {bucket_options(bucket)}")
tenant = first.run(f"busbar tenant add {A}")
queues(first).create_queue(QueueName="kept")
await_upload(first)
status, printed = switch(first, lambda: "deny")
check(status == 1 and "AccessDenied" in printed, printed)
await_service(first)

part("a stopped node whose backup is suspended serves, and withdraws the switch at its next start with the bucket")
await_upload(first)
status, printed = switch(first, start_without_the_bucket)
check(status == 1 and "withdrawn" in printed, printed)

part("the next leader of a cell withdraws the switch, and the standby's late record is void")
for host in (second, third):
    host.run(f"busbar join {first.run('busbar cell invite').strip()} --start")
eventually(first, "busbar cell status && echo whole", "^whole")
await_upload(first)
status, printed = switch(second, lose_the_leader)
check(status == 1 and "withdrawn" in printed and not standby.is_running, printed)
await_service(second)

part("an attempt is killed after the cell has stopped")
await_upload(second)


def kill_at_ready(operation, name):
    if operation == "GET" and re.fullmatch(r"incarnations/\w+-\w+-\w+-0*4-\w+", name):
        bucket.faults = lambda _operation, _name: None
        os.kill(int((WORK / "recover.pid").read_text()), signal.SIGKILL)


bucket.faults = kill_at_ready
status, out, err = standby.attempt(f"sh -c 'echo $$ > {WORK}/recover.pid; exec {RECOVER}'")
check(status != 0 and "Waiting for the original" in out, out, err)

part("the next attempt cancels that one, and gets all that the cell has acknowledged")
status, printed = switch(second, lambda: None, RECOVER.replace(" --set-aside", ""))
check(status == 0 and "Cancelled the interrupted switch" in printed, printed)
equal(acknowledged - set(harness.drain(queues(standby), "kept", at_least=len(acknowledged))), set(), "lost in the switch")
for host in (first, second, third):
    eventually(host, "busbar doctor", "superseded")
