"""Adds a gateway to an installation of `busbar init` with the commands of docs/operations/load-balancing.md, and ends and renews its grant."""

import json
import re

import boto3
import cluster
import harness
import installed_hosts
import namespaces
import pages
from botocore.config import Config
from botocore.exceptions import ClientError
from harness import REGION, A, check, equal, part, until
from installed_hosts import Host

section = pages.read("docs/operations/load-balancing.md").split("\n## Set up a gateway\n")[1].split("\n## ")[0]
(invite, join), (grant, enable) = ([line for line in text.splitlines() if line[0] != "#"] for text in re.findall(r"```sh\n(.*?)```", section, re.DOTALL))


def is_relayed():
    try:
        events.list_event_buses()
    except ClientError as error:
        print("not relayed:", error)
        return False
    return True


installed_hosts.prepare("10.99.0.2 api.example.com\n")
hub, gateway = (Host(namespaces.Place(number)) for number in (1, 2))
hub.run(f"busbar init --address {hub.place.host} --start")
key = dict(re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", hub.run(f"busbar tenant add {A} --name shop")))

part("two commands make a gateway")
gateway.run(join.replace("TOKEN", hub.run(invite).strip()))
session, authority = boto3.Session(**key, region_name=REGION), str(gateway.etc / "busbar/gateway.ca.pem")
once = Config(retries={"total_max_attempts": 1})
events, sqs = (session.client(name, endpoint_url="https://api.example.com", verify=authority, config=once) for name in ("events", "sqs"))
until("the gateway finds the hub", is_relayed, 30)
queue = harness.make_queue(sqs, A, "orders")
cluster.route(events, A, "default", "orders", harness.queue_arn(A, "orders"))
(sent,) = harness.put(events, harness.entry(1))
equal(json.loads(harness.receive(sqs, queue)["Body"])["id"], sent)
check(re.search(r"^gateway/gateway-1 +cell, gateway +enrolled", hub.run("busbar cell registry"), re.MULTILINE))

part("without its grant, it starts but is refused")
for host, command, says in ((hub, "--revoke", "--yes"), (gateway, "", "only the issuing cell")):
    status, _, err = host.attempt(f"busbar cell gateway gateway {command}")
    check(status != 0 and says in err, err)
check(is_relayed())
hub.run("busbar cell gateway gateway --revoke --yes")
until("the hub refuses the gateway", lambda: not is_relayed(), 30)
gateway.run("systemctl restart busbar@gateway")
check("without a grant" in (report := gateway.attempt("busbar doctor")[1]), report)
until("the gateway's cell serves", lambda: gateway.attempt("busbar config set gateway.enabled false")[0] == 0, 30)

part("an existing cell becomes a gateway")
status, _, err = gateway.attempt(enable)
check(status != 0 and "busbar cell gateway gateway" in err, err)
hub.run(grant.replace("east", "gateway"))
gateway.run(enable)
until("the gateway relays again", is_relayed, 60)
