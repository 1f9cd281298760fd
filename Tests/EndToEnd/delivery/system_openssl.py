"""A node on systems without a bundle of CAs, and with an OpenSSL without X25519. Every address is in the script's own network."""

import by_hand  # noqa: F401

# isort: split
import os
import pathlib
import shutil
import subprocess

import cluster
import harness
import namespaces
import settings_tools as tools
import webhook
from harness import A, check, entry, equal, part, put
from namespaces import HUB
from private_server import Authority, PrivateServer

WORK = pathlib.Path(harness.WORK)
obstacle = namespaces.enter()
check(obstacle is None, obstacle)
authority = Authority("system", f"IP:{HUB}")
secure, plain = PrivateServer(HUB, authority), PrivateServer(HUB)
certificates = WORK / "hashed"
certificates.mkdir()
subprocess.run(["mount", "--bind", certificates, "/etc/ssl/certs"], check=True)
for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
    os.environ.pop(name, None)

part("without any CA, plain HTTP works and no server is trusted")
node = cluster.Node("west", "west-1", [A], extra={"endpoints": {**tools.sealing(), "allowedNetworks": [f"{HUB}/32"]}})
node.start()
events, sqs = node.client("events", A), node.client("sqs", A)
dead = harness.make_queue(sqs, A, "dead")
for name, url in {"secure": f"https://{HUB}:{secure.port}/", "plain": f"http://{HUB}:{plain.port}/"}.items():
    webhook.route(events, A, name, url, RetryPolicy={"MaximumRetryAttempts": 0})


def send(name):
    return put(node.client("events", A), entry(1, source=name))[0]


plain.expect(send("plain"))
send("secure")
letter = harness.receive(sqs, dead, wait=20)
check("certificate verify failed" in letter["MessageAttributes"]["ERROR_MESSAGE"]["StringValue"], letter)

part("OpenSSL finds a CA under its hashed name")
shutil.copy(authority.file, certificates / "own.pem")
subprocess.run(["openssl", "rehash", certificates], check=True)
secure.expect(send("secure"))
node.stop()

part("without X25519, TLS works, and init names the cause")
provider = WORK / "without_x25519.so"
subprocess.run(["cc", "-shared", "-fPIC", "-o", provider, pathlib.Path(__file__).with_name("without_x25519.c"), "-lcrypto"], check=True)
(WORK / "openssl.cnf").write_text(f"openssl_conf = a\n[a]\nproviders = b\n[b]\nfiltered = c\n[c]\nmodule = {provider}\nactivate = 1\n")
os.environ["OPENSSL_CONF"] = str(WORK / "openssl.cnf")
check(subprocess.run(["openssl", "genpkey", "-algorithm", "X25519"], capture_output=True, check=False).returncode != 0)
node.start()
secure.expect(send("secure"))
node.stop()
site = WORK / "site"
site.mkdir()
options = ["--address", "127.0.0.1", "--config", site / "etc/hub.yaml", "--data", site / "data", "--kit", site / "hub.kit"]
refused = subprocess.run([cluster.BUSBAR, "init", *options], capture_output=True, text=True, check=False)
check(refused.returncode == 1 and "need X25519" in refused.stderr, refused.stdout, refused.stderr)
equal([path for path in site.rglob("*") if path.is_file()], [])
