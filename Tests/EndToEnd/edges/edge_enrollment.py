"""Edges enroll, renew and are revoked, as docs/operations/edges.md describes. The argument selects the scenario."""

import by_hand  # noqa: F401, I001

import base64
import hashlib
import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import sys

import cluster
import free_ports
import harness
from cell_members import Cell, _loopback
from harness import A, B, check, equal, part, until
from root_key_scene import new_key

C, D = "777788889999", "222233334444"
ROOT, WORK, CERTS = pathlib.Path(__file__).resolve().parents[3], pathlib.Path(harness.WORK), pathlib.Path(cluster.CERTS)
HOST = _loopback()[0]
PORTS = [free_ports.reserve() for _ in range(24)]


def attempt(*arguments, program=cluster.BUSBAR):
    # With a configuration, the command must find the token that it names.
    variables = {k: v for k, v in os.environ.items() if k != "BUSBAR_ADMIN_TOKEN_FILE" or "--config" not in arguments}
    return subprocess.run([program, *map(str, arguments)], env=variables, capture_output=True, text=True, timeout=90, check=False)


def busbar(*arguments, refusal=None, program=cluster.BUSBAR):
    done = attempt(*arguments, program=program)
    check((done.returncode == 0) == (refusal is None) and (refusal or "") in done.stdout + done.stderr, done.stdout, done.stderr)
    return done.stdout


def make_authority(**settings):
    """Runs the command of the manual, and returns the configuration for its files."""
    command = re.search(r"certs/make-edge-authority .*", (ROOT / "docs/reference/certificates.md").read_text()).group()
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
        if key := re.search(r"KEY_ID=(\S+) \w+=(\S+)", busbar("join", token, *options, refusal=refusal, program=self.program)):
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
        return harness.patient_session().client(
            name, harness.REGION, endpoint_url=f"http://{HOST}:{self.api}", aws_access_key_id=self.key[0],
            aws_secret_access_key=self.key[1],
        )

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


def lone_hub(extra=None, **settings):
    port = PORTS.pop()
    settings = make_authority(host=HOST, port=port, addresses={"west-1": f"{HOST}:{port}"}, **settings)
    hub = cluster.Node("west", "west-1", [A], gossip={}, extra={"enrollment": settings, **(extra or {})})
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
    check(hub.metrics()['busbar_edge_problem{edge="shop",problem="expiring"}'] and "which expired" in findings(hub, "enrollment"))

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


def restore_backup(hub):
    for folder in pathlib.Path(hub.directory, "data").iterdir():
        if folder.is_dir():
            shutil.rmtree(folder)
        elif folder.name != "inviter-id":
            folder.unlink()
    busbar("restore", WORK / "backup", "--data", pathlib.Path(hub.directory, "data"))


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
    restore_backup(hub)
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


def findings(node, name):
    """The problems that the doctor reports for a check."""
    target = ["--config", node.file] if isinstance(node, Edge) else ["--admin", node.admin_url]
    done = attempt("doctor", "--json", *target)
    return " ".join(finding["problem"] for finding in json.loads(done.stdout)["findings"] if finding["check"] == name)


def await_cause(node, event, cause):
    target = ["--config", node.file] if isinstance(node, Edge) else ["--admin", node.admin_url]
    until(f"explain says: {cause}", lambda: cause in attempt("explain", event, *target).stdout, 5)


def towards(edge, account, service, sender):
    """Routes the events with the source `centre` into a queue of an edge, and returns its URL."""
    url, pattern = harness.make_queue(edge.service("sqs"), account, "orders"), '{"source":["centre"]}'
    cluster.route(edge.service("events"), account, "default", "orders", harness.queue_arn(account, "orders"), pattern)
    edge.service("events").put_permission(StatementId="centre", Action="events:PutEvents", Principal=sender)
    cluster.route(service("events"), sender, "default", f"to-{edge.name}", harness.bus_arn(account, "default"), pattern)
    return url


