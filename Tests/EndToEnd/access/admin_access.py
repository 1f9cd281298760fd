"""Tokens, client certificates and roles of the admin API, on a lone node and in a cell (docs/reference/admin-api.md)."""

import json
import pathlib
import subprocess
import urllib.error
import urllib.request

import cluster
from cell_members import Cell
from harness import WORK, A, check, equal, part, until


def user(name, role):
    file = pathlib.Path(WORK, f"{name}.token")
    file.touch(0o600)
    file.write_text(name * 16 + "\n")
    return {"name": name, "role": role, "tokenFile": str(file)}


cluster.Node.has_admin_token = False
ANN, VIC = user("ann", "operator"), user("vic", "viewer")


def status(node, path, name=None, **headers):
    if name:
        headers["Authorization"] = f"Bearer {name * 16}"
    try:
        with urllib.request.urlopen(urllib.request.Request(node.admin_url + path, headers=headers), timeout=30) as response:
            return response.status
    except urllib.error.HTTPError as failure:
        return failure.code


def busbar(code, text, *arguments):
    result = subprocess.run([cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=60, check=False)
    check(result.returncode == code and text in result.stdout + result.stderr, result)


def configure(node, **admin):
    """Changes the section `admin`, and returns the path of the configuration."""
    node.extra["admin"] = node.configuration["admin"] | admin
    return node._write_configuration()


def callers(node, name):
    records = map(json.loads, pathlib.Path(node.directory, "data/audit/audit.jsonl").read_text().splitlines())
    return [r["userIdentity"].get("userName") for r in records if r["eventName"] == name and "errorCode" not in r]


def lone_node():
    part("without users, the node warns and refuses only web pages")
    node = Cell().members[0]
    node.is_alone = True
    node.start()
    until("the warning", lambda: node.said("the admin API has no authentication"))
    busbar(0, "warning: the admin API has no authentication", "config", "check", configure(node))
    equal([status(node, "/map", **h) for h in ({}, {"Host": "web.example"}, {"Origin": "http://web.example"})], [200, 403, 403])
    node.stop()

    part("commands find the token in the configuration, also a new one")
    bob = user("bob", "operator")
    file = configure(node, users=[VIC, bob])
    node.start()
    equal([status(node, "/livez"), status(node, "/metrics"), status(node, "/metrics", "vic")], [200, 401, 200])
    busbar(1, "--token-file", "map", "--admin", node.admin_url)
    busbar(1, "vic is a viewer", "drain", "--config", file, "--token-file", VIC["tokenFile"])
    pathlib.Path(bob["tokenFile"]).write_text("new" * 16)
    busbar(0, "", "drain", "--config", file)
    equal((status(node, "/map", "bob"), callers(node, "POST /drain")), (401, ["bob"]))
    del node.extra["admin"]
    busbar(0, "needs a restart: admin.users", "config", "reload", "--config", configure(node), "--token-file", bob["tokenFile"])
    equal(status(node, "/map"), 401)
    node.stop()

    part("a client certificate authenticates the user who has its name")
    certs = f"{WORK}/admin-certs"
    make = pathlib.Path(__file__).resolve().parents[3] / "certs/make-dev-certs"
    subprocess.run([make, certs, f"{A}/eve", f"{A}/joe"], check=True, capture_output=True)
    eve = {"name": "eve", "role": "operator", "certificates": [f"spiffe://{cluster.DOMAIN}/account/{A}/user/eve"]}
    node.wipe()
    node = cluster.Node(node.cell, node.name, [A])
    tls = {"certificate": f"{certs}/node.pem", "key": f"{certs}/node.key", "clientAuthorities": f"{certs}/ca.pem"}
    configure(node, users=[ANN, eve], tls=tls)
    node.start()
    drain = ["drain", "--admin", f"https://localhost:{node.ports['admin']}", "--ca", f"{certs}/ca.pem"]
    for name, code, text in (("eve", 0, ""), ("joe", 1, "no admin user")):
        files = f"{certs}/client-{A}-{name}"
        busbar(code, text, *drain, "--cert", f"{files}.pem", "--key", f"{files}.key")
    busbar(1, "requires a bearer token", *drain)
    busbar(0, "", *drain, "--token-file", ANN["tokenFile"])
    equal(callers(node, "POST /drain"), ["eve", "ann"])
    node.stop()


def cell():
    part("a standby without authentication is no way around that of the leader")
    cell = Cell()
    cell.members[0].wipe()
    leader = cell.start().await_active()
    # The elected member still has to open its store and start its services.
    until("the leader accepts reloads", lambda: leader.ask_to_reload()[0] == 0)
    standby, successor = cell.others(leader)
    busbar(0, "applied: admin.users", "config", "reload", "--config", configure(leader, users=[ANN, VIC]))
    equal([status(standby, "/map", **{"X-Busbar-Admin-User": "ann"}), status(standby, "/map", "vic")], [401, 200])

    part("a standby reloads its users, and the leader's audit log names the caller")
    busbar(0, "", "config", "reload", "--config", configure(standby, users=[ANN, VIC]))
    until("the standby asks for a token", lambda: status(standby, "/cell") == 401)
    equal(callers(leader, "POST /config/reload")[-2:], [None, "ann"])
    configure(standby, users=[ANN])
    standby.reload()
    until("the user is removed", lambda: status(standby, "/cell", "vic") == 401)

    part("a new leader uses the users that its file has now")
    configure(successor, users=[ANN])
    busbar(0, "", "cell", "hand-over", successor.name, "--config", configure(standby))
    until("the failover", lambda: successor.said("the member serves as the leader"), 60)
    equal([status(successor, "/map", name) for name in (None, "vic", "ann")], [401, 401, 200])


lone_node()
cell()
