"""The recipe of docs/reference/partners.md between two cells, through a crash and moves of both accounts."""

import json
import pathlib
import re
import subprocess

import cluster
import harness
import yaml
from botocore.exceptions import ClientError
from harness import A, B, bus_arn, check, equal, fails, part, queue_arn, receive, until

GUIDE = (pathlib.Path(__file__).resolve().parents[3] / "docs/reference/partners.md").read_text()
BLOCKS = dict(re.findall(r"```(\w+)\n(.*?)```", GUIDE, re.DOTALL))
sessions = {}


def start(cell, accounts, seeds):
    node = cluster.Node(cell, f"{cell}-1", [], gossip={"seeds": seeds})
    folder = pathlib.Path(node.directory)
    (folder / "data").mkdir()
    identities = {"file": str(folder / "data/identities.json"), "sealingKeyFile": str(folder / "sealing")}
    node.extra = {"identities": identities, "archives": {"gatherSeconds": 0}}
    for account in accounts:
        command = [node.program, "tenant", "add", account, "--json", "--endpoint", "http://127.0.0.1"]
        key = json.loads(subprocess.check_output([*command, "--config", node._write_configuration()], timeout=60))
        sessions[account] = harness.patient_session(key["accessKeyId"], key["secretAccessKey"], region_name=harness.REGION)
    return node.start()


def client(node, account, service="events"):
    return sessions[account].client(service, endpoint_url=f"http://127.0.0.1:{node.ports['api']}", config=harness._once)


def register(node):
    node.extra.update(yaml.safe_load(BLOCKS["yaml"]))
    status, text = node.ask_to_reload()
    check(status == 0 and "applied: partners" in text and "restart: partners" not in text, text)


def put(detail="{}"):
    return partner.put_partner_events(Entries=[{"Source": name, "DetailType": "t", "Detail": detail}])["Entries"][0]


def next_event(node, account=B):
    return json.loads(receive(client(node, account, "sqs"), f"/{account}/q")["Body"])


def await_gossip():
    until("the cells know each other", lambda: west.states().get("east-1") == east.states().get("west-1") == "alive")


part("both cells need the registration")
west = start("west", [A, "100000000001"], [])
east = start("east", [B, "100000000002"], [west.peer_address])
await_gossip()
partner, customer = client(west, A), client(east, B)
offer = {"Name": "aws.partner/example.com/x", "Account": B}
fails("AccessDeniedException", "not registered", partner.create_partner_event_source, **offer)
west.extra["partners"] = [{"domain": "aws.partner/example.com", "account": A}] + [{"domain": "d", "account": A}] * 2
status, text = west.ask_to_reload()
check(status == 1 and "without aws.partner/" in text and "a second time" in text, text)
register(west)
fails("OperationDisabledException", "has not registered", partner.create_partner_event_source, **offer)
move = [west.program, "account", "move", A, "--to", "east", "--admin", west.admin_url]
refused = subprocess.run(move, capture_output=True, text=True, timeout=60, check=False)
check(refused.returncode and "has not registered" in refused.stdout + refused.stderr, refused)
register(east)

part("the recipe")
harness.make_queue(client(east, B, "sqs"), B, "q")
recipe = {"partner": partner, "customer": customer, "queue": queue_arn(B, "q")}
exec(BLOCKS["python"], recipe)  # noqa: S102 - running the recipe of the guide is the test
name = recipe["name"]
event = next_event(east)
equal((event["source"], event["account"], event["detail"]), (name, B, {"order": 1}))
check(f"::event-source/{name}" in east.run("explain", event["id"]))
check("cannot see the rules" in west.run("explain", event["id"]))
large = {"text": '"' * 120_000}
put(json.dumps(large))
equal(next_event(east)["detail"], large)

part("events of a pending source are refused, counted and explained")
customer.deactivate_event_source(Name=name)
refusal = put()
equal(refusal["ErrorCode"], "InvalidStateException")
dropped = refusal["ErrorMessage"].split()[-1]
for node in (west, east):
    equal(json.loads(node.run("explain", dropped, "--json"))["cause"]["kind"], "sourcePending")
equal(east.metrics()['busbar_partner_events_total{outcome="dropped"}'], 1)
drawing = east.run("map")
check("✗ from partner" in drawing and "2 accepted, 1 not taken" in drawing, drawing)
customer.activate_event_source(Name=name)

part("after a crash, events are archived, replayed, and forwarded to another cell")
archive = customer.create_archive(ArchiveName="a", EventSourceArn=bus_arn(B, name))["ArchiveArn"]
harness.make_queue(client(west, A, "sqs"), A, "q")
partner.put_permission(Action="events:PutEvents", Principal=B, StatementId="b")
cluster.route(partner, A, "default", "in", queue_arn(A, "q"), json.dumps({"source": [name]}))
cluster.route(customer, B, name, "out", bus_arn(A, "default"), json.dumps({"source": [name]}))
east.kill()
east.start()
await_gossip()
sent = until("the link is back", lambda: put().get("EventId"))
until("the event arrives", lambda: next_event(east)["id"] == sent)
equal(next_event(west, A)["id"], sent)
until("the archive has it", lambda: customer.describe_archive(ArchiveName="a")["EventCount"] == 1)
created = customer.describe_event_source(Name=name)["CreationTime"].timestamp()
customer.start_replay(
    ReplayName="p", EventSourceArn=archive, EventStartTime=created - 60, EventEndTime=created + 600,
    Destination={"Arn": bus_arn(B, name), "FilterArns": [harness.rule_arn(B, "orders", name)]},
)
equal(next_event(east)["replay-name"], "p")

part("the customer moves to the partner's cell, and the partner moves away")
east.run("account", "move", B, "--to", "west")
equal(put()["EventId"], next_event(west)["id"])
west.run("account", "move", A, "--to", "east")
partner, customer = client(east, A), client(west, B)
equal(put()["EventId"], next_event(west)["id"])

part("events count for the customer's quota")
west.extra["quotas"] = {"kilobytesPerSecond": 16}
equal(west.ask_to_reload()[0], 0)


def is_throttled():
    try:
        put(json.dumps(large))
    except ClientError as error:
        check("ThrottlingException" in str(error) and B in str(error), error)
        return True
    return False


until("the partner is throttled", is_throttled, 1)
partner.delete_partner_event_source(Name=name, Account=B)
check("DELETED" in west.run("map"))
