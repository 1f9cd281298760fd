"""Opens the store of a release, and recovers the node from that release's kits, bucket and directory backup.

BUSBAR_RELEASE names the version, and BUSBAR_RECOVER `bucket` or `directory`. A recovery binds the ports in the kit, so it needs a network of its own.
"""

import store_script

# isort: split
import json
import os
import re
import secrets
import shutil
import time

import clock
import cluster
import harness
import kept_store
from harness import A, check, equal, until
from init_site import WORK, Site, busbar

QUEUE = "kept"


def make():
    hub = Site("hub")
    bucket = hub.path / "bucket"
    own_ports = ["--peer-port", hub.ports["peer"], "--enrollment-port", hub.ports["enrollment"]]
    busbar("init", "--address", "127.0.0.1", "--kit", WORK / "first.kit", *hub.places, *hub.listeners, *own_ports)
    shutil.move(WORK / "first.kit", hub.path)
    bucket.mkdir()
    (bucket / ".busbar-bucket").touch()
    with hub.config.open("a") as file:
        file.write(f'offsite: {{url: "file://{bucket}", intervalSeconds: 1}}\n')
        file.write("store: {journalSegmentMegabytes: 4, minimumFreeMegabytes: 16}\n")
    hub.start()
    added = json.loads(hub("tenant", "add", A, "--json"))
    key = [added["accessKeyId"], added["secretAccessKey"]]
    tenant = hub.tenant(A, key)
    tenant.rule("all", {"source": ["shop"]}, tenant.queue(QUEUE))
    event = tenant.put("shop")
    tenant.await_depth(QUEUE, 1)
    # Unlike the first kit, this one has the section `offsite`.
    hub("kit", "write", hub.path / "later.kit")
    until("a checkpoint", lambda: [*bucket.glob("*/checkpoints/*")], 60)
    # An object that was being uploaded may lack the message, but the one after it has it.
    for _ in range(3):
        count = len([*bucket.glob("*/changes/*")])
        tenant("sqs:TagQueue", QueueUrl=QUEUE, Tags={"n": secrets.token_hex(4)})
        until("a further upload", lambda count=count: len([*bucket.glob("*/changes/*")]) > count)
    hub("backup", hub.path / "backup")
    hub.stop()
    noted = {"path": str(hub.path), "ports": hub.ports, "key": key, "event": event, "time": int(time.time())}
    kept_store.write(f"release-{cluster.version_of(cluster.BUSBAR)}", hub.path, noted, sorted(os.listdir(hub.path)))


def check_tenant(site, noted):
    """The kept message is there, and the rule still delivers."""
    site.start()
    tenant = site.tenant(A, noted["key"])
    event = tenant.put("shop")
    tenant.await_depth(QUEUE, 2)
    messages = tenant("sqs:ReceiveMessage", QueueUrl=QUEUE, MaxNumberOfMessages=10)["Messages"]
    equal({json.loads(message["Body"])["id"] for message in messages}, {noted["event"], event})


def recover(noted, source, kit, *flags):
    site = Site("recovered")
    site.ports = noted["ports"]
    site.origin = f"https://127.0.0.1:{site.ports['api']}"
    busbar("recover", source, "--kit", kit, "--address", "127.0.0.1", "--yes", *flags, *site.places)
    check_tenant(site, noted)
    until("the lost node is revoked", lambda: re.search(r"hub-1 .*revoked", site("cell", "registry")))
    site.kill()


def compare():
    name = f"release-{os.environ['BUSBAR_RELEASE']}"
    clock.prepare()
    noted = kept_store.noted(name)
    clock.set_to(noted["time"] + 3_600)
    hub = Site("hub")
    kept_store.unpack(name, hub.path)
    match os.environ.get("BUSBAR_RECOVER"):
        case "bucket":
            recover(noted, f"file://{hub.path}/bucket", hub.path / "first.kit")
        case "directory":
            rehearsal = busbar("recover", hub.path / "backup", "--kit", hub.path / "first.kit", "--rehearse", "--scratch", harness.WORK)
            check("has passed" in rehearsal, rehearsal)
            recover(noted, hub.path / "backup", hub.path / "later.kit", "--without-bucket")
        case _:
            hub.adapt(noted)
            check_tenant(hub, noted)
            hub.kill()


store_script.run(make, compare)
