"""Follows the installation page on four hosts, kills the leader, and then restores the lost cell in single steps.

With an argument, certificates last that many seconds: each is renewed twice under load, and those of the kit have expired at the restore.
"""

import atexit
import configparser
import json
import os
import re
import shutil
import ssl
import sys
import time
import urllib.request

import boto3
import cluster
import harness
import installed_hosts
import namespaces
import pages
from botocore.config import Config
from harness import REGION, A, check, entry, equal, part, put
from installed_hosts import ROOT, USER, WORK, Host

NAME = "busbar.example.com"
URL = f"https://{NAME}"
LIFETIME = int(sys.argv[1]) if sys.argv[1:] else None
HANDLER = 'def handler(event, context):\n    open(f"invoked-{event[\'detail\'][\'number\']}", "w").close()\n'


def commands(page, title, step=0):
    """The commands of a section, or of a step in it, each with the place that the comment before it names."""
    found = [block for block in pages.blocks(title, pages.sections(f"docs/{page}")[title]) if block.step == step]
    check(found, f"'{title}' has no commands")
    return [(block.where, line.replace("10.0.0.", "10.99.0.")) for block in found for line in block.text.splitlines()]


def eventually(what, attempt, seconds=60):
    """Repeats a slow attempt until it returns no problem."""
    deadline = time.monotonic() + seconds * harness.SLOWDOWN
    while problem := attempt():
        check(time.monotonic() < deadline, what, problem)


def findings(host):
    found = json.loads(host.attempt("sudo busbar doctor --json")[1])["findings"]
    # A node sees only the end of another cell's certificate, and warns days before it.
    return [one for one in found if not (LIFETIME and one["problem"].startswith("its certificate is valid until"))]


def leader():
    found = re.search(r"^hub-(\d) +active", members[0].run("sudo busbar cell status"), re.MULTILINE)
    return members[int(found[1]) - 1]


def expect_invocation(number):
    put(events, entry(number))
    harness.until(f"the worker gets event {number}", (client.home / f"invoked-{number}").exists, 60)


installed_hosts.prepare("".join(f"10.99.0.{n} {NAME}\n" for n in (1, 2, 3)))
titles = ["the first machine", "the second machine", "the third machine", "the edge", "a client"]
hosts = {title: Host(namespaces.Place(n + 1)) for n, title in enumerate(titles)}
*members, edge, client = hosts.values()

part("at most ten commands, and no edited file")
steps, token, printed = commands("operations/installation.md", "Install a cell"), "", {}
check(len(steps) <= 10 and all(line.startswith("sudo busbar ") for _, line in steps), steps)
options = f"--certificate-seconds {LIFETIME}" if LIFETIME else ""
for where, line in steps:
    part(f"{where}: {line}")
    printed[line.split()[2]] = output = hosts[where].run(line.replace("TOKEN", token).replace(" init ", f" init {options} "))
    if " invite" in line:
        token = output.strip()
check(all(text in printed["init"] for text in ("hub.kit", "busbar cell invite", "busbar tenant add")), printed["init"])
check(re.search(r"^shop-7 .*connected", members[0].run("sudo busbar edge list"), re.MULTILINE))

part("the root's key is only in the kit, and a second init changes nothing")
kit = shutil.move(members[0].home / "hub.kit", WORK / "hub.kit")
secret = json.loads(kit.read_text())["kit"]["authority"]["key"].splitlines()[2].encode()
for host in members:
    files = list((host.etc / "busbar").glob("hub.*"))
    check(all(file.stat().st_uid == USER and (file.stat().st_mode & 0o77 == 0) != (file.name == "hub.ca.pem") for file in files), files)
    check(not any(secret in file.read_bytes() for file in files + list((host.root / "lib/busbar/hub").glob("*.*")) if file.is_file()))
status, _, error = members[0].attempt(steps[0][1])
check(status == 1 and "hub.yaml exists" in error and not (members[0].home / "hub.kit").exists(), error)

