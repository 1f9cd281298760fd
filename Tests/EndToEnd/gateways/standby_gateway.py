"""A standby of a gateway's cell relays every kind of call in one hop: through a move, and until trust ends."""

import contextlib
import json
import os
import subprocess
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import gateway_scene as scene  # First, because it prepares what the others read.

# isort: split
import cell_members
import cluster
import harness
import upload_scene
from deployed_scene import create
from gateway_scene import TENANT, client
from harness import A, B, ClientError, check, entry, equal, fails, part, until

cell = cell_members.Cell()
scene.issue("east/east=*", "north/north=*", *(f"west/{member.name}={A}+gateway" for member in cell.members))
east = scene.hosting_node("east", [B], gossip={"preset": "lan"})
north = scene.hosting_node("north", [], gossip={"preset": "lan", "seeds": [east.peer_address]})
key = scene.add_tenant(east, TENANT)
staying = scene.add_tenant(east, "333344445555")
scene.add_tenant(north, "555566667777")
cell.gossip_with(east)
for member in cell.members:
    member.extra["gossip"]["seeds"] = [east.peer_address]
    member.extra |= scene.documented_section()
cluster.start_all([east, north])
leader = cell.start().await_whole()
standby, other = cell.others(leader)
nodes = [east, north, *cell.members]
scene.await_route(leader, key)
scene.await_one_hop(standby, nodes, key)
events, sqs, sts = (client(standby, service, key) for service in ("events", "sqs", "sts"))


@contextlib.contextmanager
def one_hop_each(what):
    """No call in the block passes the leader."""
    part(what)
    before = standby.metrics()
    yield
    after = standby.metrics()
    equal(after["busbar_cell_relayed_total"], before["busbar_cell_relayed_total"])
    check(after["busbar_gateway_relayed_total"] > before["busbar_gateway_relayed_total"])


with one_hop_each("long polls and large messages"):
    queue = harness.make_queue(sqs, TENANT, "in")
    equal(queue, f"{scene.url(standby)}/{TENANT}/in")
    cluster.route(events, TENANT, "default", "in", harness.queue_arn(TENANT, "in"))
    poll = ThreadPoolExecutor().submit(harness.receive, sqs, queue, 20)
    until("the poll is open", lambda: standby.metrics()["busbar_gateway_requests_open"] == 1)
    [identifier] = harness.put(events, entry(1))
    check(identifier in poll.result()["Body"])
    sqs.send_message(QueueUrl=queue, MessageBody="x" * (1 << 20))
    equal(len(harness.receive(sqs, queue)["Body"]), 1 << 20)

with one_hop_each("a presigned URL"), urllib.request.urlopen(sts.generate_presigned_url("get_caller_identity", HttpMethod="GET")) as response:
    check(TENANT in response.read().decode())

with one_hop_each("CloudEvents with a bearer token"):
    variables = os.environ | {"AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1]}
    token = subprocess.check_output([cluster.BUSBAR, "key", "token"], env=variables, text=True).strip()
    headers = {"ce-specversion": "1.0", "ce-id": "1", "ce-source": "shop", "ce-type": "cloud", "Content-Type": "application/json"}
    request = urllib.request.Request(f"{scene.url(standby)}/cloudevents/default", b"{}", headers | {"Authorization": f"Bearer {token}"})
    urllib.request.urlopen(request).close()
    equal(json.loads(harness.receive(sqs, queue)["Body"])["detail-type"], "cloud")

with one_hop_each("a large upload"):
    code = upload_scene.large_zip(12_000_000, "large")
    equal(create(client(standby, "lambda", staying, upload_scene.PATIENT), "large", code, Role="arn:aws:iam::333344445555:role/code")["CodeSize"], len(code))

with one_hop_each("a wrong secret, and a policy about the client's address and transport"):
    fails("InvalidSignatureException", "does not match", client(standby, "events", (key[0], "wrong")).list_rules)
    condition = {"IpAddress": {"aws:SourceIp": "127.0.0.1/32"}, "Bool": {"aws:SecureTransport": "false"}}
    deny = {"Effect": "Deny", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*", "Condition": condition}
    sqs.set_queue_attributes(QueueUrl=queue, Attributes={"Policy": json.dumps({"Version": "2012-10-17", "Statement": [deny]})})
    fails("AccessDenied", "", sqs.send_message, QueueUrl=queue, MessageBody="denied")

part("the cell's own account, a legacy key and an unknown key pass the leader")
equal(scene.count_hops(nodes, client(standby, "events", scene.legacy_key(A)).list_rules), {standby.name: 1})
equal(scene.count_hops(nodes, client(standby, "events", scene.legacy_key(B)).list_rules), {standby.name: 1, leader.name: 1})
fails("UnrecognizedClientException", "invalid", client(standby, "events", ("AKIA9AAAAAAABAAAAAAA", "x")).list_rules)

part("a move under load")
scene.traffic(standby, key).during(lambda: east.run("account", "move", TENANT, "--to", "north"))
scene.await_one_hop(standby, nodes, key)
equal(standby.metrics()["busbar_gateway_memory_bytes"], 0)

part("a revoked hosting node gets no calls")
cluster.revoke(north)


def is_refused(caller):
    try:
        caller.list_rules()
    except ClientError as failure:
        print(failure)
        return True
    return False


until("the standby leaves the node", lambda: is_refused(events), 60)

part("a standby whose certificate loses the gateway's name stops relaying")
scene.await_one_hop(standby, cell.members, staying)
scene.issue(f"west/{standby.name}={A}")
until("the standby is no gateway", lambda: "busbar_gateway_relayed_total" not in standby.metrics(), 30)
equal(scene.count_hops(cell.members, client(standby, "events", staying).list_rules), {standby.name: 1, leader.name: 1})

part("a revoked standby is refused by the hosting cell")
scene.await_one_hop(other, cell.members, staying)
cluster.revoke(other)
until("its calls fail", lambda: is_refused(client(other, "events", staying)), 60)
