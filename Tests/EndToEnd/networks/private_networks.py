"""Two accounts call the same servers, and only one has a grant. Every address is in the script's own network."""

import by_hand  # noqa: F401

# isort: split
import pathlib
import subprocess

import cluster
import harness
import namespaces
import settings_tools as tools
import unit_restrictions
import webhook
from harness import A, B, check, entry, equal, part, put, until
from namespaces import HUB
from private_server import Authority, PrivateServer
from settings_tools import ask

# The guards take the second address for a public one.
OTHER, PUBLIC = "10.98.0.1", "192.0.1.1"
obstacle = namespaces.enter()
check(obstacle is None, obstacle)
for address in (OTHER, PUBLIC):
    subprocess.run(["ip", "addr", "add", f"{address}/32", "dev", "hub"], check=True)
hosts = pathlib.Path(harness.WORK, "hosts")
hosts.write_text(f"127.0.0.1 localhost\n{HUB} erp.test\n{OTHER} other.test\n::ffff:{OTHER} mapped.test\n{PUBLIC} hooks.test leak.test\n")
subprocess.run(["mount", "--bind", hosts, "/etc/hosts"], check=True)

private, public = Authority("private", "DNS:erp.test,DNS:other.test"), Authority("public", "DNS:hooks.test,DNS:leak.test")
erp, plain, hooks = PrivateServer("0.0.0.0", private), PrivateServer(HUB), PrivateServer(PUBLIC, public)
node = cluster.Node("west", "west-1", [A, B], extra={"endpoints": {**tools.sealing(), "authorities": public.file}})
node.extra["accounts"] = node.configuration["accounts"]
node.extra["accounts"][0]["organization"] = {"id": "o-shop"}
unit_restrictions.apply()
node.start()
events, sqs = ({account: node.client(name, account) for account in (A, B)} for name in ("events", "sqs"))
dead = {account: harness.make_queue(sqs[account], account, "dead") for account in (A, B)}
URLS = {
    "erp": f"https://erp.test:{erp.port}/", "redirect": f"https://erp.test:{erp.port}/redirect",
    "other": f"https://other.test:{erp.port}/", "mapped": f"https://mapped.test:{erp.port}/",
    "plain": f"http://erp.test:{plain.port}/", "self": f"http://127.0.0.1:{node.ports['admin']}/",
    "hooks": f"https://hooks.test:{hooks.port}/", "leak": f"https://leak.test:{hooks.port}/",
}
for account, names in {A: URLS, B: ["erp", "leak"]}.items():
    for name in names:
        webhook.route(events[account], account, name, URLS[name], RetryPolicy={"MaximumRetryAttempts": 0})


def send(name, account=A):
    return put(events[account], entry(1, source=name))[0]


def refused(name, text, account=A):
    event = send(name, account)
    letter = harness.receive(sqs[account], dead[account], wait=20)
    check(event in letter["Body"] and text in letter["MessageAttributes"]["ERROR_MESSAGE"]["StringValue"], name, letter)
    return event


def grant(name, *options):
    ask(node, "network", "put", name, *options, says=f"networks.{name} is changed, and in force")


part("a grant opens one network, on its ports, to one organization")
grant("shop-erp", "--to", "o-shop", "--network", f"{HUB}/32", "--port", str(erp.port), "--authorities", private.file)
erp.expect(send("erp"))
equal(len(erp.open), 1)
refused("erp", "may not have", B)
refused("other", "may not have")
refused("mapped", "may not have")
refused("plain", "over https only")
equal((len(erp.bodies), plain.bodies), (1, []))
refused("redirect", "redirects are not followed")

part("the CAs are not those of another account, and no grant opens the node itself")
grant("all", "--to", "*", "--network", "10.99.0.0/24", "--network", "127.0.0.0/8")
refused("erp", "certificate verify failed", B)
plain.expect(send("plain"))
refused("self", "over https only")

part("under the restrictions of the systemd unit, another machine is reached on the port of one of the node's listeners")
place = namespaces.Place(5)
with place:
    neighbour = PrivateServer(place.host, port=node.ports["admin"])
webhook.route(events[A], A, "neighbour", f"http://{place.host}:{neighbour.port}/")
neighbour.expect(send("neighbour"))

part("a limit stops other public hosts, also on an open connection")
hooks.expect(send("leak"))
grant("shop-hosts", "--to", A, "--public-host", "hooks.test")
stopped = refused("leak", "(networks.shop-hosts)")
until("explain names the limit", lambda: "networks.shop-hosts" in " ".join(node.run("explain", stopped).split()))
for name, server, account in (("hooks", hooks, A), ("erp", erp, A), ("leak", hooks, B)):
    server.expect(send(name, account))
check(not hooks.has(stopped))

part("mistakes change nothing")
ask(node, "network", "put", "shop-erp", "--to", "shop", "--network", "10.0.0.0/8", status=1, says="not 'shop'")
ask(node, "network", "put", "shop-erp", "--to", A, "--authorities", private.key, status=1, says="contains a private key")
listed = [line.split() for line in ask(node, "network", "list").splitlines()[2:]]
equal(listed, [["shop-erp", "o-shop", f"{HUB}/32", str(erp.port), "1", "-"], ["shop-hosts", A, "-", "all", "-", "hooks.test"]])
equal(ask(node, "config", "get", "networks.shop-hosts"), f"{{accounts: [{A}], publicHosts: [hooks.test]}}\n")

part("a withdrawal, and an account that leaves its organization")
ask(node, "network", "remove", "all", says="networks.all is removed")
erp.expect(send("erp"))
node.extra["accounts"][0]["organization"] = {"id": "o-other"}
equal(node.ask_to_reload()[0], 0)
refused("erp", "(networks.shop-hosts)")
until("the connections are closed", lambda: not erp.open and not plain.open)
equal(node.starts, 1)
node.stop()
