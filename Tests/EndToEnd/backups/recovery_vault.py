"""A node whose root key is in a real Vault is rehearsed, and needs Vault for that. Its program is the argument."""

import subprocess
import sys

from root_key_scene import (
    ACCOUNT,
    WORK,
    busbar,
    secret_file,
    start_server,
    store_message,
    use,
)

# isort: split

import buckets
import cluster
import free_ports
from harness import check, part, until

address, log = f"127.0.0.1:{free_ports.reserve()}", WORK / "vault.log"
environment = {"HOME": str(WORK), "VAULT_ADDR": f"http://{address}", "VAULT_TOKEN": "test-root", "PATH": "/usr/bin:/bin"}
vault = start_server([sys.argv[1], "server", "-dev", f"-dev-listen-address={address}", "-dev-root-token-id=test-root"], log, environment)
until("Vault serves", lambda: "Unseal Key" in log.read_text(), 90)
for words in (["secrets", "enable", "transit"], ["write", "-f", "transit/keys/busbar"]):
    subprocess.run([sys.argv[1], *words], env=environment, check=True, capture_output=True)

part("a kit that is written while the node is stopped")
node, bucket, kit = cluster.Node("west", "west-1", [ACCOUNT]), buckets.Directory(), str(WORK / "west.kit")
node.extra["offsite"] = bucket.section(intervalSeconds=1)
config = use(node, {"vault": {"url": f"http://{address}", "key": "busbar", "tokenFile": secret_file("vault.token", "test-root")}})
busbar(0, "when it runs", "kit", "write", kit, "--config", config)
store_message(node.start())
until("the bucket has the escrow", lambda: (kits := node.get("/kits"))["kits"] and not kits["pending"], 60)
until("the backup is current", lambda: node.get("/backup/offsite")["state"] == "current", 60)

part("the isolated node serves without reaching Vault, and the doctor shows that")
rehearse = ("recover", bucket.url, "--kit", kit, "--rehearse", "--scratch", str(WORK))
busbar(0, "now shows that", *rehearse)
check(node.get("/doctor")["rehearsal"].startswith("20"))

part("the kit and the bucket are not enough")
node.stop()
secret_file("vault.token", "expired")
busbar(1, "the store needs the root key", *rehearse)
