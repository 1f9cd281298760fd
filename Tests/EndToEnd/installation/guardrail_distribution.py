"""Guardrails bind the accounts of an issuing cell, a second cell and an edge: from the first call, alone, and after a restore."""

import json

import cluster
import harness
import installed_hosts
import namespaces
from botocore.config import Config
from botocore.exceptions import ClientError
from guardrail_scene import (
    NO_QUEUES,
    ORGANIZATION,
    PERIMETER,
    findings,
    is_bound,
    lagging,
    listing,
    put_command,
    refused,
    session,
)
from harness import A, B, check, entry, equal, part, put, until
from installed_hosts import Host

OUTSIDER, SHOP = "777788889999", "123412341234"

installed_hosts.prepare("")
hub, west, standby, edge = (Host(namespaces.Place(number)) for number in (1, 2, 3, 4))


def client(keys, service, host):
    return keys.client(service, endpoint_url=f"https://{host.place.host}", verify=str(hub.etc / "busbar/hub.ca.pem"))


def on_edge(call):
    """The edge's API listens only on its own loopback address."""
    with edge.place:
        return call(lambda service: shop.client(service, endpoint_url="http://127.0.0.1:8080", config=Config(retries={"total_max_attempts": 1})))


def names(host):
    return [guardrail["name"] for guardrail in listing(host)["guardrails"]]


def confirmed(command):
    """Runs a command in the issuing cell. A busy machine may delay a confirmation beyond the command's patience."""
    status, out, error = hub.attempt(command)
    check(status == 0, command, out, error)
    if "Warning" in error:
        until(f"all confirm: {error}", lambda: not lagging(hub))


def inbox(keys, account):
    """Opens the bus of an account in the hub to all; returns a client and the URL of the queue that gets its events."""
    sqs, events = client(keys, "sqs", hub), client(keys, "events", hub)
    url = harness.make_queue(sqs, account, "inbox")
    cluster.route(events, account, "default", "in", harness.queue_arn(account, "inbox"))
    events.put_permission(StatementId="all", Action="events:PutEvents", Principal="*")
    return sqs, url


def route(events, account):
    cluster.route(events, None, "default", f"to-{account}", harness.bus_arn(account, "default"))


def route_from_edge(account):
    """Returns the refusal, or an empty text."""
    try:
        on_edge(lambda make: route(make("events"), account))
    except ClientError as failure:
        return failure.response["Error"]["Message"]
    return ""


def start(host, name):
    host.run(f"systemctl start busbar@{name}")
    until(f"{name} serves", lambda: host.attempt("busbar guardrail list")[0] == 0, 60)


part("an issuing cell, and a second cell with routes into and out of its organization")
hub.run(f"busbar init --address {hub.place.host} --start")
west.run(f"busbar join {hub.run('busbar cell invite --new-cell west').strip()} --start")
standby.run(f"busbar join {west.run('busbar cell invite').strip()} --start")
inside = inbox(session(hub.run(f"busbar tenant add {A} --organization {ORGANIZATION}")), A)
outside = inbox(session(hub.run(f"busbar tenant add {OUTSIDER}")), OUTSIDER)
hub.run(f"busbar tenant grant {ORGANIZATION} --to west")
sender = session(west.run(f"busbar tenant add {B} --organization {ORGANIZATION}"))
for receiver in (A, OUTSIDER):
    route(client(sender, "events", west), receiver)

part("one command keeps the events of the second cell inside the organization")
refused(west, put_command("perimeter", PERIMETER, ORGANIZATION), "from cell hub; run the command there")
confirmed(put_command("perimeter", PERIMETER, ORGANIZATION))
equal(names(west), ["perimeter"])
event = put(client(sender, "events", west), entry(1))[0]
equal(json.loads(harness.receive(*inside)["Body"])["detail"]["number"], 1)
until("the sender names the guardrail", lambda: "guardrail perimeter" in west.attempt(f"busbar explain {event}")[1], 60)
harness.expect_nothing(*outside)
refused(hub, f"busbar guardrail place {B} --none", "that hosts it")
hub.run("busbar backup /var/lib/busbar-backups/hub/before")

part("an edge enforces from its first call, without its cell, and has only what concerns it")
token = hub.run(f"busbar edge invite --name shop --account {SHOP} --organization {ORGANIZATION}").strip()
confirmed(put_command("no-queues", NO_QUEUES, SHOP, B, yes=True))
confirmed(put_command("elsewhere", NO_QUEUES, "o-other", yes=True))
shop = session(edge.run(f"busbar join {token}"))
check("not connected" in lagging(hub)["shop"])
hub.kill()
start(edge, "shop")
check(on_edge(lambda make: is_bound(make("sqs"))))
equal(names(edge), ["no-queues", "perimeter"])

check("cannot be decided yet" in route_from_edge(A))

part("the other member of the second cell enforces without the issuing cell")
west.run("busbar cell hand-over")
until("the new leader serves", lambda: standby.attempt("busbar guardrail list")[0] == 0, 60)
check(is_bound(client(sender, "sqs", standby)))

part("a restored issuing cell gets the later guardrails back")
west.kill()
standby.kill()
edge.kill()
hub.run("cd /var/lib/busbar && mv hub lost && install -d -o busbar -m 0700 hub && cd lost && cp -p *.pem* members.json gossip.keys ../hub/ && rm -r ../lost")
hub.run("sudo -u busbar busbar restore /var/lib/busbar-backups/hub/before --config /etc/busbar/hub.yaml")
start(hub, "hub")
equal(names(hub), ["perimeter"])
check("Warning: cell west has not confirmed" in hub.attempt(put_command("meanwhile", NO_QUEUES, "o-other", yes=True))[2])
until("the doctor names the cell", lambda: "west" in findings(hub))
west.run("systemctl start busbar@west")
start(standby, "west")
start(edge, "shop")
everything = ["elsewhere", "meanwhile", "no-queues", "perimeter"]
until("the cells agree", lambda: names(hub) == names(west) == everything, 120)

part("the edge, which that cell had forgotten, learns the organizations that it needs")
until("it routes into its organization", lambda: not route_from_edge(A), 120)
until("it does not route out of it", lambda: "explicit deny in a service control policy: guardrail perimeter" in route_from_edge(OUTSIDER))
on_edge(lambda make: put(make("events"), entry(2)))
equal(json.loads(harness.receive(*inside)["Body"])["detail"]["number"], 2)

part("a moved account is bound in its new cell, and a removal reaches all")
until("a move is possible", lambda: west.attempt(f"busbar account move {B} --to hub --dry-run")[0] == 0, 60)
west.run(f"busbar account move {B} --to hub")
check(is_bound(client(sender, "sqs", hub)))
confirmed("busbar guardrail remove no-queues")
check(not is_bound(client(sender, "sqs", hub)) and not on_edge(lambda make: is_bound(make("sqs"))))
equal(names(edge), ["perimeter"])
until("nothing is left to report", lambda: not any(findings(host) for host in (hub, west, edge)), 60)

part("a cell and an edge that were stopped during a change have it before they serve")
for host in (west, standby, edge):
    host.kill()
hub.run(put_command("no-queues", NO_QUEUES, SHOP, yes=True))
west.run("systemctl start busbar@west")
start(standby, "west")
check("no-queues" in names(standby))
start(edge, "shop")
check(on_edge(lambda make: is_bound(make("sqs"))))
