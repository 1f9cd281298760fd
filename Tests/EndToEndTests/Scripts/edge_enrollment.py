"""Edges enroll, renew and are revoked, as docs/operations/edge-enrollment.md describes. The argument selects the scenario."""

import by_hand  # noqa: F401, I001

import base64
import hashlib
import json
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import sys

import boto3
import cluster
import harness
from cell_members import Cell, _free_ports, _loopback
from harness import A, B, check, equal, part, until
from root_key_scene import new_key

C, D = "777788889999", "222233334444"
ROOT, WORK, CERTS = pathlib.Path(__file__).resolve().parents[3], pathlib.Path(harness.WORK), pathlib.Path(cluster.CERTS)
HOST = _loopback()[0]
PORTS = _free_ports(HOST, 24)


def busbar(*arguments, refusal=None):
    done = subprocess.run([cluster.BUSBAR, *map(str, arguments)], capture_output=True, text=True, timeout=90, check=False)
    check((done.returncode == 0) == (refusal is None) and (refusal or "") in done.stdout + done.stderr, done.stdout, done.stderr)
    return done.stdout


def make_authority(**settings):
    """Runs the command of the manual, and returns the configuration for its files."""
    command = re.search(r"certs/make-edge-authority .*", (ROOT / "docs/operations/edge-enrollment.md").read_text()).group()
    script, *arguments = command.replace("example.com", cluster.DOMAIN).split()
    subprocess.run([ROOT / script, *arguments], cwd=CERTS, check=True, capture_output=True)
    return {"port": PORTS.pop(), "certificate": str(CERTS / "edge-ca.pem"), "key": str(CERTS / "edge-ca.key"), **settings}


def invite(hub, name, account, *options, refusal=None):
    return busbar("edge", "invite", "--account", account, "--name", name, "--admin", hub.admin_url, *options, refusal=refusal).strip()


def listed(hub, name):
    status, text = harness.page("/edges", hub.admin_url)
    return next((edge for edge in json.loads(text)["edges"] if edge["name"] == name), {}) if status == 200 else {}


def await_state(hub, name, state):
    until(f"{name} is {state}", lambda: listed(hub, name).get("state") == state, 90)


def await_revocations(node, count):
    until(f"{node.name} knows {count} revocations", lambda: node.metrics().get("busbar_edge_revocations") == count, 60)


class Edge(cluster.Node):
    """A machine that runs what `busbar join` writes."""

    def __init__(self, name):
        super().__init__(name, name, [], peers=False)
        self.file, self.data = pathlib.Path(self.directory, "edge.yaml"), pathlib.Path(self.directory, "data")
        self.api, self.admin, self.monitoring = PORTS.pop(), PORTS.pop(), PORTS.pop()

    def join(self, token, refusal=None):
        options = ["--config", self.file, "--data", self.data, "--listen", f"{HOST}:{self.api}", "--admin-listen", f"{HOST}:{self.admin}"]
        if key := re.search(r"KEY_ID=(\S+) \w+=(\S+)", busbar("join", token, *options, refusal=refusal)):
            self.key = key.groups()
            text = self.file.read_text().replace("  roots:", "  reloadSeconds: 1\n  roots:")
            extra = {**super().configuration, "monitoring": {"host": HOST, "port": self.monitoring}}
            self.file.write_text(text + "".join(f"{name}: {json.dumps(extra[name])}\n" for name in ("log", "store", "monitoring")))
        return self

    def _write_configuration(self):
        return self.file

    def metrics(self):
        return harness.metrics(f"http://{HOST}:{self.monitoring}")

    def service(self, name):
        return boto3.client(name, harness.REGION, endpoint_url=f"http://{HOST}:{self.api}", aws_access_key_id=self.key[0],
                            aws_secret_access_key=self.key[1])

    def is_refused_by(self, node):
        """Whether a peer listener ends the handshake because this edge's certificate is revoked."""
        context = ssl.create_default_context(cafile=CERTS / "ca.pem")
        context.check_hostname = False
        context.load_cert_chain(self.data / "node.pem", self.data / "node.key")
        context.set_alpn_protocols(["h2"])
        try:
            with context.wrap_socket(socket.create_connection(node.peer_address.split(":"), 20)) as connection:
                connection.recv(1)
        except ssl.SSLError as error:
            check("REVOKED" in str(error), error)
            return True
        return False


def connect(edge, sender, service, receiver):
    """Routes the events of an edge into a queue of another account, and returns a function that receives one."""
    sqs, events = service("sqs"), service("events")
    url = harness.make_queue(sqs, receiver, "inbox")
    cluster.route(events, receiver, "default", "in", harness.queue_arn(receiver, "inbox"))
    events.put_permission(StatementId="edge", Action="events:PutEvents", Principal=sender)
    cluster.route(edge.service("events"), sender, "default", "out", harness.bus_arn(receiver, "default"))
    return lambda: json.loads(harness.receive(sqs, url, 20)["Body"])["detail"]["number"]


