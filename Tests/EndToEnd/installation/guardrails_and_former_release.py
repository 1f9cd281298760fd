"""A cell and an edge of version 0.3.0 cannot enforce guardrails. They are named, and get no account that one binds."""

import json
import os

import cluster
import harness
import installed_hosts
import namespaces
from guardrail_scene import (
    ORGANIZATION,
    PERIMETER,
    findings,
    lagging,
    listing,
    put_command,
    refused,
    session,
)
from harness import A, B, check, entry, equal, part, put, until
from installed_hosts import WORK, Host


class FormerHost(Host):
    is_upgraded = False

    def start(self, text, **options):
        return super().start(text if self.is_upgraded else f"export PATH={WORK}/former:$PATH\n{text}", **options)


def client(keys, service, host):
    return keys.client(service, endpoint_url=f"https://{host.place.host}", verify=str(hub.etc / "busbar/hub.ca.pem"))


def is_led_by_this_release():
    if hub.attempt("busbar guardrail list")[0] == 0:
        return True
    member.attempt("busbar cell hand-over hub-1")
    return False


installed_hosts.prepare("")
(WORK / "former").mkdir()
(WORK / "former/busbar").symlink_to(os.environ["BUSBAR_FORMER_BINARY"])
hub, old, edge, member = (FormerHost(namespaces.Place(number)) for number in (1, 2, 3, 4))
hub.run(f"busbar init --address {hub.place.host} --start")
old.run(f"busbar join {hub.run('busbar cell invite --new-cell old').strip()} --start")
hub.run(f"busbar tenant grant {ORGANIZATION} --to old")
receiver = session(old.run(f"busbar tenant add {B} --organization {ORGANIZATION}"))
sender = session(hub.run(f"busbar tenant add {A} --organization {ORGANIZATION}"))
sqs, events = client(receiver, "sqs", old), client(receiver, "events", old)
url = harness.make_queue(sqs, B, "inbox")
cluster.route(events, B, "default", "in", harness.queue_arn(B, "inbox"))
events.put_permission(StatementId="hub", Action="events:PutEvents", Principal=A)
cluster.route(client(sender, "events", hub), A, "default", "out", harness.bus_arn(B, "default"))

part("a cell with such a member refuses the change")
member.run(f"busbar join {hub.run('busbar cell invite').strip()} --start")
hub.is_upgraded = True
hub.run("systemctl restart busbar@hub")
until("the upgraded member leads", is_led_by_this_release, 90)
refused(hub, put_command("perimeter", PERIMETER, ORGANIZATION), "nothing is changed")
equal(listing(hub)["guardrails"], [])
member.is_upgraded = True
member.run("systemctl restart busbar@hub")
until("the upgraded cell takes it", lambda: hub.attempt(put_command("perimeter", PERIMETER, ORGANIZATION))[0] == 0, 60)

part("the command and the doctor name such a cell, whose grants still tell its organizations")
until("the command names it", lambda: "cannot enforce" in lagging(hub).get("old", ""))
check("cannot enforce" in findings(hub)["old"])
put(client(sender, "events", hub), entry(1))
equal(json.loads(harness.receive(sqs, url)["Body"])["detail"], {"number": 1})

part("it gets no account that a guardrail binds")
refused(hub, f"busbar account move {A} --to old --force", "lacks the service guardrails")
refused(old, f"busbar tenant add 777788889999 --organization {ORGANIZATION}", "upgrade cell old")
old.run("busbar tenant add 777788889999")
token = hub.run(f"busbar edge invite --name shop --account 123412341234 --organization {ORGANIZATION}").strip()
refused(edge, f"busbar join {token}", "upgrade the edge")

part("after its upgrade, it has the guardrail")
old.is_upgraded = True
old.run("systemctl restart busbar@old")
until("nobody lags", lambda: not lagging(hub), 90)
equal([guardrail["name"] for guardrail in listing(old)["guardrails"]], ["perimeter"])
