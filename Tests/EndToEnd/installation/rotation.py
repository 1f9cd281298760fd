"""Every command of docs/operations/encryption.md on an installation of `init` and `join`, while events flow and members are down.

The argument is the program of the last release, for one of the edges that are offline meanwhile.
"""

import itertools
import json
import re
import subprocess
import sys
import time

import boto3
import cluster
import harness
import installed_hosts
import namespaces
from botocore.config import Config
from harness import REGION, A, B, check, entry, equal, part, put, until
from installed_hosts import WORK, Host

SHOPS = {"shop": "700000000001", "away": "700000000002", "old": "700000000003"}


class FormerHost(Host):
    def start(self, text, **options):
        return super().start(f"PATH={WORK}/former:$PATH\n{text}", **options)


installed_hosts.prepare("")
(WORK / "former").mkdir()
(WORK / "former/busbar").symlink_to(sys.argv[1])
first, second, third, east, shop, away = (Host(namespaces.Place(number)) for number in range(1, 7))
old = FormerHost(namespaces.Place(7))
NAMES = {first: "hub", second: "hub", third: "hub", east: "east", shop: "shop", away: "away", old: "old"}
hub, numbers, trusted = [first, second], itertools.count(), WORK / "clients.pem"


def data(host, name):
    return host.root / "lib/busbar" / NAMES[host] / name


def start(host):
    host.run(f"systemctl start busbar@{NAMES[host]}")


def eventually(host, command, accepts, seconds=90):
    deadline = time.monotonic() + seconds * harness.SLOWDOWN
    while not accepts("".join((result := host.attempt(command))[1:])):
        check(time.monotonic() < deadline, command, result)
        time.sleep(1)


def refused(host, command, says):
    status, out, err = host.attempt(command)
    check(status != 0 and says in err, command, out, err)


def leader():
    eventually(hub[0], "busbar cell status", lambda text: re.search(r"^hub-\d +active", text, re.MULTILINE))
    return [first, second, third][int(re.search(r"^hub-(\d) +active", hub[0].attempt("busbar cell status")[1], re.MULTILINE)[1]) - 1]


def client(printed, service, url):
    """Only the consumer repeats calls, because its cell has failovers."""
    key = {name.lower(): value for name, value in re.findall(r"(?i)(aws_access_key_id|aws_secret_access_key) *= *(\S+)", printed)}
    config = Config(retries={"total_max_attempts": 10 if service == "sqs" else 1})
    return boto3.Session(**key, region_name=REGION).client(service, endpoint_url=url, verify=str(trusted), config=config)


def send(host):
    """Puts an event on a new connection, which verifies the present certificate."""
    with host.place:
        put(senders[host], entry(number := next(numbers)))
        senders[host].close()
    return number


def expect(wanted):
    while wanted:
        wanted -= {json.loads(harness.receive(sqs, queue, 20)["Body"])["detail"]["number"]}


def under_load(host, command):
    """Runs a rotation while events of another cell and of an edge arrive. Returns its output."""
    with (WORK / "rotation.log").open("w") as log:
        process = host.start(command, stdout=log, stderr=log)
    deadline = time.monotonic() + 300 * harness.SLOWDOWN
    while process.poll() is None:
        began = time.monotonic()
        expect({send(east), send(shop)})
        harness.timing(time.monotonic() - began < 5, "the events have waited")
        check(time.monotonic() < deadline, (WORK / "rotation.log").read_text())
        time.sleep(3)
    check(process.returncode == 0, command, (WORK / "rotation.log").read_text())
    return (WORK / "rotation.log").read_text()


def admits(host, token):
    (host.home / "token").write_text(token)
    _, out, err = host.attempt("busbar cell status --token-file token")
    check(("hub-1" in out) != ("no admin user with these credentials" in err), out, err)
    return "hub-1" in out


def authority(host):
    return re.findall(r"-----BEGIN.*?END CERTIFICATE-----", data(host, "node.pem").read_text(), re.DOTALL)[1]


def is_revoked(certificate, host):
    (WORK / "former.pem").write_text(certificate + "\n")
    roots, lists = ("ca.pem", "crl.pem") if host is shop else ("roots.pem", "revocations.pem")
    command = ["openssl", "verify", "-crl_check", "-CAfile", data(host, roots), "-CRLfile", data(host, lists), WORK / "former.pem"]
    return "certificate revoked" in subprocess.run(command, capture_output=True, text=True, check=False).stderr


def configured(host):
    return {file.name: file.read_bytes() for file in (host.etc / "busbar").iterdir()}


part("a cell of two, a further cell and three edges")
first.run("busbar init --address 10.99.0.1 --certificate-seconds 90 --start")
trusted.write_text((first.etc / "busbar/hub.ca.pem").read_text())
second.run(f"busbar join {first.run('busbar cell invite').strip()} --start")
east.run(f"busbar join {first.run('busbar cell invite --new-cell east').strip()} --start")
centre = first.run(f"busbar tenant add {A}")
events, sqs = (client(centre, name, "https://10.99.0.1") for name in ("events", "sqs"))
queue = harness.make_queue(sqs, A, "inbox")
cluster.route(events, A, "default", "in", harness.queue_arn(A, "inbox"))
senders = {east: client(east.run(f"busbar tenant add {B}"), "events", "https://10.99.0.4")}
for host in (shop, away, old):
    token = first.run(f"busbar edge invite --name {NAMES[host]} --account {SHOPS[NAMES[host]]}").strip()
    senders[host] = client(host.run(f"busbar join {token} --start"), "events", "http://127.0.0.1:8080")
