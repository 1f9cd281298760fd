"""Installs a group of two cells without starting it, and adds a second machine with one token."""

import json

import installed_group
from harness import A, B, check, equal, part, until
from installed_group import NAME, client, own_url, status

first, second = installed_group.prepare(2)
init = f"busbar init --address {first.place.host} --name {NAME} --cells 2"

part("init changes nothing if a further cell's file is in the way")
(first.etc / "busbar/hub-b.root.key").write_text("of a former cell")
code, _, error = first.attempt(init)
check(code == 1 and "hub-b.root.key exists" in error and not list(first.home.iterdir()), error)
(first.etc / "busbar/hub-b.root.key").unlink()

part("init needs no running node, and says what to start")
printed = first.run(init)
equal([file.name for file in first.home.iterdir()], ["hub.kit"])
first.run(next(line for line in printed.splitlines() if "systemctl" in line))


def gateways():
    code, listing, _ = first.attempt("busbar cell registry --json")
    return code == 0 and [entry["name"] for entry in json.loads(listing)["entries"] if entry["isGateway"]]


def accepting(host):
    """The number of sockets that listen on port 443."""
    with host.place, open("/proc/thread-self/net/tcp") as table:
        return sum(fields[1].endswith(":01BB") and fields[3] == "0A" for fields in map(str.split, table))


until("the issuing cell has adopted both cells", lambda: gateways() == ["hub", "hub-b"], 30)
until("both cells serve", lambda: all(status(first, cell).get("serving") for cell in ("hub", "hub-b")), 30)

part("each cell takes accounts of an organization, and serves those of the other")
tenants = {}
for account, cell in ((A, "hub"), (B, "hub-b")):
    tenants |= installed_group.tenants(first.run(f"busbar tenant add {account} --organization o-a1b2c3d4e5 --json --config /etc/busbar/{cell}.yaml"))
for account, tenant in tenants.items():
    for url in (own_url(first, "hub"), own_url(first, "hub-b"), f"https://{first.place.host}"):
        equal(client("sts", tenant, first, url, attempts=10).get_caller_identity()["Account"], account)

part("one token adds a machine to both cells, and continues after a failure")
token = first.run("busbar cell invite").strip()
code, _, error = second.attempt(f"busbar join {token[:-20]} --start")
check(code == 1 and "incomplete" in error and token[:40] not in error, error)
first.kill("hub-b")
code, _, error = second.attempt(f"busbar join {token} --start")
check(code == 1 and "cell hub-b" in error and (second.etc / "busbar/hub.yaml").exists() and not second.units, error)
first.run("systemctl start busbar@hub-b")
until("hub-b serves again", lambda: status(first, "hub-b").get("serving"), 30)
second.run(f"busbar join {token} --start")
for cell in ("hub", "hub-b"):
    equal([(member["name"], member["votes"]) for member in status(second, cell)["members"]], [("hub-1", True), ("hub-2", True)])

part("a cell without a quorum leaves the common port to the other, until it has one again")
second.kill("hub-b")
until("hub-b has left the port", lambda: accepting(first) == 1, 30)
for host in (first, second):
    equal(client("sts", tenants[A], first, f"https://{host.place.host}", attempts=10).get_caller_identity()["Account"], A)
second.run("systemctl start busbar@hub-b")
until("hub-b is back on the port", lambda: accepting(first) == 2, 30)
