"""Rollouts to many real edges, a third of them offline, through a failover of the centre. The argument is the number of edges."""

import by_hand  # noqa: F401, I001

import json
import signal
import subprocess
import sys

import cluster
import edge_enrollment
import free_ports
import harness
from cell_members import Cell
from edge_enrollment import CERTS, ROOT, WORK, Edge, busbar
from harness import A, check, equal, part, until
from root_key_scene import new_key

COUNT = int(sys.argv[1])
TEMPLATE = """\
name: shops
buses: [{Name: sales}]
queues:
  - QueueName: commands-VERSION
rules:
  - Name: up
    EventBusName: sales
    EventPattern: {source: [PATTERN]}
    Targets:
      - Id: centre
        Arn: arn:aws:events:us-east-1:ACCOUNT:event-bus/default
"""
MISSING_SECRET = 'sources: [{Name: till, Kind: bearer, Secret: "${secret.till}"}]\n'


def template(version, pattern="shop", more=""):
    file = WORK / "shops.yaml"
    file.write_text(TEMPLATE.replace("VERSION", str(version)).replace("PATTERN", pattern).replace("ACCOUNT", A) + more)
    return file


def apply(member, file, *options, refusal=None):
    return busbar("fleet", "apply", file, "--select", "kind=shop", "--yes", "--admin", member.admin_url, *options, refusal=refusal)


def rollout(member):
    """Empty while the cell has no leader."""
    done = edge_enrollment.attempt("fleet", "status", "shops", "--json", "--admin", member.admin_url)
    return {} if done.returncode else json.loads(done.stdout)["templates"][0]


def states(member):
    return {edge["name"]: edge["state"] for edge in rollout(member).get("edges", [])}


def await_current(member, edges):
    def is_done():
        view = rollout(member)
        current = {edge["name"] for edge in view.get("edges", []) if edge["state"] == "current"}
        return view.get("phase") == "complete" and current == {edge.name for edge in edges}

    until(f"exactly {len(edges)} edges are current", is_done, 60)


def queues(edge):
    return sorted(url.rpartition("/")[2] for url in edge.service("sqs").list_queues().get("QueueUrls", []))


def start_centre():
    subprocess.run([ROOT / "certs/make-edge-authority", "ca.pem", "ca.key", cluster.DOMAIN, ".", "7000xxxxxxxx"], cwd=CERTS, check=True)
    settings = {
        "enrollment": {"port": free_ports.reserve(), "certificate": str(CERTS / "edge-ca.pem"), "key": str(CERTS / "edge-ca.key")},
        "encryption": {"rootKey": new_key("root.key")},
    }
    cell = Cell()
    for member in cell.members:
        member.extra = settings
    leader = cell.start().await_active()
    standby = cell.others(leader)[0]
    until("the edges are loaded", lambda: harness.page("/edges", standby.admin_url)[0] == 200)
    return cell, leader, standby


def open_centre(member):
    """One statement admits all edges. Returns a function that receives the number of an event."""
    sqs, events = member.service("sqs"), member.service("events")
    url = harness.make_queue(sqs, A, "inbox")
    cluster.route(events, A, "default", "in", harness.queue_arn(A, "inbox"))
    statement = {
        "Sid": "shops", "Effect": "Allow", "Principal": "*", "Action": "events:PutEvents", "Resource": harness.bus_arn(A, "default"),
        "Condition": {"StringLike": {"aws:PrincipalAccount": "7000*"}},
    }
    events.put_permission(Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    return lambda: json.loads(harness.receive(sqs, url, 20)["Body"])["detail"]["number"]


def main():
    cell, leader, standby = start_centre()
    receive = open_centre(standby)
    edge_enrollment.PORTS += [free_ports.reserve() for _ in range(3 * COUNT)]
    edges = [Edge(f"shop-{number:02}") for number in range(COUNT)]
    for edge in edges:
        edge.join(busbar("edge", "invite", "--name", edge.name, "--label", "kind=shop", "--admin", standby.admin_url).strip()).start()
    offline, online = edges[::3], [edge for edge in edges if edge not in edges[::3]]

    part("all edges get the first revision")
    apply(standby, template(1))
    await_current(standby, edges)
    kept = edges[1].service("sqs")
    kept.send_message(QueueUrl=kept.get_queue_url(QueueName="commands-1")["QueueUrl"], MessageBody="keep me")
    edges[0].service("sqs").create_queue(QueueName="on-site")

    part("a bad template is refused with its line, or stops at the canary")
    apply(standby, template(2, pattern="{prefix: 1}"), refusal="line 8")
    typo = template(2)
    typo.write_text(typo.read_text().replace("/default", "/defualt"))
    apply(standby, typo, refusal="event-bus/defualt does not exist in this cell")
    for edge in offline:
        edge.kill()
    until("the centre misses them", lambda: sum(edge["isConnected"] for edge in rollout(standby)["edges"]) == len(online), 60)
    apply(standby, template(2, more=MISSING_SECRET), refusal="the secret till")
    equal(sorted(states(standby).values()), ["failed"] + ["waiting"] * (COUNT - 1))

    part("the next revision reaches the connected edges through a failover")
    # A frozen canary holds the rollout until the leader is dead.
    for edge in online:
        edge.signal(signal.SIGSTOP)
    apply(standby, template(3), "--no-wait")
    equal(rollout(standby)["phase"], "canaries")
    leader.kill()
    for edge in online:
        edge.signal(signal.SIGCONT)
    await_current(standby, online)

    part("the others converge when they return")
    cluster.start_all(offline)
    await_current(standby, edges)
    special = {edges[0]: ["commands-3", "on-site"], edges[1]: ["commands-1", "commands-3"]}
    for number, edge in enumerate(edges):
        equal(queues(edge), special.get(edge, ["commands-3"]), edge.name)
        harness.put(edge.service("events"), harness.entry(number, "sales"))
    equal(sorted(receive() for _ in edges), list(range(COUNT)))

    part("a rollback is a higher revision with the content of the first")
    before = rollout(standby)["revision"]
    busbar("fleet", "rollback", "shops", "--yes", "--admin", standby.admin_url)
    await_current(standby, edges)
    check(rollout(standby)["revision"] > before)
    equal([queues(edge) for edge in edges[1:]], [["commands-1"]] * (COUNT - 1))
    equal(harness.receive(kept, kept.get_queue_url(QueueName="commands-1")["QueueUrl"])["Body"], "keep me")
    cell.kill()


main()
