"""How a node reaches Mosquitto: TLS, passwords, client certificates, grants and guards. Every address is in the script's own network."""

import by_hand  # noqa: F401

# isort: split
import contextlib
import json
import select
import socket
import socketserver
import subprocess
import threading
from pathlib import Path

import cluster
import harness
import namespaces
from harness import A, B, check, equal, part, until
from mosquitto import Broker
from namespaces import HUB
from source_scene import Tenant

BLACK_HOLE, LINK_LOCAL, PASSWORD = "10.99.0.50", "169.254.7.7", "the-password-of-the-broker"
WORK = Path(harness.WORK)


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True)


def write(name: str, text: str) -> str:
    (WORK / name).write_text(text)
    return str(WORK / name)


class Tunnel(socketserver.StreamRequestHandler):
    """A proxy that leads every CONNECT to that port of the hub."""

    def handle(self) -> None:
        target = self.rfile.readline().split()[1].decode()
        while self.rfile.readline().strip():
            pass
        tunnels.add(target)
        with socket.create_connection((HUB, int(target.rpartition(":")[2]))) as server, contextlib.suppress(OSError):
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            other = {server: self.connection, self.connection: server}
            while data := (end := select.select(list(other), [], [])[0][0]).recv(65_536):
                other[end].sendall(data)


tunnels: set[str] = set()
obstacle = namespaces.enter()
check(obstacle is None, obstacle)
run("ip", "addr", "add", f"{LINK_LOCAL}/32", "dev", "hub")
run("ip", "neigh", "add", BLACK_HOLE, "lladdr", "02:00:00:00:00:50", "dev", "hub")
hosts = f"127.0.0.1 localhost\n{BLACK_HOLE} broker.test\n{HUB} broker.test other.test\n{LINK_LOCAL} link.test\n"
run("mount", "--bind", write("hosts", hosts), "/etc/hosts")
run("mount", "--bind", write("gai.conf", f"precedence ::ffff:{BLACK_HOLE}/128 100\nprecedence ::/0 10\n"), "/etc/gai.conf")
equal([found[4][0] for found in socket.getaddrinfo("broker.test", 1, type=socket.SOCK_STREAM)], [BLACK_HOLE, HUB])

secure = Broker(WORK / "secure", tls=True, names="DNS:broker.test", users={"busbar": PASSWORD}, host=HUB).start()
mutual = Broker(WORK / "mutual", certificates=True, names=f"IP:{HUB}", host=HUB).start()
plain = Broker(WORK / "plain", host="0.0.0.0").start()
named, misnamed = f"mqtts://broker.test:{secure.port}", f"mqtts://other.test:{secure.port}"
grants = [{"url": url, "accounts": [A], "authorities": str(secure.authorities)} for url in (named, misnamed)]
grants.append({"url": mutual.url, "accounts": [A]})
settings = {"mqtt": {"brokers": grants}, "endpoints": {"allowedNetworks": ["127.0.0.0/8", "169.254.0.0/16"]}}
node = cluster.Node("west", "west-1", [A, B], extra=settings)
cluster.issue([node])
node.start()
api = f"http://127.0.0.1:{node.ports['api']}"
tenant, stranger = Tenant(api), Tenant(api, B, (f"AKIATEST{B}", f"a-secret-of-forty-characters-{B}"))
inbox = tenant.inbox("inbox", {"source": [{"prefix": "mqtt."}]})
login = ["--username", "busbar", "--password-file", write("password", PASSWORD + "\n")]


def create(name: str, url: str, *options: str | Path, by: Tenant = tenant, fails: str | None = None) -> None:
    by.source("create", name, "--kind", "mqtt", "--url", url, "--topic", name, *map(str, options), fails=fails)


def expect_problem(name: str, text: str, by: Tenant = tenant) -> str:
    shown = []

    def is_shown() -> bool:
        shown.append(by.source("show", name, "--json"))
        return text in shown[-1]

    try:
        until(f"{name} shows '{text}'", is_shown, 90)
    except AssertionError as failure:
        raise AssertionError(f"{failure}: {shown[-1]}") from None
    return str(shown[-1])


