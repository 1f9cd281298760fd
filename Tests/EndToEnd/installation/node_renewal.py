"""Certificates of half a minute renew themselves, as docs/reference/certificates.md describes."""

import concurrent.futures
import itertools
import json
import re
import socket
import ssl
import subprocess
import threading

import boto3
import cluster
import harness
import installed_hosts
import namespaces
from botocore.config import Config
from harness import REGION, A, B, check, entry, equal, part, put, until
from installed_hosts import Host

SECONDS = 30 * harness.SLOWDOWN
# The long run outlasts the first certificates, with which the members have connected.
RENEWALS = harness.rounds(2, long=11)

installed_hosts.prepare("")
hosts = [Host(namespaces.Place(number)) for number in (1, 2, 3, 4)]
*hub, west = hosts
CELLS = dict.fromkeys(hub, "hub") | {west: "west"}
numbers = itertools.count()


def data(host, name):
    return host.root / "lib/busbar" / CELLS[host] / name


def is_expired(host, name):
    return subprocess.run(["openssl", "x509", "-noout", "-checkend", "0", "-in", data(host, name)], capture_output=True, check=False).returncode


def shown(host):
    """The certificates that a node shows to a client, which verifies it, and to a peer."""
    api = ssl.create_default_context(cafile=ROOTS)
    peers = ssl.create_default_context(cafile=ROOTS)
    peers.check_hostname = False
    found = []
    for context, port in ((api, 443), (peers, 7401)):
        with context.wrap_socket(socket.create_connection((host.place.host, port), 20), server_hostname=host.place.host) as connection:
            found.append(connection.getpeercert(binary_form=True))
    return found


def add_tenant(host, account):
    """Returns a function that makes clients of the tenant, which repeat no call."""
    key = dict(re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", host.run(f"busbar tenant add {account}")))
    session, config = boto3.Session(**key, region_name=REGION), Config(retries={"total_max_attempts": 1})
    return lambda service, at: session.client(service, endpoint_url=f"https://{at.place.host}", verify=ROOTS, config=config)


def send(events, stop):
    sent = set()
    while not stop.wait(0.05):
        put(events, entry(number := next(numbers)))
        sent.add(number)
    return sent


def expect(sent):
    sqs = home("sqs", hub[0])
    while sent:
        messages = sqs.receive_message(QueueUrl=queue, WaitTimeSeconds=20, MaxNumberOfMessages=10).get("Messages")
        check(messages, "these events have not arrived:", sorted(sent))
        sqs.delete_message_batch(QueueUrl=queue, Entries=[{"Id": str(n), "ReceiptHandle": m["ReceiptHandle"]} for n, m in enumerate(messages)])
        sent -= {json.loads(message["Body"])["detail"]["number"] for message in messages}


def findings(host):
    """Omits that this script edits the configuration, and that the certificates of other cells end within days."""
    found = json.loads(host.attempt("busbar doctor --json")[1])["findings"]
    return [f for f in found if f["check"] != "kit" and not f["problem"].startswith("its certificate is valid until")]


def await_findings(host, what, condition):
    for _ in range(30):
        if condition(found := findings(host)):
            return
        threading.Event().wait(harness.SLOWDOWN)
    check(False, what, found, host.log.read_text()[-4000:])


part("a cell of three issues the certificates, also those of a further cell")
hub[0].run(f"busbar init --address {hub[0].place.host} --certificate-seconds {SECONDS} --start")
ROOTS = str(hub[0].etc / "busbar/hub.ca.pem")
for host, option in ((hub[1], ""), (hub[2], ""), (west, "--new-cell west")):
    host.run(f"busbar join {hub[0].run(f'busbar cell invite {option}').strip()} --start")
home, shop = add_tenant(hub[0], A), add_tenant(west, B)
queue = harness.make_queue(home("sqs", hub[0]), A, "inbox", harness.rule_arn(A, "in"))
cluster.route(home("events", hub[0]), A, "default", "in", harness.queue_arn(A, "inbox"))
home("events", hub[0]).put_permission(StatementId="shop", Action="events:PutEvents", Principal=B)
cluster.route(shop("events", west), B, "default", "out", harness.bus_arn(A, "default"))

part("every certificate renews twice under load, without a failed call or a failover")
seen, stop = [set() for _ in range(2 * len(hosts))], threading.Event()
with concurrent.futures.ThreadPoolExecutor() as pool:
    senders = [pool.submit(send, (shop if host is west else home)("events", host), stop) for host in hosts]
    try:
        for _ in range(2 * RENEWALS * SECONDS):
            for versions, certificate in zip(seen, itertools.chain(*map(shown, hosts)), strict=True):
                versions.add(certificate)
            if min(map(len, seen)) > RENEWALS or stop.wait(0.5):
                break
    finally:
        stop.set()
check(min(map(len, seen)) > RENEWALS, "a certificate was not renewed", list(map(len, seen)))
expect(set().union(*(sender.result() for sender in senders)))
equal([host.log.read_text().count("the member serves as the leader") for host in hosts], [1, 0, 0, 1])
for host in (hub[1], west):
    await_findings(host, "doctor is clean", lambda found: not found)

part("both cells are off until all certificates have expired")
for host in hosts:
    host.kill()
    file = host.etc / f"busbar/{CELLS[host]}.yaml"
    file.write_text(file.read_text().replace("\n  enrolledBy:", "\n  clockSkewSeconds: 0\n  enrolledBy:"))
    check("clockSkewSeconds" in file.read_text())
for host, name in itertools.product(hosts, ("node.pem", "api.pem")):
    until(f"{name} has expired", lambda host=host, name=name: not threading.Event().wait(0.2) and is_expired(host, name), SECONDS)

part("they return, without the member that the further cell was told of first")
for host in (west, hub[1], hub[2]):
    host.run(f"systemctl start busbar@{CELLS[host]}")
await_findings(west, "the further cell is back", lambda found: all(f["check"] not in ("certificate", "configuration", "leader") for f in found))
until("west has renewed", lambda: not is_expired(west, "api.pem"), 60)
hub[0].run("systemctl start busbar@hub")
for host in (hub[0], west):
    await_findings(host, "doctor is clean", lambda found: not found)
put(shop("events", west), entry(last := next(numbers)))
expect({last})

part("all nodes follow to a new node CA")
page = (installed_hosts.ROOT / "docs/reference/certificates.md").read_text().split("## Replace the node CA by hand")[1]
subprocess.run(["bash", "-ec", page.split("```")[1].removeprefix("sh")], cwd=hub[0].home, check=True)
for host, name in itertools.product(hub, ("hub.node-ca.key", "hub.node-ca.pem")):
    (host.etc / "busbar" / name).write_text((hub[0].home / name).read_text())
authority = (hub[0].home / "hub.node-ca.pem").read_text()
until("all have renewed", lambda: all(authority in data(host, name).read_text() for host in hosts for name in ("node.pem", "api.pem")), 40)
put(shop("events", west), entry(last := next(numbers)))
expect({last})

part("a revoked node is told so, and renews no more")
hub[1].run("busbar cell revoke west/west-1 --yes")
await_findings(west, "west is refused", lambda found: any("west-1 is revoked" in finding["problem"] for finding in found))