part("aws, a worker and the console connect over TLS")
key = dict(re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", printed["tenant"]))
profiles = configparser.ConfigParser()
profiles["profile shop"] = {**key, "region": REGION}
(client.home / ".aws").mkdir()
with (client.home / ".aws/config").open("w") as file:
    profiles.write(file)
authority = str(shutil.copy(members[2].etc / "busbar/hub.ca.pem", client.home))
os.environ["PATH"] = f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"
eventually("doctor is clean", lambda: findings(members[0]))
checks = commands("operations/installation.md", "Check that it works")
outputs = {where: hosts[where].run("\n".join(line for place, line in checks if place == where)) for where in dict(checks)}
equal(json.loads(outputs["a client"])["Account"], A)
session = boto3.Session(**key, region_name=REGION)
retries = Config(retries={"total_max_attempts": 10, "mode": "standard"})
events, sqs = (session.client(name, endpoint_url=URL, verify=authority, config=retries) for name in ("events", "sqs"))
cluster.route(events, A, "default", "note", f"arn:aws:lambda:{REGION}:{A}:function:note")
(client.home / "app.py").write_text(HANDLER)
run = f"busbar function run --name note --handler app.handler --endpoint {URL} -- {sys.executable} {ROOT}/deploy/examples/bootstrap.py"
worker = client.start(f"AWS_PROFILE=shop AWS_CA_BUNDLE={authority} exec {run}")
atexit.register(worker.kill)
expect_invocation(1)
# Python verifies this strictly by default since version 3.13.
strict = ssl.create_default_context(cafile=authority)
strict.verify_flags |= ssl.VERIFY_X509_STRICT
for name in [NAME] + [host.place.host for host in members]:
    with urllib.request.urlopen(f"https://{name}/console/", context=strict, timeout=30) as page:
        check("<html" in page.read().decode(), name)

if LIFETIME:
    part("every certificate is renewed twice, and no call fails")
    files = [host.root / "lib/busbar/hub" / name for host in members for name in ("node.pem", "api.pem")]
    seen = {file: set() for file in [*files, edge.root / "lib/busbar/shop-7/node.pem"]}
    # Each call has a new connection, and so verifies the present certificate.
    once = Config(retries={"total_max_attempts": 1})
    callers = [session.client("events", endpoint_url=f"https://{host.place.host}", verify=authority, config=once) for host in members]
    end = time.monotonic() + 1.2 * LIFETIME
    while time.monotonic() < end:
        for caller in callers:
            put(caller, entry(0))
            caller.close()
        for file, versions in seen.items():
            versions.add(file.read_text())
    equal([str(file) for file, versions in seen.items() if len(versions) < 3], [], "not renewed twice")
    expect_invocation(3)

part("the leader is killed")
victim = leader()
victim.kill()
expect_invocation(2)
victim.run("sudo systemctl start busbar@hub")
for host in [*members, edge]:
    eventually(f"doctor is clean on {host.place.host}", lambda host=host: findings(host))

part("the cell is restored on the same machines, and not on its first one")
members[0].attempt("sudo busbar cell hand-over hub-3")
eventually("hub-3 leads", lambda: members[0].attempt("sudo busbar cell status")[0] or leader() is not members[2])
members[2].run("sudo busbar backup /var/lib/busbar-backups/hub/same")
for host in members:
    host.kill()
for host in members:
    if host is not members[2]:
        host.run(commands("operations/disaster-recovery.md", "Point-in-time recovery", 2)[-1][1])
    host.run("sudo rm /var/lib/busbar/hub/node.pem.issuers")
members[2].run("sudo -u busbar busbar restore /var/lib/busbar-backups/hub/same --config /etc/busbar/hub.yaml")
for host in members:
    host.run("sudo systemctl start busbar@hub")
eventually("the cell has formed", lambda: members[0].attempt("sudo busbar cell status")[0])
# This needs a renewal on a member that has never heard of the leader's enrollment listener.
members[0].run("sudo busbar tenant add 777788889999")

part("a rotation leaves the kit current")
members[0].run("sudo busbar cluster keys rotate --admin http://127.0.0.1:9090")
equal(findings(members[1]), [])
members[0].run(f"sudo busbar kit write second.kit --from {kit}")
equal(members[1].run("sudo busbar kit list").count("written at"), 2)

part("all members are lost, and the first kit and a backup bring the cell back")
queue = sqs.create_queue(QueueName="kept")["QueueUrl"]
sqs.send_message(QueueUrl=queue, MessageBody="before the loss")
source = leader()
source.run("sudo busbar backup /var/lib/busbar-backups/hub/last")
worker.kill()
for host in members:
    host.kill()
lost, members = source.root, [Host(host.place) for host in members]
shutil.copy(kit, members[0].home)
members[0].run(f"cp -a {lost}/lib/busbar-backups/hub/last /var/lib/backup")
for _, line in commands("reference/recovery.md", "Restore from a directory"):
    members[0].run(line.replace("/path/to/backup", "/var/lib/backup"))
eventually("the restored node leads", lambda: not re.search(r"^hub-1 +active", members[0].attempt("sudo busbar cell status")[1], re.MULTILINE))
equal(harness.receive(sqs, queue)["Body"], "before the loss")
members[0].run("sudo busbar cell revoke hub-2\nsudo busbar cell revoke hub-3")
for host in members[1:]:
    host.run(f"sudo busbar join {members[0].run('sudo busbar cell invite').strip()} --start")
eventually("doctor is clean", lambda: findings(members[0]))
eventually("the edge is back", lambda: not re.search(r"^shop-7 .*connected", members[0].run("sudo busbar edge list"), re.MULTILINE), 120)
