"""A replaced kit and an earlier directory open no later one. The new kit recovers that twice, which shuts out the node of the first time."""

import atexit
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import time

import cluster
import free_ports
import harness
import yaml
from harness import REGION, A, check, equal, part, until

WORK = pathlib.Path(harness.WORK)
CONFIG, DATA = WORK / "site/etc/hub.yaml", WORK / "site/data"
OLD, NEW, EARLIER, LATER = WORK / "old.kit", WORK / "new.kit", WORK / "earlier", WORK / "later"
ports = free_ports.reserve_all(["api", "admin", "peer", "gossip", "enrollment"])


def busbar(*words, status=0, saying=""):
    result = subprocess.run([cluster.BUSBAR, *map(str, words)], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)
    check(result.returncode == status and saying in result.stdout + result.stderr, words, result.stdout, result.stderr)
    return result.stdout + result.stderr


def serve():
    with (WORK / "log-hub").open("a") as log:
        node = subprocess.Popen([cluster.BUSBAR, "serve", "--config", CONFIG], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    atexit.register(node.kill)

    def is_ready():
        check(node.poll() is None, (WORK / "log-hub").read_text()[-3000:])
        try:
            return harness.page("/readyz", f"http://127.0.0.1:{ports['admin']}")[0] == 200
        except OSError:
            return False

    until("the node serves", is_ready, 60)
    return node


def queues():
    url = f"https://127.0.0.1:{ports['api']}"
    return harness.patient_session(**key, region_name=REGION).client("sqs", endpoint_url=url, verify=str(CONFIG.with_name("hub.ca.pem")))


def shows(directory, text):
    return any(text.encode() in path.read_bytes() for path in directory.rglob("*") if path.is_file())


def peer_context():
    """Has the certificate of the present node."""
    context = ssl.create_default_context(cafile=DATA / "roots.pem")
    context.check_hostname = False
    context.load_cert_chain(DATA / "node.pem", CONFIG.parent / yaml.safe_load(CONFIG.read_text())["peers"]["key"])
    context.set_alpn_protocols(["h2"])
    return context


def response_to(context):
    try:
        with socket.create_connection(("127.0.0.1", ports["peer"]), 20) as plain, context.wrap_socket(plain) as connection:
            return "accepted" if connection.recv(1) else "closed"
    except OSError as failure:
        return "revoked" if "REVOKED" in str(failure) else str(failure)


part("a backup before the kit is replaced, and one after")
busbar(
    "init", "--address", "127.0.0.1", "--config", CONFIG, "--data", DATA, "--kit", OLD, "--listen", f"127.0.0.1:{ports['api']}",
    "--admin-listen", f"127.0.0.1:{ports['admin']}", "--peer-port", ports["peer"], "--gossip-port", ports["gossip"],
    "--enrollment-port", ports["enrollment"],
)
node = serve()
key = dict(re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", busbar("tenant", "add", A, "--config", CONFIG)))
busbar("backup", EARLIER, "--config", CONFIG)
busbar("kit", "replace", NEW, "--from", OLD, "--config", CONFIG, "--yes")
queue = queues().create_queue(QueueName="kept")["QueueUrl"]
queues().send_message(QueueUrl=queue, MessageBody="after the replacement")
busbar("backup", LATER, "--config", CONFIG)
busbar("backup", "verify", LATER, saying="is sealed")
busbar("backup", "verify", LATER, "--config", CONFIG, saying="opens it")
busbar("restore", LATER, "--data", WORK / "opened", "--kit", NEW)
node.kill()
node.wait()
shutil.rmtree(WORK / "site")

part("the former kit has the store key from the earlier backup, and finds nothing to use it on")
busbar("backup", "verify", EARLIER, "--kit", OLD, saying="opens it")
check(shows(WORK / "opened", A) and shows(EARLIER, A) and not shows(LATER, A))
for words in (["backup", "verify", LATER], ["restore", LATER, "--data", DATA], ["recover", LATER, "--address", "127.0.0.1", "--yes"]):
    busbar(*words, "--kit", OLD, status=1, saying="the recovery kit of hub was replaced")
busbar("restore", LATER, "--data", DATA, status=1, saying="Give --kit")
busbar("restore", EARLIER, "--data", DATA, "--kit", OLD, status=1, saying="leave out --kit")
check(not (WORK / "site").exists())

part("the node of a first recovery is in no backup, and the second one revokes it")
recover = ("recover", LATER, "--kit", NEW, "--address", "127.0.0.1", "--yes")
busbar(*recover, saying="`busbar rotate node-ca`")
unknown, issued = peer_context(), int(time.time())
shutil.rmtree(WORK / "site")
until("certificates begin a second later", lambda: int(time.time()) > issued)
busbar(*recover, saying="Also repeat `busbar edge revoke`")
serve()
equal(harness.receive(queues(), queue)["Body"], "after the replacement")
until("the unknown node is refused", lambda: response_to(unknown) == "revoked", 60)
equal(response_to(peer_context()), "accepted")
busbar("backup", WORK / "latest", "--config", CONFIG)
busbar("backup", "verify", WORK / "latest", "--kit", OLD, status=1, saying="was replaced")