def roots():
    cluster._certificates("make-cluster-certs", f"east/east-1={D}")
    hub = lone_hub({"relay": {"enabled": True}})
    east = cluster.Node("east", "east-1", [D], gossip={"seeds": [hub.peer_address]}).start()
    shop, plant = (Edge(name).join(invite(hub, name, account)).start() for name, account in (("shop", B), ("plant", C)))
    queues = [(edge, towards(edge, account, lambda name: east.client(name, D), D)) for edge, account in ((shop, B), (plant, C))]
    plant.kill()

    def await_trust(**states):
        until(f"the trust is {states}", lambda: all(listed(hub, name).get("trust") == states[name] for name in states), 40)

    def step(*tool):
        tool[0](*tool[1:])
        for node in (hub, east):
            equal(node.ask_to_reload()[0], 0)

    part("the list shows which edges have followed each step")
    step(cluster.rotate_authority, "begin")
    await_trust(shop="current", plant="outdated")
    step(cluster.renew, [hub, east])
    await_trust(shop="outdated")
    check("signed by an earlier root" in findings(hub, "trust"))
    step(make_authority)
    await_trust(shop="current", plant="outdated")
    check(findings(hub, "trust").endswith(": plant") and re.search(r"plant +away .* outdated", hub.run("edge", "list")))
    equal(hub.metrics()["busbar_edges_trust_outdated"], 1)
    step(cluster.rotate_authority, "end")
    await_trust(shop="current")
    cluster.route(hub.client("events", A), A, "default", "out", harness.bus_arn(C, "default"))
    await_cause(hub, harness.put(hub.client("events", A), harness.entry(0))[0], "has not followed a change of the CAs")

    part("another cell reaches the edges, also the one that has missed the whole change")
    east.stop()
    harness.put(east.start().client("events", D), harness.entry(1, source="centre"))
    plant.start()
    await_trust(plant="current")
    for edge, url in queues:
        until(f"{edge.name} has the event", lambda edge=edge, url=url: harness.drain(edge.service("sqs"), url, 1), 3)
        equal((edge.data / "ca.pem").read_text(), (CERTS / "ca.pem").read_text())
    equal(findings(hub, "trust") + findings(hub, "revocation"), "")

    part("an edge takes no roots that another key has signed, and says so")
    plant.kill()
    trusted = (plant.data / "ca.pem").read_text()
    step(cluster.rotate_authority, "begin")
    step(cluster.renew, [hub, east])
    (CERTS / "edge-ca.key").unlink()
    step(make_authority)
    step(cluster.rotate_authority, "end")
    plant.start()
    until("the doctor knows why", lambda: "replaced both its root CA" in findings(plant, "enrollment"), 5)
    cluster.route(plant.service("events"), C, "default", "out", harness.bus_arn(A, "default"))
    await_cause(plant, harness.put(plant.service("events"), harness.entry(2))[0], "replaced both its root CA")
    equal((plant.data / "ca.pem").read_text(), trusted)


def clones():
    hub = lone_hub()
    shop, copy = Edge("shop").join(invite(hub, "shop", B)).start(), Edge("copy")
    receive, url = connect(shop, B, lambda name: hub.client(name, A), A), towards(shop, B, lambda name: hub.client(name, A), A)
    shop.stop()
    shutil.copytree(shop.directory, copy.directory, dirs_exist_ok=True)
    text, copy.key = shop.file.read_text().replace(shop.directory, copy.directory), shop.key
    for port in ("api", "admin", "monitoring"):
        text = re.sub(rf"\b{getattr(shop, port)}\b", str(getattr(copy, port)), text)
    copy.file.write_text(text)

    part("a restart is no clone")
    shop.start().kill()
    shop.start()
    await_state(hub, "shop", "connected")
    check(not any("clones" in line["message"] for line in hub.log()))

    part("a clone raises the alarms, sends its events, and receives none")
    copy.start()
    until("the log has it", lambda: any("has clones" in line["message"] for line in hub.log()))
    equal(hub.metrics()["busbar_edges_cloned"], 1)
    check(re.search(r"shop +cloned", hub.run("edge", "list")) and "clones at 127." in findings(hub, "clone"))
    until("the clone knows", lambda: findings(copy, "clone"), 3)
    for number in range(20):
        harness.put(hub.client("events", A), harness.entry(number, source="centre"))
        harness.put((shop, copy)[number % 2].service("events"), harness.entry(number))
    equal(sorted(receive() for _ in range(20)), list(range(20)))
    equal([len(harness.drain(edge.service("sqs"), url, 1)) for edge in (shop, copy)], [20, 0])

    part("the clone is repaired as in the manual")
    busbar("drain", "--wait", "30", "--config", copy.file)
    copy.stop()
    shutil.rmtree(copy.directory)
    Edge("copy").join(invite(hub, "copy", C)).start()
    await_state(hub, "copy", "connected")
    equal((hub.metrics()["busbar_edges_cloned"], findings(hub, "clone")), (0, ""))


