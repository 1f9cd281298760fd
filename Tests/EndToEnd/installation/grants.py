"""Tenants are added, moved and removed in three cells of `busbar init` and `busbar join`, as docs/operations/tenants.md describes."""

import json
import re
import socket
import ssl
import subprocess

import cluster
import harness
import installed_hosts
import namespaces
from harness import REGION, A, B, check, entry, equal, part, put, until
from installed_hosts import WORK, Host

C, ORGANIZATION = "777788889999", "o-a1b2c3"
MANY = [f"{100_000_000_000 + number * 400_000_009}" for number in range(2000)]

installed_hosts.prepare("")
hub, west, standby, east = (Host(namespaces.Place(number)) for number in (1, 2, 3, 4))
CELLS = {hub: "hub", west: "west", standby: "west", east: "east"}


def data(host, name):
    return host.root / "lib/busbar" / CELLS[host] / name


def names(host):
    """The accounts and organizations that a node's certificate names singly."""
    text = subprocess.check_output(["openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", data(host, "node.pem")], text=True)
    return set(re.findall(r"DNS:([^.]+)\.(?:account|organization)\.", text))


def refused(host, command, reason):
    status, out, error = host.attempt(f"busbar {command}")
    check(status != 0 and reason in out + error, command, out, error)


def add(host, account, options=""):
    """Adds a tenant, and returns a function that makes its clients."""
    text = host.run(f"busbar tenant add {account} {options}")
    check(f"https://{host.place.host}" in text, text)
    key = dict(re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", text))
    session = harness.patient_session(**key, region_name=REGION)
    return lambda service, at: session.client(service, endpoint_url=f"https://{at.place.host}", verify=str(data(hub, "roots.pem")))


def connect(sender, source, account, receiver, destination):
    """Routes the events of account B into a queue of another account, whose bus requires the organization."""
    events, sqs = receiver("events", destination), receiver("sqs", destination)
    url = harness.make_queue(sqs, account, "inbox")
    cluster.route(events, account, "default", "in", harness.queue_arn(account, "inbox"))
    condition = {"Type": "StringEquals", "Key": "aws:PrincipalOrgID", "Value": ORGANIZATION}
    events.put_permission(StatementId="all", Action="events:PutEvents", Principal="*", Condition=condition)
    cluster.route(sender("events", source), B, "default", f"to-{account}", harness.bus_arn(account, "default"))

    def expect(number, at):
        put(sender("events", at), entry(number))
        # A crash may repeat an earlier one.
        until(f"event {number} arrives", lambda: json.loads(harness.receive(sqs, url, 20)["Body"])["detail"]["number"] == number)

    return expect


def is_revoked(certificate, key, at):
    context = ssl.create_default_context(cafile=data(hub, "roots.pem"))
    context.check_hostname = False
    context.load_cert_chain(certificate, key)
    context.set_alpn_protocols(["h2"])
    try:
        with context.wrap_socket(socket.create_connection((at.place.host, 7401), 20)) as connection:
            connection.recv(1)
    except ssl.SSLError as error:
        check("REVOKED" in str(error), error)
        return True
    return False


part("three cells without a tenant")
hub.run(f"busbar init --address {hub.place.host} --start")
for host, inviter, option in ((west, hub, "--new-cell west"), (east, hub, "--new-cell east"), (standby, west, "")):
    host.run(f"busbar join {inviter.run(f'busbar cell invite {option}').strip()} --start")

part("a cell gets neither an organization nor another cell's account by asking")
home = add(hub, A)
refused(west, f"tenant add {B} --organization {ORGANIZATION}", f"busbar tenant grant {ORGANIZATION} --to west")
refused(west, f"tenant grant {ORGANIZATION}", "may not add accounts")
refused(west, f"tenant add {A} --force", "belongs to cell hub")
refused(west, f"tenant grant {C} --to east", "only the issuing cell")
refused(hub, f"tenant grant {C} --to north", "no node of a cell north")
hub.run(f"busbar tenant grant {ORGANIZATION} --to west")
shop = add(standby, B, f"--organization {ORGANIZATION}")
equal([names(host) for host in CELLS], [{A}, {B, ORGANIZATION}, {B, ORGANIZATION}, set()])
expect_at_hub = connect(shop, west, A, home, hub)
expect_at_hub(1, west)

part("the coverage and the organization move with the account")
former = WORK / "former.pem"
former.write_text(data(west, "node.pem").read_text())
west.run(f"busbar account move {B} --to east --dry-run")
equal(names(east), set())
west.run(f"busbar account move {B} --to east")
equal(names(east), {B, ORGANIZATION})
expect_at_hub(2, east)
hub.run(f"busbar tenant grant {ORGANIZATION} --from west")
until("west has lost its coverage", lambda: names(west) == names(standby) == set())
refused(west, f"tenant add {B} --force", "belongs to cell east")

part("a removed account stays reserved")
hub.run(f"busbar tenant remove {A} --yes")
until("hub has lost its coverage", lambda: not names(hub))
refused(east, f"tenant add {A} --force", "has belonged to cell hub")
check(re.search(rf"{A} +- +hub +removed", hub.run("busbar tenant grants")))

part("2,000 tenants in a gossiping cell")
west.run(f"busbar tenant grant {' '.join(MANY)}")
add(west, MANY[0])
identities = {"version": 1, "accounts": [{"id": account, "keys": [], "principals": []} for account in MANY[1:]]}
data(west, "identities.json").write_text(json.dumps(identities))
west.run("busbar config reload")
expect_at_west = connect(shop, east, C, add(west, C), west)
equal(sum(tenant["isHosted"] for tenant in json.loads(west.run("busbar tenant list --json"))["tenants"]), 2001)
expect_at_west(3, east)

part("the certificate from before the move is revoked, after an overlap of 90 seconds")
until("east refuses it", lambda: is_revoked(former, west.etc / "busbar/west.node.key", east), 150)

part("events flow while the issuing cell is down, also after a restart")
hub.kill()
east.kill()
until("west gives east up", lambda: re.search(r"east-1 +dead", west.attempt("busbar cluster members")[1]), 90)
east.run("systemctl start busbar@east")
until("east rejoins", lambda: re.search(r"/west/node/\S+ +alive", east.attempt("busbar cluster members")[1]), 120)
expect_at_west(4, east)
refused(east, "tenant add 222233334444", "the issuing cell")
refused(east, f"account move {B} --to west", "the issuing cell")
expect_at_west(5, east)

part("the issuing cell remembers its grants")
hub.run("systemctl start busbar@hub")
until("a move is possible", lambda: east.attempt(f"busbar account move {B} --to west --dry-run")[0] == 0)
east.run(f"busbar account move {B} --to west")
expect_at_west(6, west)
until("east has lost its coverage", lambda: not names(east))
for host in CELLS:
    check("does not cover" not in host.log.read_text(), host.log.read_text()[-4000:])
