"""A rule keeps delivering to another account's queue and function while either account moves, and while a cell is down."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import cluster
import harness
from harness import A, B, entry, equal, part, put, queue_arn, until

homes, sessions = {}, {}


def start(cell, resident, tenant, seeds):
    node = cluster.Node(cell, f"{cell}-1", [resident], gossip={"seeds": seeds})
    os.makedirs(os.path.join(node.directory, "data"))
    files = {"file": "data/identities.json", "sealingKeyFile": "sealing"}
    node.extra = {"identities": {key: os.path.join(node.directory, name) for key, name in files.items()}}
    command = [cluster.BUSBAR, "tenant", "add", tenant, "--json", "--endpoint", "http://127.0.0.1"]
    key = json.loads(subprocess.check_output([*command, "--config", node._write_configuration()], timeout=60))
    homes[tenant] = node
    sessions[tenant] = harness.patient_session(key["accessKeyId"], key["secretAccessKey"], region_name=harness.REGION)
    return node.start()


def client(service, account):
    return sessions[account].client(service, endpoint_url=f"http://127.0.0.1:{homes[account].ports['api']}")


def total(name):
    return sum(value for series, value in homes[A].metrics().items() if series.partition("{")[0] == name)


east = start("east", "555566667777", B, [])
west = start("west", "777788889999", A, [east.peer_address])
until("the cells know each other", lambda: east.states().get("west-1") == west.states().get("east-1") == "alive")
url = harness.make_queue(client("sqs", B), B, "q")
client("lambda", B).add_permission(FunctionName="f", StatementId="s", Action="lambda:InvokeFunction", Principal="events.amazonaws.com", SourceAccount=A)
# The function has no worker, so its backlog goes through every move.
arns = [queue_arn(B, "q"), f"arn:aws:lambda:{harness.REGION}:{B}:function:f"]
client("events", A).put_rule(Name="r", EventPattern='{"source": ["shop"]}')
targets = [{"Id": str(n), "Arn": arn, "RetryPolicy": {"MaximumRetryAttempts": 0}} for n, arn in enumerate(arns)]
client("events", A).put_targets(Rule="r", Targets=targets)

part("the owner's cell is down")
east.kill()
sent = put(client("events", A), *map(entry, range(10)))
until("a failed attempt", lambda: total("busbar_forward_failures_total"))
east.gossip["seeds"] = [west.peer_address]
east.start()
until("the cell is back", lambda: east.states().get("west-1") == west.states().get("east-1") == "alive")

for account, destination in ((B, west), (B, east), (A, east), (A, west)):
    part(f"{account} moves to {destination.cell}")
    events = client("events", A)
    with ThreadPoolExecutor() as pool:
        move = pool.submit(homes[account].run, "account", "move", account, "--to", destination.cell)
        while account == B and not move.done():
            sent += put(events, entry(0))
    move.result()
    homes[account] = destination
    sent += put(client("events", A), *map(entry, range(10)))

until("only the function's backlog is left", lambda: total("busbar_deliveries_waiting") == len(sent), 60)
equal(sorted(json.loads(body)["id"] for body in harness.drain(client("sqs", B), url, wait=0)), sorted(sent))
