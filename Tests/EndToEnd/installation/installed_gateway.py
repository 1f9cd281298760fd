"""Adds a gateway to an installation of `busbar init`, with the commands and the configuration of docs/operations/gateways.md."""

import json
import re
import shutil

import boto3
import cluster
import harness
import installed_hosts
import namespaces
import pages
from harness import REGION, A, equal
from installed_hosts import USER, Host

section = pages.read("docs/operations/gateways.md").split("### In an installation of `busbar init`")[1].split("\n## ")[0]
commands, configuration = (re.search(rf"```{kind}\n(.*?)```", section, re.DOTALL)[1].replace("10.0.0.", "10.99.0.") for kind in ("sh", "yaml"))

installed_hosts.prepare("")
hub, gateway = (Host(namespaces.Place(number)) for number in (1, 2))
hub.run(f"busbar init --address {hub.place.host} --start")
key = dict(re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", hub.run(f"busbar tenant add {A} --name shop")))
hub.run(commands)

files, data = gateway.etc / "busbar", gateway.root / "lib/busbar/gateway"
data.mkdir()
(files / "gateway.yaml").write_text(configuration)
for source in (hub.home / "gateway.pem", hub.home / "gateway.key", hub.etc / "busbar/hub.ca.pem"):
    shutil.chown(shutil.copy(source, files), USER)
shutil.chown(shutil.copy(hub.root / "lib/busbar/hub/gossip.keys", data), USER)
gateway.run("systemctl enable --now busbar@gateway")

session = boto3.Session(**key, region_name=REGION)
events, sqs = (session.client(name, endpoint_url=f"https://{gateway.place.host}", verify=str(files / "hub.ca.pem")) for name in ("events", "sqs"))
queue = harness.make_queue(sqs, A, "orders")
cluster.route(events, A, "default", "orders", harness.queue_arn(A, "orders"))
(sent,) = harness.put(events, harness.entry(1))
equal(json.loads(harness.receive(sqs, queue)["Body"])["id"], sent)