def altered(token):
    """The token for another account, with a correct checksum."""
    payload = base64.urlsafe_b64decode(token.split(".")[1] + "==").replace(C.encode(), B.encode())
    body = "busbar1." + base64.urlsafe_b64encode(payload).decode().rstrip("=")
    return f"{body}.{hashlib.sha256(body.encode()).hexdigest()[:8]}"


def failover():
    cell, settings = Cell(ports={kind: PORTS.pop() for kind in ("api", "admin", "peers")}), make_authority()
    encryption = {"rootKey": new_key("root.key")}
    for member in cell.members:
        member.extra = {"enrollment": settings, "encryption": encryption}
    leader = cell.start().await_active()
    standby = cell.others(leader)[0]
    until("the edges are loaded", lambda: harness.page("/edges", standby.admin_url)[0] == 200)

    part("an edge joins with a token alone, and sends an event")
    invite(standby, "shop", D, refusal="name constraints")
    invite(standby, "shop", A, refusal="cell west hosts account")
    invite(standby, "a,b", B, refusal="a name has")
    expired, used, fresh = invite(standby, "late", C, "--ttl", "1"), invite(standby, "shop", B), invite(standby, "plant", C)
    spare, leaked = invite(standby, "shop", B), invite(standby, "leaked", C)
    equal(busbar("edge", "revoke", "leaked", "--admin", standby.admin_url), "Unused tokens revoked for leaked: 1.\n")
    shop, plant = Edge("shop").join(used).start(), Edge("plant")
    receive = connect(shop, B, standby.service, A)
    harness.put(shop.service("events"), harness.entry(1))
    equal(receive(), 1)
    until("the edge has reported", lambda: listed(standby, "shop").get("version"))
    check(re.search(r"shop +connected +\d\S+ +\d +0 +\d+ s ago +\d{4}-", standby.run("edge", "list")))
    invite(standby, "shop", C, refusal="enrolled already")
    invite(standby, "second", B, refusal="belongs to the edge shop")
    audit = pathlib.Path(leader.data, "audit/audit.jsonl").read_text()
    check("EnrollEdge" in audit and "POST /edges/invitations" in audit and "busbar1." not in audit, audit)

    part("the next leader refuses used, expired, altered and revoked tokens, and accepts an open one")
    leader.kill()
    for token, reason in ((used, "already used by shop"), (altered(fresh), "altered"), (fresh[:-20], "altered"), (expired, "expired")):
        plant.join(token, refusal=reason)
        equal(list(plant.file.parent.iterdir()), [], "files after a refusal")
    plant.join(leaked, refusal="the token was revoked")
    plant.join(fresh).start()
    leader.start()
    leader = cell.await_whole()

    part("a revocation reaches standbys and other edges, and outlasts a failover")
    check(not shop.is_refused_by(leader))
    busbar("edge", "revoke", "nobody", "--admin", standby.admin_url, refusal="has not enrolled")
    standby.run("edge", "revoke", "shop")
    check(shop.is_refused_by(leader) and not plant.is_refused_by(leader))
    await_revocations(plant, 1)
    until("all members refuse it", lambda: all(map(shop.is_refused_by, cell.members)))
    leader.kill()
    leader = cell.await_active()
    await_state(leader, "shop", "revoked")
    check(shop.is_refused_by(leader))

    part("the edge enrolls again, and keeps its access key and its events")
    harness.put(shop.service("events"), harness.entry(2))
    shop.kill()
    shop.join(spare, refusal="the token was revoked")
    shop.join(invite(leader, "shop", B)).start()
    equal(connect(shop, B, leader.service, A)(), 2)


def lone_hub(**settings):
    port = PORTS.pop()
    settings = make_authority(host=HOST, port=port, addresses={"west-1": f"{HOST}:{port}"}, **settings)
    hub = cluster.Node("west", "west-1", [A], gossip={}, extra={"enrollment": settings})
    return hub.start()


def expiry():
    part("a certificate is renewed over the uplink")
    hub = lone_hub(certificateSeconds=6)
    shop = Edge("shop").join(invite(hub, "shop", B))
    first = (shop.data / "node.pem").read_text()
    receive = connect(shop.start(), B, lambda name: hub.client(name, A), A)
    until("it is renewed", lambda: (shop.data / "node.pem").read_text() != first)
    shop.kill()

    part("past its expiry and the grace period, an edge starts, keeps its events, and says why it is refused")
    hub.stop()
    hub.extra["peers"] = {**hub.configuration["peers"], "clockSkewSeconds": 0}
    hub.extra["enrollment"].update(graceDays=0, certificateSeconds=3600)
    await_state(hub.start(), "shop", "expired")
    shop.file.write_text(shop.file.read_text().replace("  roots:", "  clockSkewSeconds: 0\n  roots:"))
    harness.put(shop.start().service("events"), harness.entry(3))
    until("it is refused", lambda: any("graceDays" in line.get("reason", "") for line in shop.log()))
    busbar("doctor", "--config", shop.file, refusal="longer ago than enrollment.graceDays")
    check("have not renewed their certificates: shop" in str(hub.get("/doctor")))

    part("within the grace period, it renews by itself")
    hub.stop()
    hub.extra["enrollment"]["graceDays"] = 1
    await_state(hub.start(), "shop", "connected")
    equal(receive(), 3)
    until("gossip knows the edge", lambda: any(edge["state"] == "attached" for edge in hub.get("/cluster")["edges"]))

    part("it follows a new edge CA, and the root's revocation list")
    (CERTS / "edge-ca.key").unlink()
    make_authority()
    cluster._certificates("revoke", "west-2")
    for source, copy in (("edge-ca.pem", "node.pem"), ("crl.pem", "crl.pem")):
        until(f"it has {source}", lambda source=source, copy=copy: (CERTS / source).read_text() in (shop.data / copy).read_text())


