"""An edge with 256 MB and 1,024 descriptors under loads that would exceed them, and the brake of a node that runs short.

Arguments: the names of the cases to run; all without arguments.
"""

import contextlib
import json
import os
import resource
import socket
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import cluster
import harness
from capped_node import CappedNode
from harness import A, B, bus_arn, check, entry, equal, part, queue_arn, until
from raw_client import RawClient, nested

MEGABYTES, DESCRIPTORS = 256, 1_024
CENTRE = "777788889999"
ROLE = f"arn:aws:iam::{A}:role/r"
is_slow = True


class Endpoint(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_POST(self):
        if is_slow:
            threading.Event().wait(3)
        with contextlib.suppress(OSError):  # The node was killed.
            self.rfile.read(int(self.headers["content-length"]))
            self.send_response(200)
            self.send_header("content-length", "0")
            self.end_headers()


def with_few_descriptors(prepare=cluster._end_with_parent):
    prepare()
    resource.setrlimit(resource.RLIMIT_NOFILE, (DESCRIPTORS // 4, DESCRIPTORS))


def has_logged(text):
    return any(text in line["message"] for line in edge.log())


def reserved(use):
    return edge.metrics()[f'busbar_memory_reserved_bytes{{use="{use}"}}']


def forward_an_event():
    """Another account's event leaves the edge, which has never had more than its memory."""
    [event] = harness.put(edge.client("events", B), entry(1))
    while json.loads(harness.receive(centre.client("sqs", CENTRE), arrivals, wait=20)["Body"])["id"] != event:
        pass
    peak = CappedNode.peak(edge.process) >> 10
    check(peak <= MEGABYTES, f"{peak} MB")
    part(f"at most {peak} MB so far")


def cpu_seconds():
    fields = Path(f"/proc/{edge.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def cpu_in_a_second():
    before, end = cpu_seconds(), time.monotonic() + 1
    until("a second has passed", lambda: time.monotonic() > end)
    return cpu_seconds() - before


def connections():
    check(has_logged("the limit on open files reduces the connections"))
    equal(resource.prlimit(edge.process.pid, resource.RLIMIT_NOFILE), (DESCRIPTORS, DESCRIPTORS))
    with contextlib.ExitStack() as stack:
        address = ("127.0.0.1", edge.ports["api"])
        for number in range(1_100):
            stack.enter_context(socket.create_connection(address, source_address=(f"127.0.0.{2 + number % 20}", 0)))
        forward_an_event()
        check(len(os.listdir(f"/proc/{edge.process.pid}/fd")) < DESCRIPTORS * 3 // 4)
        check(not has_logged("cannot accept connections"), "the flood has taken all descriptors")

        part("without any free descriptor, the node warns and does not spin")
        resource.prlimit(edge.process.pid, resource.RLIMIT_NOFILE, (3, DESCRIPTORS))
        stack.enter_context(socket.create_connection(address))
        until("it warns", lambda: has_logged("cannot accept connections"))
        used = cpu_in_a_second()
        check(used < 0.2, used)
        resource.prlimit(edge.process.pid, resource.RLIMIT_NOFILE, (DESCRIPTORS, DESCRIPTORS))


def pipes():
    """100 pipes make 6 MB of each of 300 messages, for a slow enrichment."""
    global is_slow
    connection = tenant.ok("events", "CreateConnection", Name="c", AuthorizationType="BASIC", AuthParameters={
        "BasicAuthParameters": {"Username": "user", "Password": "secret"},
    })["ConnectionArn"]
    destination = tenant.ok(
        "events", "CreateApiDestination", Name="d", ConnectionArn=connection, HttpMethod="POST",
        InvocationEndpoint=f"http://127.0.0.1:{server.server_port}/",
    )["ApiDestinationArn"]
    url, _ = (tenant.ok("sqs", "CreateQueue", QueueName=name)["QueueUrl"] for name in ("source", "target"))
    for number in range(100):
        tenant.ok(
            "pipes", f"POST /v1/pipes/p{number}", Source=queue_arn(A, "source"), Target=queue_arn(A, "target"),
            RoleArn=ROLE, Enrichment=destination, EnrichmentParameters={"InputTemplate": "<$.body>" * 1_000},
        )
    for _ in range(30):
        tenant.ok("sqs", "SendMessageBatch", QueueUrl=url, Entries=[{"Id": f"m{n}", "MessageBody": "x" * 6_000} for n in range(10)])
    until("batches wait for memory", lambda: edge.metrics()["busbar_memory_waiting"] > 0 and reserved("rendered") > 0)
    forward_an_event()

    part("after a crash")
    edge.kill()
    edge.start()
    tenant.ok("sqs", "SendMessageBatch", QueueUrl=url, Entries=[{"Id": f"m{n}", "MessageBody": "x" * 6_000} for n in range(10)])
    until("batches wait for memory", lambda: edge.metrics()["busbar_memory_waiting"] > 0 and reserved("rendered") > 0)
    for number in range(100):
        tenant.ok("pipes", f"DELETE /v1/pipes/p{number}")
    is_slow = False
    until("the ledger is empty", lambda: reserved("messages") + reserved("rendered") == 0, 120)
    check(edge.metrics()['busbar_poller_messages_total{kind="pipe",outcome="succeeded"}'] > 0)


def flood():
    """Sixteen clients send events of 250 KB for five queues, and receive them."""
    urls = [harness.make_queue(edge.client("sqs", A), A, f"q{n}") for n in range(5)]
    tenant.ok("events", "PutRule", Name="flood", EventPattern='{"source":["shop"]}')
    tenant.ok("events", "PutTargets", Rule="flood", Targets=[{"Id": f"t{n}", "Arn": queue_arn(A, f"q{n}")} for n in range(5)])
    statuses = set()

    def work(url):
        for _ in range(harness.rounds(2, long=30)):
            with contextlib.suppress(ConnectionError):  # A listener without memory for a body closes the connection.
                statuses.add(tenant.begin("events", "PutEvents", Entries=[entry(0, v="x" * 250_000)] * 4).getresponse().status)
                tenant.begin("sqs", "ReceiveMessage", QueueUrl=url, MaxNumberOfMessages=10).getresponse().read()

    clients = [threading.Thread(target=work, args=[urls[n % 5]]) for n in range(16)]
    for client in clients:
        client.start()
    for client in clients:
        client.join()
    check(200 in statuses and statuses <= {200, 400, 503}, statuses)
    until("the node takes events", lambda: edge.metrics()["busbar_memory_short"] == 0)


def brake():
    """The operator allows resources that the node has no memory for."""
    edge.kill()
    edge.extra["limits"] = {"catalogMegabytes": 1_000}
    edge.start()
    names = []
    while (result := tenant.call("events", "CreateEventBus", Name=f"b{len(names)}", LogConfig={"X": [nested(10)] * 4_000}))[0] == 200:
        names.append(f"b{len(names)}")
        check(CappedNode.peak(edge.process) >> 10 <= MEGABYTES)
    check("ThrottlingException" in str(result) and "short of memory" in str(result), result)
    check(has_logged("the node is short of memory") and edge.metrics()["busbar_memory_shortages_total"] > 0)
    check("memory" in [finding["check"] for finding in edge.get("/doctor")["findings"]])
    for name in names:
        tenant.ok("events", "DeleteEventBus", Name=name)
    until("the brake releases", lambda: edge.metrics()["busbar_memory_short"] == 0)
    check(has_logged("the node has enough memory again"))


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
server = ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
threading.Thread(target=server.serve_forever, daemon=True).start()
centre = cluster.Node("central", "central-1", [CENTRE], gossip={}).start()
cluster._end_with_parent = with_few_descriptors
edge = cluster.Node(
    "edge", "edge-1", [A, B], peers=False, cells=[centre.as_cell], uplink={"seeds": [centre.peer_address]},
    extra={"memoryMegabytes": MEGABYTES, "endpoints": {"allowedNetworks": ["127.0.0.1/32"]}},
).start()
tenant = RawClient(edge, f"AKIATEST{A}", f"a-secret-of-forty-characters-{A}")
events = centre.client("events", CENTRE)
events.put_permission(StatementId="edge", Action="events:PutEvents", Principal=B)
arrivals = harness.make_queue(centre.client("sqs", CENTRE), CENTRE, "in")
cluster.route(events, CENTRE, "default", "keep", queue_arn(CENTRE, "in"))
cluster.route(edge.client("events", B), B, "default", "up", bus_arn(CENTRE, "default"))
forward_an_event()

for case in (connections, flood, pipes, brake):
    if case.__name__ in sys.argv[1:] or len(sys.argv) == 1:
        part(case.__name__)
        case()
        forward_an_event()