def forgotten():
    cluster._certificates("make-cluster-certs", f"east/east-1={D}")
    hub = lone_hub()
    east = cluster.Node("east", "east-1", [D], gossip={"seeds": [hub.peer_address]}).start()
    shop = Edge("shop").join(invite(hub, "shop", B))
    hub.run("backup", str(WORK / "backup"))
    until("the cells have met", lambda: hub.states().get("east-1") == "alive")
    hub.run("edge", "revoke", "shop")
    shop.join(invite(hub, "shop", B))
    plant = Edge("plant").join(invite(hub, "plant", C))
    hub.stop()
    restore_backup(hub)
    hub.gossip["seeds"] = [east.peer_address]
    hub.start()
    until("the cells have met", lambda: hub.states().get("east-1") == "alive")
    until("the edges are loaded", lambda: listed(hub, "shop"))

    part("a restored cell revokes a key that it has never seen, in every cell")
    check(not shop.is_refused_by(hub) and not shop.is_refused_by(east))
    hub.run("edge", "revoke", "shop")
    check(shop.is_refused_by(hub) and shop.is_refused_by(east) and not plant.is_refused_by(east))
    cluster.route(shop.start().service("events"), B, "default", "out", harness.bus_arn(A, "default"))
    await_cause(shop, harness.put(shop.service("events"), harness.entry(1))[0], "the key of shop is revoked")
    await_revocations(east, 2)
    cluster.route(hub.client("events", A), A, "default", "out", harness.bus_arn(B, "default"))
    await_cause(hub, harness.put(hub.client("events", A), harness.entry(2))[0], "the edge shop is revoked")
    check("events wait for revoked edges: shop" in findings(hub, "revocation"))

    part("the command fails until every cell has the revocation")
    busbar("edge", "revoke", "plant", "--admin", hub.admin_url, refusal="--force")
    east.stop()
    busbar("edge", "revoke", "plant", "--force", "--admin", hub.admin_url, refusal="cell east has not confirmed")
    east.start()
    until("the cells have met", lambda: hub.states().get("east-1") == "alive")
    hub.run("edge", "revoke", "plant", "--force")
    check(plant.is_refused_by(hub) and plant.is_refused_by(east))

    part("the name can enroll again at once")
    shop.kill()
    shop.join(invite(hub, "shop", B)).start()
    await_state(hub, "shop", "connected")
    check(not shop.is_refused_by(east))


def gift():
    def covers(account):
        command = ["openssl", "x509", "-in", shop.data / "node.pem", "-noout", "-ext", "subjectAltName"]
        return account in subprocess.run(command, capture_output=True, text=True, check=True).stdout

    part("an account that moves away leaves the certificate")
    cluster.renew([cluster.Node("west", "west-1", [A, B, C])])
    identities = {"file": str(WORK / "west-1/identities.json"), "sealingKeyFile": str(WORK / "west-1/identities.key")}
    extra = {"identities": identities, "accounts": [], "encryption": {"rootKey": new_key("root.key")}}
    file = cluster.Node("west", "west-1", [], extra=extra)._write_configuration()
    busbar("tenant", "add", A, "--config", file, "--endpoint", "http://127.0.0.1")
    hub = lone_hub(extra)
    shop = Edge("shop").join(invite(hub, "shop", B, "--account", C)).start()
    await_state(hub, "shop", "connected")
    check(covers(C))
    busbar("account", "move", C, "--to", "west", "--config", shop.file)
    until("it has a new certificate", lambda: not covers(C), 3)
    check(covers(B))
    equal(listed(hub, "shop")["accounts"], [B])

    part("the edge restarts with it, and cannot take the account back")
    shop.stop()
    shop.start()
    await_state(hub, "shop", "connected")
    busbar("tenant", "add", C, "--config", shop.file, refusal=C)
    check(not covers(C))


SCENARIOS = (failover, expiry, restore, tunnel, roots, clones, forgotten, gift)
if __name__ == "__main__":
    {scenario.__name__: scenario for scenario in SCENARIOS}[sys.argv[1]]()