for host, sender in senders.items():
    account = SHOPS.get(NAMES[host], B)
    events.put_permission(StatementId=NAMES[host], Action="events:PutEvents", Principal=account)
    with host.place:
        cluster.route(sender, account, "default", "out", harness.bus_arn(A, "default"))
expect({send(host) for host in senders})
away.kill()
old.kill()
before = configured(first)

part("an admin token, with a pause for the clients")
tokens = [(first.etc / "busbar/hub.admin.token").read_text().strip()]
refused(second, "busbar rotate admin-token", "--yes")
refused(second, "busbar rotate admin-token nobody --yes", "lacks an admin user nobody")
tokens.append(second.run("busbar rotate admin-token --pause --yes").strip())
check(all(admits(host, token) for host in hub for token in tokens))
check("is not replaced yet" in first.attempt("busbar doctor")[1])
first.run("busbar rotate admin-token")
equal([[admits(host, token) for token in tokens] for host in hub], [[False, True]] * 2)

part("a member that joins later has the present secrets")
first.run("busbar rotate root-key --yes")
third.run(f"busbar join {first.run('busbar cell invite').strip()} --start")
hub.append(third)
equal([admits(third, token) for token in tokens], [False, True])
keys = [first.run("busbar rotate show root-key")]
equal((third.etc / "busbar/hub.root.key").read_text(), keys[0])

part("a member that was down gets the token and the root key, and leads")
second.kill()
tokens.append(third.run("busbar rotate admin-token --yes").strip())
check("hub-2 does not respond" in under_load(third, "busbar rotate root-key --yes"))
keys.append(first.run("busbar rotate show root-key"))
start(second)
eventually(second, "busbar rotate show root-key", lambda text: text == keys[1] != keys[0])
equal([admits(second, token) for token in tokens], [False, False, True])
eventually(first, "busbar cell hand-over hub-2", lambda _: leader() is second)
expect({send(east)})

part("a member's own file locks the admin out")
(third.etc / "busbar/hub.admin.token").write_text("c" * 32)
check(not admits(third, tokens[2]))
(third.etc / "busbar/hub.admin.token").write_text(tokens[1])

part("the node CA, across the crash of the leader")
former = authority(first)
refused(east, "busbar rotate node-ca --kit none --yes", "busbar init")
first.run("busbar rotate node-ca --kit hub.kit --yes --no-wait")
until("east has renewed", lambda: authority(east) != former, 60)
second.kill()
start(second)
leader()
check("Continuing" in under_load(third, "busbar rotate node-ca"))
check(all(authority(host) != former for host in [*hub, east]) and not is_revoked(authority(first), east))
for host in [*hub, east, shop]:
    until(f"{host.place.host} has revoked the former node CA", lambda host=host: is_revoked(former, host), 30)

part("the edge CA gets a range")
former = authority(shop)
refused(first, "busbar rotate edge-ca --kit hub.kit --yes --edge-accounts 700000000001", "away")
refused(first, f"busbar rotate edge-ca --kit hub.kit --yes --edge-accounts 7000xxxxxxxx --edge-accounts {B[:4]}xxxxxxxx", B)
under_load(first, "busbar rotate edge-ca --kit hub.kit --yes --edge-accounts 7000xxxxxxxx")
check(authority(shop) != former and is_revoked(former, east))
refused(third, "busbar tenant add 700000000009", "reserved for edges")

part("the root, in two steps")
former = trusted.read_text()
check("--clients-ready" in under_load(first, "busbar rotate root-ca --kit hub.kit --new-kit hub-2.kit --yes"))
trusted.write_text(east.run("busbar rotate show roots"))
equal(trusted.read_text().count("BEGIN"), 2)
under_load(third, "busbar rotate root-ca --clients-ready")
for host in [*hub, east, shop]:
    check(former not in host.run(f"busbar rotate show roots --config /etc/busbar/{NAMES[host]}.yaml"), host.place.host)
trusted.write_text(first.run("busbar rotate show roots"))
refused(first, "busbar rotate node-ca --kit hub.kit --yes", "but the cell has")
refused(first, "busbar rotate node-ca --kit hub-2.kit", "--yes")

part("all members restart, and the edges that have missed everything return")
for host in hub:
    host.kill()
for host in hub:
    start(host)
# Both edges were offline when hub-3 joined.
eventually(first, "busbar cell hand-over hub-3", lambda _: leader() is third)
start(away)
start(old)
eventually(first, "busbar edge list", lambda text: re.search(r"^away +connected", text, re.MULTILINE))
# Every 10 s, the old edge gets the roots with the signature of one of three CAs.
eventually(first, "busbar edge list", lambda text: text.count(" connected ") == 3, 400)
expect({send(host) for host in senders})
eventually(first, "busbar doctor --json", lambda text: not re.search(r'"check": ?"(rotation|rootKey|adminUsers|settings|trust|revocation)"', text))

part("no file of the operator has changed, and no data directory has a secret")
equal(configured(first), before)
held = json.loads((first.root / "lib/busbar-secrets/hub/hub.json").read_text())
secrets = [*tokens[1:], *(key.strip() for key in keys)] + [max(one["secret"]["key"].splitlines(), key=len) for one in held["replacements"]]
for host in hub:
    for file in (file for file in [host.log, *data(host, "").rglob("*")] if file.is_file()):
        content = file.read_bytes()
        check(not any(secret.encode() in content for secret in secrets), file)
