"""A cell of one grows to three and gets a further cell, with tokens alone, despite interruptions, revocations and a failover."""

import base64
import json
import re
import shutil
import ssl
import time
import urllib.request

import harness
import installed_hosts
import namespaces
from harness import check, equal, part
from installed_hosts import Host


def invite(host, arguments=""):
    tokens.append(host.run(f"busbar cell invite {arguments}").strip())
    return tokens[-1]


def payload(token):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))


def pieces(token):
    return re.findall(".{1,70}", token)


def refused(host, command, says):
    status, out, err = host.attempt(command)
    check(status != 0 and says in err, command, out, err)
    check(not any(piece in out + err for token in tokens for piece in pieces(token)[:-1]), "a token is shown:", err)


def eventually(host, command, accepts):
    deadline = time.monotonic() + 60 * harness.SLOWDOWN
    while not accepts("".join((result := host.attempt(command))[1:])):
        check(time.monotonic() < deadline, command, result)


def is_healthy(host):
    eventually(host, "busbar doctor", lambda text: "No problems found." in text)


def files(host):
    return [file for file in (*(host.etc / "busbar").iterdir(), *host.root.glob("lib/busbar/*/*.*")) if file.is_file()]


def has(host, source, name):
    """Whether a host has a secret of another one in any file."""
    secret = max((source.etc / "busbar" / name).read_bytes().splitlines(), key=len)[-30:]
    return any(secret in file.read_bytes() for file in files(host))


def serves(name, authority):
    with urllib.request.urlopen(f"https://{name}/console/", context=ssl.create_default_context(cafile=authority), timeout=30) as page:
        equal(page.status, 200)


installed_hosts.prepare("10.99.0.2 api.example.com\n10.99.0.3 third.example.com\n")
first, second, third, east, spare = (Host(namespaces.Place(number)) for number in range(1, 6))
tokens = []
first.run("busbar init --address 10.99.0.1 --name api.example.com --start")
written = (first.etc / "busbar/hub.yaml").read_text()
is_healthy(first)

part("tokens name the next free nodes, and can be revoked")
revoked, replaced = invite(first), invite(first)
equal([payload(token)["node"]["name"] for token in tokens], ["hub-2", "hub-3"])
check("is revoked" in first.run(f"busbar cell revoke-token {payload(revoked)['id']}"))
refused(first, "busbar cell revoke-token hub-9", "no invitation has")
refused(first, "busbar cell invite hub-1", "is a member")
refused(first, "busbar cell invite --name 111122223333.account.busbar.internal", "not a host name")
before = files(second)
refused(second, f"busbar join {revoked}", "was revoked")
token = invite(first)
refused(second, f"busbar join {token} --address api2.example.com", "neither in the token")
refused(second, f"busbar join {' '.join(pieces(token)[:-2])}", "incomplete")
refused(second, f"busbar cell join {' '.join(pieces(token))}", "has no command 'join'")
refused(first, f"busbar cell revoke {token}", "revoke-token")
equal(files(second), before, "files after refusals")

part("an interrupted join continues on its machine, and on no other")
obstacle = second.etc / "busbar/hub.identities.key"
obstacle.write_text("of another node")
refused(second, f"busbar join {token}", "differs from the cell's file")
refused(spare, f"busbar join {token}", "already used")
obstacle.unlink()
second.run("busbar join '{}'".format("\r\n".join(pieces(token))))
check("hub-2 has caught up" in second.run(f"busbar join {' '.join(pieces(token))} --start"))
check(not any(".joining" in file.name for file in files(second)), files(second))
refused(first, f"busbar cell revoke-token {payload(token)['id']}", "has joined")
refused(first, "busbar cell revoke hub-2", "is a member")

part("a token outlasts a change of leader, and the grown cell needs no edit")
second.run("busbar tenant add 111122223333")
token = invite(second, "hub-3 --address third.example.com")
refused(third, f"busbar join {replaced}", "was revoked")
first.run("busbar cell hand-over hub-2")
third.run(f"busbar join {token} --start && busbar edge invite --account 777788889999")
is_healthy(third)
equal((first.etc / "busbar/hub.yaml").read_text(), written)
for name in ("api.example.com", "10.99.0.2", "third.example.com"):
    serves(name, third.etc / "busbar/hub.ca.pem")
check(has(third, first, "hub.node-ca.key") and not any(has(third, second, name) for name in ("hub.node.key", "hub.api.key")))
audit = (first.root / "lib/busbar/hub/audit/audit.jsonl").read_text()
check('"EnrollNode"' in audit and "was revoked" in audit and "busbar1." not in audit, audit)

part("a further cell gets no secret but the gossip key, and invites its own members")
token = invite(third, "--new-cell east")
check("east-1 serves cell east" in east.run(f"busbar join {token} --start"))
eventually(first, "busbar cluster members", lambda text: "east-1" in text)
refused(first, "busbar cell invite --new-cell east", "exists")
refused(east, "busbar cell invite --new-cell north", "only the issuing cell")
refused(east, "busbar cell invite --name api.example.com", "belongs to cell hub")
refused(east, "busbar cell revoke hub/hub-3", "only the issuing cell")
east.run("busbar tenant add 444455556666 && busbar kit write east.kit")
token = invite(east)
east.run("busbar cell revoke-token east-2")
refused(spare, f"busbar join {token}", "was revoked")
check("east-2 has caught up" in spare.run(f"busbar join {invite(east)} --start"))
for name in ("node-ca.key", "edge-ca.key", "root.key", "identities.key", "admin.token"):
    check(not has(east, first, f"hub.{name}") and not has(spare, first, f"hub.{name}"), name)

part("a removed member is revoked, and its name joins again")
east.run("busbar cell remove east-2")
check("east/east-2 are revoked" in east.run("busbar cell revoke east-2"))
eventually(spare, "busbar doctor", lambda text: "revoked" in text)
token = invite(east)
refused(spare, f"busbar join {token}", "still runs")
spare.kill()
check("east-2 has caught up" in spare.run(f"busbar join {token} --start"))
check((spare.root / f"lib/busbar/east/before-join-{payload(token)['id']}/rocksdb").is_dir())

part("the first member founds no second cell when it has lost its log")
first.kill()
shutil.rmtree(first.root / "lib/busbar/hub/cell")
first.run("systemctl start busbar@hub")
second.run("busbar cell remove hub-1")
second.run("busbar cell add hub-1 10.99.0.1:7401")
is_healthy(first)