def expect_flow(name: str, broker: Broker, payload: str) -> None:
    until(f"{name} has subscribed", lambda: broker.subscriptions(name), 90)
    broker.publish(name, json.dumps(payload))
    # A message whose acknowledgement was lost with a connection comes again.
    until(f"{name} delivers", lambda: any(payload in body for body in harness.drain(tenant.sqs, inbox, wait=0)), 90)


def reload() -> str:
    status, text = node.ask_to_reload()
    equal(status, 0, text)
    return str(text)


part("a password over TLS, to a name whose first address is a black hole")
create("password", named, *login)
expect_flow("password", secure, "x" * 100_000)

part("a client certificate, with the tenant's own CAs")
certificate, key = mutual.issue("freezers")
own = ["--authorities", mutual.authorities]
create("mismatch", mutual.url, *own, "--certificate", certificate, "--key", mutual.issue("other")[1], fails="not the key of the certificate")
create("garbage", mutual.url, "--authorities", write("garbage", "no PEM"), fails="the CAs")
create("certificate", mutual.url, *own, "--certificate", certificate, "--key", key, "--protocol", "3.1.1")
expect_flow("certificate", mutual, "by certificate")
check("u'freezers'" in mutual.log(), mutual.log())

part("a broker must prove its name, and the client too")
create("misnamed", misnamed, *login)
create("untrusted", named, *login, *own)
create("anonymous", mutual.url, *own)
expect_problem("misnamed", "hostname mismatch")
expect_problem("untrusted", "certificate verify failed")
until("the broker refuses a client without a certificate", lambda: "did not return a certificate" in mutual.log(), 90)
client = secure.subscriptions("password")[0]
equal([line for line in secure.log().split("\n")[:-1] if "u'busbar'" in line and client not in line], [], "other logins")

part("secrets go to no other server, and are shown nowhere")
tenant.source("update", "password", "--url", misnamed, fails="supply Password again")
tenant.source("update", "certificate", "--authorities", str(secure.authorities), fails="supply PrivateKey again")
shown = tenant.source("list", "--json") + json.dumps(node.log())
check(PASSWORD not in shown and key.read_text().splitlines()[1] not in shown, shown)

part("without a grant, the guards apply")
create("theirs", mutual.url, by=stranger, fails="mqtt.brokers")
create("port", f"mqtt://{HUB}:{plain.port}", fails="mqtt.brokers")
create("link", f"mqtt://{LINK_LOCAL}:{plain.port}", fails="mqtt.brokers")
create("theirs", named, *login, by=stranger)
create("link", f"mqtt://link.test:{plain.port}")
create("self", f"mqtt://localhost:{node.ports['admin']}")
check(HUB not in expect_problem("theirs", "not allowed", stranger), "a private address is revealed")
expect_problem("link", "not allowed")
expect_problem("self", "not allowed")
check("New client connected" not in plain.log(), plain.log())
create("allowed", f"mqtt://127.0.0.1:{plain.port}")
expect_flow("allowed", plain, "in an allowed network")

part("a reload withdraws a grant, and gives it back")
node.extra["mqtt"] = {"brokers": grants[1:]}
check("restart" not in reload(), "a restart is needed")
expect_problem("password", "mqtt.brokers")
until("the broker sees the close", lambda: f"Client {client} " in secure.log(), 90)
node.extra["mqtt"] = {"brokers": grants}
node._write_configuration()
node.run("config", "reload", "--yes")
expect_flow("password", secure, "granted again")
node.stop()

part("after a restart, granted brokers are reached through the proxy, and others are still guarded")
proxy = socketserver.ThreadingTCPServer((HUB, 0), Tunnel)
proxy.daemon_threads = True
threading.Thread(target=proxy.serve_forever, daemon=True).start()
node.extra["proxy"] = {"url": f"http://{HUB}:{proxy.server_address[1]}"}
node.start()
expect_flow("password", secure, "through the proxy")
expect_flow("certificate", mutual, "also through the proxy")
expect_problem("link", "not allowed")
found = {f"mqtts://{target}" for target in tunnels.copy()}
check({named, mutual.url} <= found <= {named, misnamed, mutual.url}, found)
node.stop()
