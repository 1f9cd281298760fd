"""Restores from a bucket as docs/operations/disaster-recovery.md says: a rehearsal, a standby, and an earlier time on another host.

The argument is `cell` for the cell of `busbar init`, or `single` for a single node with the package's configuration.
"""

import atexit
import datetime
import json
import re
import shutil
import subprocess
import sys
import time

import boto3
import buckets
import harness
import installed_hosts
import namespaces
import yaml
from botocore.config import Config
from harness import REGION, A, B, check, equal, fails, part, until
from installed_hosts import USER, WORK, Host

IS_CELL = sys.argv[1] == "cell"
UNIT = "hub" if IS_CELL else "main"
CONFIG = f"/etc/busbar/{UNIT}.yaml"


def stamp(seconds):
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def client(service, host, key):
    """A single node has no TLS, and listens on loopback."""
    session = boto3.Session(*key, region_name=REGION)
    url = f"https://{host.place.host}" if IS_CELL else f"http://127.0.0.1:{port}"
    authority = str(host.etc / "busbar/hub.ca.pem") if IS_CELL else None
    return session.client(service, endpoint_url=url, verify=authority, config=Config(retries={"total_max_attempts": 8, "mode": "standard"}))


def key_in(text):
    return re.findall(r"(?:aws_access_key_id|aws_secret_access_key) *= *(\S+)", text)


def mark(sqs, queue):
    """Sends messages until the standby has all that was done before, and returns a time between that and whatever follows."""
    moment = int(time.time()) + 2

    def has_passed():
        sqs.send_message(QueueUrl=queue, MessageBody="mark")
        point = json.loads((standby.root / f"lib/busbar/{UNIT}/unpromoted").read_text()).get("reached")
        return point and int(point.split("-")[-1], 16) > (moment + 2) * 1000

    until("the standby is current", has_passed, 60)
    return stamp(moment)


def follow():
    log = standby.home / "follow.log"
    with log.open("w") as out:
        command = f"exec {installed_hosts.AS_USER} --pdeathsig KILL busbar restore {bucket.url} --config {CONFIG} --follow"
        process = standby.start(command, stdout=out, stderr=subprocess.STDOUT)
    atexit.register(process.kill)
    until("it follows", lambda: check(process.poll() is None, log.read_text()) or "Following" in log.read_text(), 60)
    return process, log


installed_hosts.prepare("")
original, standby, target = (Host(namespaces.Place(number)) for number in (1, 2, 3))
bucket = buckets.Fake(host=namespaces.HUB)
moved = {host: f"--address {host.place.host}" if IS_CELL else "" for host in (standby, target)}

part("a node with a continuous backup, and its kit")
if IS_CELL:
    original.run(f"sudo busbar init --address {original.place.host}")
else:
    original.run("sudo busbar tenant add 123456789012")
file, secret = original.etc / f"busbar/{UNIT}.yaml", original.etc / "busbar/bucket.secret"
secret.write_text(buckets.SECRET)
shutil.chown(secret, USER)
secret.chmod(0o600)
section = bucket.section(credentials={"id": buckets.KEY_ID, "secretFile": "/etc/busbar/bucket.secret"}, intervalSeconds=1)
file.write_text(f"{file.read_text()}\noffsite: {json.dumps(section)}\n")
port = yaml.safe_load(file.read_text())["listeners"][0]["port"]
original.run(f"sudo systemctl start busbar@{UNIT}")
until("it serves", lambda: original.attempt("sudo busbar encryption status")[0] == 0, 60)
root = key_in(original.run(f"sudo busbar tenant add {A} --config {CONFIG}"))
gone = key_in(original.run(f"sudo busbar tenant add {B} --config {CONFIG}"))
original.run(f"sudo busbar kit write {WORK}/offsite.kit --config {CONFIG}")
until("a checkpoint", lambda: any("/checkpoints/" in name for name in bucket.objects()), 60)

part("a rehearsal installs nothing, and only reads the bucket")
printed = target.run(f"busbar backup verify {bucket.url} --kit {WORK}/offsite.kit")
printed += target.run(f"busbar recover {bucket.url} --kit {WORK}/offsite.kit --rehearse --scratch {target.home}")
check("is whole" in printed and "The store opens" in printed, printed)
equal([*target.home.iterdir(), *(target.etc / "busbar").glob("bucket*")], [])

part("a standby follows, also after it was killed")
standby.run(f"sudo busbar kit restore {WORK}/offsite.kit --alone --replace {moved[standby]}")
follower, log = follow()
with original.place:
    sqs, iam = client("sqs", original, root), client("iam", original, root)
    orders, marks = (sqs.create_queue(QueueName=name)["QueueUrl"] for name in ("orders", "marks"))
    sqs.send_message(QueueUrl=orders, MessageBody="before the mistake")
    iam.create_user(UserName="ada")
    former = iam.create_access_key(UserName="ada")["AccessKey"]
    before = mark(sqs, marks)
follower.kill()
follower.wait()
follower, log = follow()
check("Continuing" in log.read_text(), log.read_text())

part("a mistake, and then revocations")
original.run(f"sudo busbar tenant remove {B} --yes --config {CONFIG}")
if IS_CELL:
    original.run("sudo busbar cluster keys rotate --admin http://127.0.0.1:9090")
with original.place:
    sqs.purge_queue(QueueUrl=orders)
    present = iam.create_access_key(UserName="ada")["AccessKey"]
    iam.delete_access_key(UserName="ada", AccessKeyId=former["AccessKeyId"])
    mark(sqs, marks)
original.kill()

part("another host goes back in time, and serves only after its promotion")
target.run(f"sudo busbar kit restore {WORK}/offsite.kit --replace {'--alone' if IS_CELL else ''} {moved[target]}")
printed = target.run(f"sudo busbar restore {bucket.url} --config {CONFIG} --until {before}")
print(printed)
check(all(text in printed for text in (before, f"not hosted: {B}", former["AccessKeyId"], "cannot know")), printed)
status, _, error = target.attempt(f"sudo -u busbar busbar serve --config {CONFIG}")
check(status == 1 and "is not promoted" in error, error)
target.run(f"sudo busbar promote --config {CONFIG} --start")
with target.place:
    equal(harness.receive(client("sqs", target, root), orders)["Body"], "before the mistake")
    check(client("sts", target, (present["AccessKeyId"], present["SecretAccessKey"])).get_caller_identity()["Arn"].endswith("/ada"))
    for key in (gone, (former["AccessKeyId"], former["SecretAccessKey"])):
        fails("InvalidClientTokenId", "", client("sts", target, key).get_caller_identity)
status, _, error = target.attempt(f"sudo busbar restore {bucket.url} --config {CONFIG}")
check(status == 1 and "stop the node first" in error, error)
status, _, error = target.attempt(f"sudo busbar restore {bucket.url} --config {CONFIG} --follow")
check(status == 1 and ("already has a store" in error or "former data of a cell" in error), error)

if IS_CELL:
    part("it has the rotated gossip key, and keeps its own address through a renewal")
    equal(*((host.root / "lib/busbar/hub/gossip.keys").read_text() for host in (target, original)))
    target.run("sudo busbar tenant add 777788889999")
    with target.place:
        equal(client("sts", target, root).get_caller_identity()["Account"], A)

part("the standby follows the promoted cell, and a promotion ends it")
with target.place:
    mark(client("sqs", target, root), marks)
target.kill()
check("to incarnation " in standby.run(f"sudo busbar promote --config {CONFIG} --start"))
equal(follower.wait(60), 0, log.read_text())
with standby.place:
    equal(client("sts", standby, root).get_caller_identity()["Account"], A)
