"""The centre names unhealthy edges and examines them, as docs/operations/edges.md describes."""

import by_hand  # noqa: F401, I001

import json
import re

import clock
import harness
from edge_enrollment import CERTS, WORK, C, Edge, attempt, await_state, busbar, invite, listed, lone_hub
from harness import B, check, equal, part, until

# The first comparison of clocks takes half a minute.
SKEW = 120 if harness.LONG else 0
SICK = ["full", "skewed", "behind"] if SKEW else ["full", "behind"]


def problems(name):
    edge = listed(hub, name)
    return [problem["kind"] for problem in edge["problems"]] if edge else None


def await_problems(name, *kinds):
    until(f"{name} has the problems {kinds}", lambda: problems(name) == list(kinds), 120)


def doctor(*options):
    done = attempt("doctor", "--json", "--admin", hub.admin_url, *options)
    return done.returncode, json.loads(done.stdout)


def named(diagnosis):
    return sorted((one["subject"].split("/")[-1], one["check"], one["severity"]) for one in diagnosis["findings"])


def series():
    return sorted(re.findall(r'busbar_edge_problem\{edge="(\w+)",problem="(\w+)"\} 1', harness.page("/metrics", hub.admin_url)[1]))


def reserve(megabytes):
    shop.file.write_text(re.sub(r'(minimumFreeMegabytes": )\d+', rf"\g<1>{megabytes}", shop.file.read_text()))


def await_regular_work():
    """The round in which the centre stores what it knows of edges also reads the edge CA."""
    for old, new, is_usable in (("edge-ca.key", "hidden.key", False), ("hidden.key", "edge-ca.key", True)):
        (CERTS / old).rename(CERTS / new)
        until("a round has run", lambda wanted=is_usable: (hub.metrics()["busbar_edge_authority_expires_in_seconds"] > 0) == wanted, 60)


clock.prepare()
hub = lone_hub()
shop, plant = (Edge(name).join(invite(hub, name, account)) for name, account in (("shop", B), ("plant", C)))

part("a healthy edge is examined over its uplink, and an absent one is named")
shop.start()
await_problems("shop")
equal(problems("plant"), ["absent"])
status, diagnosis = doctor("--edge", "shop")
equal((status, diagnosis["nodes"]), (0, ["shop"]), diagnosis)
status, diagnosis = doctor("--edge", "plant")
equal((status, diagnosis["nodes"], named(diagnosis)), (1, [], [("plant", "edge", "warning"), ("plant", "node", "error")]))
busbar("doctor", "--edge", "nobody", "--admin", hub.admin_url, refusal="has not enrolled an edge nobody")
busbar("doctor", "--edge", "a b", "--admin", hub.admin_url, refusal="takes the name of an edge")
equal([line.split()[0] for line in hub.run("edge", "list", "--unhealthy").splitlines()], ["EDGE", "plant"])

part("an edge that fails to apply its template is behind")
(WORK / "shops.yaml").write_text("name: shops\nrules:\n  - {Name: up, EventBusName: missing, EventPattern: {source: [till]}}\n")
hub.run("edge", "label", "shop", "kind=shop")
hub.run("fleet", "apply", str(WORK / "shops.yaml"), "--select", "kind=shop", "--yes", "--no-wait")
until("the doctor has the edge's error", lambda: "behind the template shops: line 3" in str(doctor()), 60)
equal(problems("shop"), ["behind"])

part("an edge with a full disk and a wrong clock stays connected, and is named")
shop.stop()
reserve(1_048_576)
own = clock.Own()
own.set_ahead(SKEW)
own.launch(shop)
await_problems("shop", *SICK)
check(re.search(rf"shop +connected .* {','.join(SICK)}\n", hub.run("edge", "list")))
status, diagnosis = doctor()
equal((status, [one[1] for one in named(diagnosis) if one[0] == "shop"]), (1, ["clock"] * bool(SKEW) + ["intake", "template"]))
status, diagnosis = doctor("--edge", "shop")
check(status == 1 and ("shop", "disk", "error") in named(diagnosis), diagnosis)

part("the centre remembers that across a restart")
await_regular_work()
shop.kill()
hub.stop()
hub.start()
await_problems("shop", "absent", *SICK)
equal(series(), [("plant", "absent"), ("shop", "absent"), *(("shop", kind) for kind in sorted(SICK))])
equal(hub.metrics()['busbar_edges_unhealthy{problem="absent"}'], 2)

part("a repaired edge and a revoked one are not named")
reserve(16)
shop.start()
hub.run("edge", "revoke", "plant")
hub.run("fleet", "remove", "shops", "--yes")
await_state(hub, "shop", "connected")
await_problems("shop")
equal((series(), hub.run("edge", "list", "--unhealthy")), ([], "This cell has no unhealthy edges.\n"))
busbar("doctor", "--edge", "plant", "--admin", hub.admin_url, refusal="is revoked")