def restore():
    cluster._certificates("make-cluster-certs", f"east/east-1={D}")
    hub = lone_hub()
    east = cluster.Node("east", "east-1", [D], gossip={"seeds": [hub.peer_address]}).start()
    shop, token = Edge("shop").join(invite(hub, "shop", B)), invite(hub, "plant", C)
    hub.run("backup", str(WORK / "backup"))
    plant = Edge("plant").join(token)

    part("a revocation reaches another cell, which keeps it across a restart")
    hub.run("edge", "revoke", "shop")
    await_revocations(east, 1)
    hub.stop()
    east.stop()
    check(shop.is_refused_by(east.start()) and not plant.is_refused_by(east))

    part("a restored cell gets the revocation back, revives no token, and adopts a later edge")
    for folder in pathlib.Path(hub.directory, "data").iterdir():
        if folder.is_dir():
            shutil.rmtree(folder)
        elif folder.name != "inviter-id":
            folder.unlink()
    busbar("restore", WORK / "backup", "--data", pathlib.Path(hub.directory, "data"))
    await_state(hub.start(), "shop", "revoked")
    check(shop.is_refused_by(hub))
    Edge("other").join(token, refusal="restored")
    plant.start()
    until("the edge is adopted", lambda: listed(hub, "plant").get("isEnrolled"))
    hub.run("edge", "revoke", "plant")
    await_revocations(east, 2)
    equal([finding for finding in hub.get("/doctor")["findings"] if finding["check"] in ("edge", "revocation")], [])

    part("gossip accepts the new key of an edge that enrolls again")
    plant.kill()
    plant.join(invite(hub, "plant", C)).start()
    await_state(hub, "plant", "connected")
    until("the other cell knows it", lambda: any(edge["state"] == "attached" for edge in east.get("/cluster")["edges"]))

    part("the printed list works without Busbar")
    (WORK / "edges.crl").write_text(east.run("edge", "crl"))
    command = ["openssl", "verify", "-crl_check", "-CAfile", "ca.pem", "-untrusted", "edge-ca.pem", "-CRLfile", WORK / "edges.crl"]
    verified = subprocess.run([*command, shop.data / "node.pem"], cwd=CERTS, capture_output=True, text=True, check=False)
    check("certificate revoked" in verified.stderr, verified)


def tunnel():
    part("edges reach each other through a relay that has no edge CA")
    cluster._certificates("make-cluster-certs", f"east/east-1={D}")
    hub = lone_hub(certificateSeconds=30)
    relay = cluster.Node("east", "east-1", [D], gossip={"seeds": [hub.peer_address]}, extra={"relay": {"enabled": True}}).start()
    seed = ("--seed", relay.peer_address)
    shop, plant = (Edge(name).join(invite(hub, name, account, *seed)).start() for name, account in (("shop", B), ("plant", C)))
    receive = connect(shop, B, plant.service, C)
    harness.put(shop.service("events"), harness.entry(4))
    equal(receive(), 4)

    part("they renew without an uplink to the cell that has enrolled them")
    first = (shop.data / "node.pem").read_text()
    until("it is renewed", lambda: (shop.data / "node.pem").read_text() != first, 60)

    part("a revocation passes the relay, and ends the uplink and the tunnel")
    hub.run("edge", "revoke", "shop")
    await_revocations(plant, 1)
    until("its uplink has ended", lambda: len(relay.get("/cluster")["uplinks"]) == 1, 90)
    harness.put(shop.service("events"), harness.entry(5))
    until("the edge learns why", lambda: any("key of shop is revoked" in line.get("reason", "") for line in shop.log()), 60)
    harness.expect_nothing(plant.service("sqs"), "inbox")

    part("an edge that is restored from a backup enrolls again, and sends what has waited")
    busbar("backup", WORK / "backup", "--config", shop.file)
    shop.kill()
    shutil.rmtree(shop.data)
    busbar("restore", WORK / "backup", "--config", shop.file)
    shop.join(invite(hub, "shop", B, *seed)).start()
    equal(receive(), 5)


if __name__ == "__main__":
    {"failover": failover, "expiry": expiry, "restore": restore, "tunnel": tunnel}[sys.argv[1]]()
