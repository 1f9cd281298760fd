"""An edge CA for a range of accounts, from `init` and from the kit, as docs/operations/edges.md describes. The argument selects the scenario."""

import base64
import json
import re
import shutil
import subprocess
import sys
import textwrap

import installed_hosts
import namespaces
import pages
from harness import A, check, equal, part, until
from installed_hosts import ROOT, Host

EARLY, SECOND, CORE = "700000000001", "700000000009", "700000000002"


def refused(host, command, reason):
    status, out, error = host.attempt(f"busbar {command}")
    check(status != 0 and reason in out + error, command, out, error)


def invite(hub, name):
    """The token, and the accounts that the cell has chosen."""
    token = hub.run(f"busbar edge invite --name {name}").strip()
    accounts = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))["edge"]["accounts"]
    return token, " ".join(accounts)


def names(edge):
    certificate = edge.root / "lib/busbar/shop/node.pem"
    return subprocess.check_output(["openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", certificate], text=True)


def problems(hub):
    findings = json.loads(hub.attempt("busbar doctor --json")[1])["findings"]
    return [finding["problem"].split(": ")[-1] for finding in findings if finding["check"] == "edgeAccounts"]


def restart(hub):
    hub.kill()
    hub.run("systemctl start busbar@hub")
    until("the edges are loaded", lambda: hub.attempt("busbar edge list")[0] == 0, 60)


def is_connected(hub):
    return re.search(rf"^shop +connected .*{EARLY}", hub.run("busbar edge list"), re.MULTILINE)


def fresh():
    hub = Host(namespaces.Place(1))
    part("each name gets an account of its own, also across a restart, until the range is full")
    for value in ("7000", "o-a1b2c3"):
        refused(hub, f"init --address {hub.place.host} --edge-accounts {value}", "7000xxxxxxxx")
    hub.run(f"busbar init --address {hub.place.host} --edge-accounts 70000000000x --start")
    refused(hub, f"edge invite --account {A}", "do not permit")
    refused(hub, "edge invite --name hub", "a cell named hub exists")
    refused(hub, f"tenant add {CORE} --force", "reserved for edges")
    accounts = [invite(hub, f"shop-{number}")[1] for number in range(6)]
    restart(hub)
    accounts += [invite(hub, f"shop-{number}")[1] for number in range(6, 10)]
    equal(sorted(accounts), [f"70000000000{digit}" for digit in range(10)])
    refused(hub, "edge invite --name more", "no account is free in 70000000000x")
    equal(invite(hub, "shop-3")[1], accounts[3])


def changed():
    hub, east, shop = (Host(namespaces.Place(number)) for number in (1, 2, 3))
    part("an edge cannot have the name of a cell")
    hub.run(f"busbar init --address {hub.place.host} --start")
    east.run(f"busbar join {hub.run('busbar cell invite --new-cell east').strip()} --start")
    east.run(f"busbar tenant add {CORE}")
    until("the hub knows the other cell", lambda: "east-1" in hub.run("busbar cluster members"), 60)
    refused(hub, f"edge invite --name east --account {EARLY}", "a cell named east exists")
    refused(hub, "edge invite --name shop", "has no range")

    part("an installation changes to a range, and its edge follows")
    shop.run(f"busbar join {hub.run(f'busbar edge invite --name shop --account {EARLY} --account {SECOND}').strip()} --start")
    check(f"DNS:{EARLY}.account." in names(shop))
    commands = re.search(r"```sh\n( *busbar kit show .*?)```", pages.read("docs/reference/certificates.md"), re.DOTALL)[1]
    shutil.copytree(ROOT / "certs", hub.home / "certs")
    hub.run(pages.replace(commands, "/usr/share/busbar/certs", "certs"))
    until("the doctor names the account of the core cell", lambda: problems(hub) == [CORE], 60)
    until("the edge has renewed", lambda: f"DNS:{EARLY}.7000.account." in names(shop), 90)

    part("no core cell gets an account of the range")
    refused(east, "tenant add 700000000003", "reserved for edges")
    refused(hub, f"tenant grant {EARLY} --to east --force", "reserved for edges")
    refused(shop, f"account move {EARLY} --to hub --config /etc/busbar/shop.yaml", "cell hub does not cover")

    part("the root revokes the former CA")
    manual = re.findall(r"```\n(.*?)```", pages.read("docs/reference/certificates.md").split("## Revoke a certificate")[1], re.DOTALL)
    revocation = textwrap.dedent(manual[0] + manual[1]).replace("node.pem", "former-edge-ca.pem")
    hub.run(re.sub(r" ca\.(pem|key)", " root.pem", revocation) + "install -m 644 crl.pem /etc/busbar/root.crl")
    file = hub.etc / "busbar/hub.yaml"
    file.write_text(pages.replace(file.read_text(), 'revocations.pem"]', 'revocations.pem", /etc/busbar/root.crl]'))
    restart(hub)
    until("the edge is connected", lambda: is_connected(hub), 90)

    part("an edge that enrolls again keeps its accounts")
    refused(hub, "edge revoke shop", "a valid certificate of an earlier edge CA")
    token, accounts = invite(hub, "shop")
    equal(accounts, f"{EARLY} {SECOND}")
    shop.kill()
    shop.run(f"busbar join {token} && systemctl start busbar@shop")
    until("it is connected", lambda: is_connected(hub), 90)


installed_hosts.prepare("")
{"fresh": fresh, "changed": changed}[sys.argv[1]]()
