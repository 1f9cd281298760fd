"""A backup in a directory, restored beside an original with `offsite`: first as a trial, and then promoted.

The argument is `cell` for the cell of `busbar init`, or `single` for a single node with the package's configuration.
"""

import json
import re
import shutil
import sys

import boto3
import buckets
import harness
import installed_hosts
import namespaces
import yaml
from botocore.config import Config
from harness import REGION, A, check, equal, part, until
from installed_hosts import USER, WORK, Host

IS_CELL = sys.argv[1] == "cell"
UNIT = "hub" if IS_CELL else "main"
CONFIG = f"/etc/busbar/{UNIT}.yaml"
BACKUP = f"lib/busbar-backups/{UNIT}/first"
PROMOTE = f"sudo busbar promote --config {CONFIG}"


def sqs(host):
    """A single node has no TLS, and listens on loopback."""
    url = f"https://{host.place.host}" if IS_CELL else f"http://127.0.0.1:{port}"
    authority = str(host.etc / "busbar/hub.ca.pem") if IS_CELL else None
    retries = Config(retries={"total_max_attempts": 8, "mode": "standard"})
    return boto3.Session(*key, region_name=REGION).client("sqs", endpoint_url=url, verify=authority, config=retries)


def await_status(host, text):
    until(f"the status says {text}", lambda: text in host.attempt("sudo busbar backup --status")[1], 60)


def restore(host):
    shutil.copytree(original.root / BACKUP, host.root / BACKUP)
    host.run(f"sudo busbar kit restore {WORK}/offsite.kit --alone --replace {f'--address {host.place.host}' if IS_CELL else ''}")
    printed = host.run(f"sudo -u busbar busbar restore /var/{BACKUP} --config {CONFIG}")
    check(f"run `busbar promote --config {CONFIG}`" in printed, printed)


installed_hosts.prepare("")
original, trial, late = (Host(namespaces.Place(number)) for number in (1, 2, 3))
bucket = buckets.Fake(host=namespaces.HUB)

part("a node with a continuous backup, its kit, and a backup in a directory")
original.run(f"sudo busbar init --address {original.place.host}" if IS_CELL else "sudo busbar tenant add 123456789012")
file, secret = original.etc / f"busbar/{UNIT}.yaml", original.etc / "busbar/bucket.secret"
secret.write_text(buckets.SECRET)
shutil.chown(secret, USER)
secret.chmod(0o600)
section = bucket.section(credentials={"id": buckets.KEY_ID, "secretFile": "/etc/busbar/bucket.secret"}, intervalSeconds=1)
file.write_text(f"{file.read_text()}\noffsite: {json.dumps(section)}\n")
port = yaml.safe_load(file.read_text())["listeners"][0]["port"]
original.run(f"sudo systemctl start busbar@{UNIT}")
await_status(original, ": current\n")
key = re.findall(r"(?:aws_access_key_id|aws_secret_access_key) *= *(\S+)", original.run(f"sudo busbar tenant add {A} --config {CONFIG}"))
with original.place:
    sqs(original).create_queue(QueueName="orders")
original.run(f"sudo busbar kit write {WORK}/offsite.kit --config {CONFIG}")
original.run(f"sudo busbar backup /var/{BACKUP}")
original.kill()

part("a trial serves at its own address, and writes nothing to the bucket")
restore(trial)
checkpoints = {name for name in bucket.objects() if "/checkpoints/" in name}
trial.run(f"sudo systemctl start busbar@{UNIT}")
await_status(trial, "stop it and run `busbar promote`")
check("set `offsite: {suspended: true}`" in trial.attempt("sudo busbar doctor")[1])
with trial.place:
    sqs(trial).send_message(QueueUrl="orders", MessageBody="before the promotion")
status, _, error = trial.attempt(PROMOTE)
check(status == 1 and "stop the node first" in error, error)
equal({name for name in bucket.objects() if "/checkpoints/" in name}, checkpoints)

part("it is promoted after it has served, and keeps what it has acknowledged")
trial.kill()
first_epoch = int(re.search(r"incarnation (\d+)-", trial.run(f"{PROMOTE} --start"))[1])
await_status(trial, ": current\n")
with trial.place:
    equal(harness.receive(sqs(trial), "orders")["Body"], "before the promotion")
check("is promoted already" in trial.run(PROMOTE))
trial.kill()

part("a backup from before that promotion takes a later epoch, also after its node has learned of it")
restore(late)
late.run(f"sudo systemctl start busbar@{UNIT}")
until("it is superseded", (late.root / f"lib/busbar/{UNIT}/superseded").exists, 60)
late.kill()
check(int(re.search(r"incarnation (\d+)-", late.run(f"{PROMOTE} --start"))[1]) > first_epoch)
await_status(late, ": current\n")
with late.place:
    sqs(late).get_queue_url(QueueName="orders")
printed = late.run(f"sudo busbar backup verify {bucket.url} --config {CONFIG}")
check("is whole" in printed, printed)
