"""A failover changes no setting, key or revocation, whatever the files of the next leader say."""

import by_hand  # isort: skip

import http.server
import json
import queue
import shutil
import signal
import socket
import ssl
import subprocess
import threading
from pathlib import Path

import cluster
import harness
from cell_members import Cell
from harness import check, equal, part, until

ACCOUNT, OTHER = by_hand.ACCOUNT, harness.B
CERTS = Path(cluster.CERTS)
NETWORKS = {"allowedNetworks": ["127.0.0.0/8"]}
calls = queue.Queue()


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        calls.put(json.loads(self.rfile.read(int(self.headers["content-length"])))["id"])
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


def issue(cell_name, name, accounts):
    (CERTS / f"{name}.pem").unlink(missing_ok=True)
    cluster._certificates("make-cluster-certs", f"{cell_name}/{name}={accounts}")


def unfit(member):
    leader = cell.await_active()
    views = [view for view in leader.view().get("members", []) if view["name"] == member.name]
    return [problem["cause"] for problem in views[0]["unfit"]] if views and "unfit" in views[0] else None


def lead(member):
    cell.await_whole()
    until(f"{member.name} is fit", lambda: unfit(member) == [])
    if not member.is_active:
        member.run("cell", "hand-over", member.name)
    until(f"{member.name} leads", lambda: member.is_active)
    settle()


def settle():
    cell.await_whole()
    for member in cell.members:
        until(f"{member.name} has the state", lambda m=member: m.view() and state(m).get("revision"))


def state(member):
    try:
        return member.get("/cell/state")
    except OSError:
        return {}


def restart(member):
    member.stop()
    member.start()
    settle()


def reload(member, status, text):
    found, output = member.ask_to_reload()
    check(found == status and text in output, found, output, cell.describe())


def webhook_works(member):
    [sent] = harness.put(member.service("events"), harness.entry(1))
    while calls.get(timeout=30) != sent:
        pass


def accepts_edge(member):
    context = ssl.create_default_context(cafile=CERTS / "ca.pem")
    context.check_hostname = False
    context.load_cert_chain(CERTS / "shop-1.pem", CERTS / "shop-1.key")
    context.set_alpn_protocols(["h2"])
    with context.wrap_socket(socket.create_connection((member.host, member.ports["peers"]), 20)) as connection:
        try:
            return bool(connection.recv(1))
        except ssl.SSLError as error:
            check("REVOKED" in str(error), error)
            return False


webhook = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webhook)
threading.Thread(target=webhook.serve_forever, daemon=True).start()
issue("shop", "shop-1", "777788889999")
# The last part adds the first admin user.
cluster.Node.has_admin_token = False
cell = Cell()
for one in cell.members:
    issue("west", one.name, "*")
    home = Path(one.directory)
    one.key, one.ring, one.file = home / "identities.key", home / "gossip.keys", home / "busbar.yaml"
    one.key.write_text("ab" * 32)
    one.ring.write_text("07" * 32)
    one.extra = {
        "identities": {"file": f"{one.data}/identities.json", "sealingKeyFile": str(one.key)},
        "endpoints": NETWORKS,
        "gossip": {"port": 0, "preset": "local", "keyRing": str(one.ring)},
        "peers": {**one.configuration["peers"], "revocationLists": []},
    }
cell.start()
settle()
first = cell.await_active()
second, third = cell.others(first)
events = first.service("events")
connection = events.create_connection(
    Name="hook",
    AuthorizationType="API_KEY",
    AuthParameters={"ApiKeyAuthParameters": {"ApiKeyName": "key", "ApiKeyValue": "value"}},
)["ConnectionArn"]
destination = events.create_api_destination(
    Name="hook", ConnectionArn=connection, HttpMethod="POST", InvocationEndpoint=f"http://127.0.0.1:{webhook.server_port}/"
)["ApiDestinationArn"]
events.put_rule(Name="all", EventPattern='{"source":["shop"]}')
events.put_targets(Rule="all", Targets=[{"Id": "t", "Arn": destination, "RoleArn": f"arn:aws:iam::{ACCOUNT}:role/hook"}])

part("a revocation list that one standby adds applies on all members")
check(accepts_edge(second))
shutil.copy(CERTS / "crl.pem", CERTS / "earlier.pem")
cluster._certificates("revoke", "shop-1")
third.extra["peers"]["revocationLists"] = [str(CERTS / "crl.pem")]
reload(third, 0, "the revocation list of")
until("all members refuse the edge", lambda: not any(map(accepts_edge, cell.members)))

