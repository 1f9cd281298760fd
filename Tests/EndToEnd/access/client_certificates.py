"""Senders of CloudEvents prove a user with a client certificate, until the user loses it or the authority revokes it."""

import json
import os
import subprocess

import cluster
import harness
from harness import A, bus_arn, check, equal, part, until


def make(tool, *arguments):
    path = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../certs", tool)
    subprocess.run([path, cluster.CERTS, *arguments], check=True, capture_output=True)


def certificate(name):
    """The path of a file of the certificates."""
    return os.path.join(cluster.CERTS, name)


class Node(cluster.Node):
    """A node without peers, whose API asks clients for a certificate."""

    names = [f"spiffe://{cluster.DOMAIN}/account/{A}/user/shop"]

    @property
    def configuration(self):
        value = super().configuration
        del value["peers"], value["trustDomain"]
        value["listeners"][0]["tls"] = {
            "certificate": certificate("node.pem"), "key": certificate("node.key"),
            "clientAuthorities": certificate("ca.pem"), "clientRevocationLists": [certificate("crl.pem")],
        }
        allowed = {"Effect": "Allow", "Action": "events:PutEvents", "Resource": bus_arn(A, "default")}
        policy = json.dumps({"Version": "2012-10-17", "Statement": [allowed]})
        value["accounts"][0]["users"] = [
            {"name": "shop", "certificates": self.names, "policies": [{"document": policy}]},
        ]
        return value

    def send(self, client=None, bus="default", version="--http1.1"):
        """Sends an event; returns the status, 0 without an answer, and the answer."""
        shown = ["--cert", certificate(f"client-{A}-{client}.pem"), "--key", certificate(f"client-{A}-{client}.key")]
        event = {"specversion": "1.0", "id": "1", "source": "/shop", "type": "order", "data": {"number": 1}}
        result = subprocess.run(
            ["curl", "-sS", version, "--cacert", certificate("ca.pem"), *(shown if client else []),
             "-w", "\n%{http_version} %{http_code}", "-H", "Content-Type: application/cloudevents+json",
             "-d", json.dumps(event), f"https://127.0.0.1:{self.ports['api']}/cloudevents/{bus}"],
            capture_output=True, text=True, timeout=30,
        )
        text, _, figures = result.stdout.rpartition("\n")
        used, status = figures.split()
        check(status == "000" or version == f"--http{used}", figures, result.stderr)
        return int(status), text


make("make-dev-certs", f"{A}/shop", f"{A}/other")
make("revoke")
node = Node("main", "main-1", [A], peers=False).start()

part("a certificate proves its user, who may do what the policies allow")
for version in ("--http1.1", "--http2"):
    status, text = node.send("shop", version=version)
    equal((status, json.loads(text)["FailedEntryCount"]), (200, 0), text)
equal(node.send("shop", bus="others")[0], 403)

part("others are refused, and clients without a certificate are served")
status, text = node.send("other")
check(status == 401 and "/user/other" in text, status, text)
equal(node.send()[0], 401)

part("a certificate that the configuration takes away ends with the reload")
node.names = []
node._write_configuration()
check("/user/shop: removed" in node.run("config", "reload"))
equal(node.send("shop")[0], 401)
node.names = Node.names
status, text = node.ask_to_reload()
check(status == 1 and "an earlier version" in text, text)
node.run("config", "reload", "--yes")
equal(node.send("shop")[0], 200)

part("a revoked certificate is refused in the handshake")
make("revoke", f"client-{A}-shop")
node.run("config", "reload")
equal(until("the refusal", lambda: node.send("shop")[0] == 0), True)
equal(node.send("other")[0], 401)
node.stop()