part("a member that was away, and has an earlier list, the old key ring and no allowed networks, leads like the others")
second.stop()
third.run("cluster", "keys", "rotate")
ring = first.run("cluster", "keys", "list")
del second.extra["endpoints"]
second.extra["peers"]["revocationLists"] = [str(CERTS / "earlier.pem")]
second.start()
check(not accepts_edge(second), "the edge is accepted after a restart")
lead(second)
webhook_works(second)
check(not accepts_edge(second), "the edge is accepted after a failover")
equal(second.run("cluster", "keys", "list"), ring)
equal({member.ring.read_text() for member in cell.members}, {first.ring.read_text()})
equal(state(second)["differences"], ["endpoints.allowedNetworks: only in the cell"])
second.run("cluster", "keys", "rotate")
second.extra["endpoints"] = NETWORKS
reload(second, 0, "nothing has changed")

part("neither an earlier key ring nor a corrupt copy of the lists has an effect")
ring = second.ring.read_text()
first.stop()
first.ring.write_text("07" * 32)
Path(first.data, "cell-peers.crl").write_text("-----BEGIN X509 CRL-----")
first.start()
until("the files follow the cell", lambda: first.ring.read_text() == ring and not accepts_edge(first))
equal(second.ring.read_text(), ring)
second.run("backup", f"{harness.WORK}/backup")

part("another sealing key, or a certificate without an account, keeps a member from leading")
subprocess.run([cluster.BUSBAR, "tenant", "add", OTHER, "--config", third.file], check=True, capture_output=True)
third.key.write_text("cd" * 32)
issue("west", third.name, ACCOUNT)
restart(third)
until("the causes are known", lambda: set(unfit(third) or []) == {"sealingKey", "certificateCoverage"})
second.kill()
until("the fit member serves", lambda: first.is_active and harness.page("/readyz", first.admin_url)[0] == 200)
webhook_works(third)
second.start()
third.key.write_text("ab" * 32)
issue("west", third.name, "*")
until("the member is fit without a restart", lambda: unfit(third) == [])
settle()

part("a reload submits edits, and only --overwrite submits an unchanged file")
second.extra["maximumHops"] = 5
reload(second, 0, "needs a restart: maximumHops")
reload(third, 0, "maximumHops: only in the cell")
check("applied: maximumHops" in third.run("config", "reload", "--overwrite"))
until("the other file differs", lambda: state(second)["differences"] == ["maximumHops: only in the file"])
del second.extra["maximumHops"]

part("a setting applies when most members have restarted with it")
for one in cell.members:
    one.extra["limits"] = {"entriesPerPutEvents": 20}
restart(second)
equal(state(first)["differences"], [])
third.stop()
third.start()
leader = cell.await_active([second, third])
settle()
harness.put(leader.service("events"), *[harness.entry(n, source="other") for n in range(20)])

part("an earlier file does not, until it is confirmed")
for one in (second, third):
    del one.extra["limits"]
    restart(one)
    until("it names the remedy", lambda m=one: any("config reload --yes" in line.get("difference", "") for line in m.log()))
equal(third.run("config", "get", "limits.entriesPerPutEvents"), "20\n")
check(any("config reload --yes" in finding.get("remedy", "") for finding in third.get("/doctor")["findings"]))
del first.extra["limits"]
check("applied: limits.entriesPerPutEvents" in third.run("config", "reload", "--yes"))
leader = cell.await_active()

part("a standby's list that revokes the leader reaches the cell through the other standby")
holder, other = cell.others(leader)
for one in cell.members:
    one.extra["peers"]["revocationLists"] = []
    reload(one, 0, "")
holder.stop()
cluster._certificates("revoke", leader.name)
holder.extra["peers"]["revocationLists"] = [str(CERTS / "crl.pem")]
holder.start()
cell.await_active([holder, other])
leader.kill()
issue("west", leader.name, "*")
leader.start()
settle()

part("a leader that steps down keeps its last good configuration")
for one in cell.members:
    one.extra["endpoinst"] = one.extra.pop("endpoints")
    reload(one, 1, "endpoinst is not a known key")
for _ in range(2):
    leader = cell.await_active()
    (CERTS / f"{leader.name}.key").write_text("half of a new key")
    leader.signal(signal.SIGSTOP)
    cell.await_active(cell.others(leader))
    leader.signal(signal.SIGCONT)
    until("the former leader stands by", lambda m=leader: m._is_serving() and m.view().get("role") == "standby")
    settle()
    webhook_works(leader)

part("admin users of a partly refused reload survive a step-down with an unreadable file")
leader = cell.await_active()
token = Path(leader.directory, "admin.token")
token.write_text("t" * 40)
users = [{"name": "admin", "role": "operator", "tokenFile": str(token)}]
leader.extra["admin"] = {**leader.configuration["admin"], "users": users}
reload(leader, 1, "admin.users: changed")
leader.file.write_text("[")
starts = leader.said("serving peers")
leader.signal(signal.SIGSTOP)
cell.await_active(cell.others(leader))
leader.signal(signal.SIGCONT)
until("the former leader listens again", lambda: leader.said("serving peers") > starts)
equal(harness.page("/cell", leader.admin_url)[0], 401)
