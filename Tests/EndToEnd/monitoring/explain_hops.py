"""`busbar explain` follows an event from an edge through a tunnel to another edge, and on through two cells.

With a program as argument, the last cell runs that earlier release.
"""

import json
import sys

import cluster
import harness
from harness import A, B, bus_arn, check, entry, part, put, queue_arn, until

SHOP, DEPOT = "100000000001", "100000000002"

east = cluster.Node("east", "east-1", [B], gossip={})
east.program = sys.argv[1] if sys.argv[1:] else cluster.BUSBAR
east.start()
settings = {"relay": {"enabled": True}, "partners": [{"domain": "p", "account": A}]}
west = cluster.Node("west", "west-1", [A], gossip={"seeds": [east.peer_address]}, extra=settings).start()
shop, depot = (
    cluster.Node(cell, f"{cell}-1", [account], peers=False, uplink={"seeds": [west.peer_address]}).start()
    for cell, account in (("shop", SHOP), ("depot", DEPOT))
)
chain = [(shop, SHOP), (depot, DEPOT), (west, A), (east, B)]
targets = [bus_arn(account, "default") for _, account in chain[1:]] + [queue_arn(B, "last")]
harness.make_queue(east.client("sqs", B), B, "last")
for (node, account), target in zip(chain, targets, strict=True):
    statement = {
        "Effect": "Allow", "Principal": {"AWS": [SHOP, DEPOT, A, B]}, "Resource": bus_arn(account, "default"),
        "Action": ["events:PutEvents", "events:DescribeRule"],
    }
    events = node.client("events", account)
    events.put_permission(Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    cluster.route(events, account, "default", "next", target)


def explains(node, event, words):
    try:
        until(words, lambda: words in node.run("explain", event).splitlines()[0], 10)
    except AssertionError as error:
        raise AssertionError(node.run("explain", event)) from error


part("the first edge learns where the event has ended")
[event] = put(shop.client("events", SHOP), entry(1))
explains(shop, event, "The event is in queue last")
hops = json.loads(shop.run("explain", event, "--json"))["hops"]
check([hop["arn"] for hop in hops] == targets[:3], hops)
explains(west, event, "The event is in queue last")

part("the last cell asks too")
[event] = put(east.client("events", B), entry(2, bus=bus_arn(A, "default"), source="other"))
explains(east, event, "The pattern of rule next does not match")

part("a queue of another cell shows its consumers if its policy allows every asker")
sqs, events, arn = west.client("sqs", A), depot.client("events", DEPOT), queue_arn(A, "shared")
url = sqs.create_queue(QueueName="shared")["QueueUrl"]


def share(*readers):
    grants = (("*", "sqs:SendMessage"), ({"AWS": readers}, "sqs:GetQueueAttributes"))
    statements = [{"Effect": "Allow", "Principal": who, "Action": action, "Resource": arn} for who, action in grants]
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": json.dumps({"Version": "2012-10-17", "Statement": statements})})


share(DEPOT)
events.put_targets(Rule="next", Targets=[{"Id": "t", "Arn": arn, "InputPath": "$.detail"}])
[event] = put(shop.client("events", SHOP), entry(3))
harness.receive(sqs, url)
explains(depot, event, "A consumer took the event from queue shared")
explains(shop, event, "would have to allow sqs:GetQueueAttributes")
check("consumer" not in shop.run("explain", event))
share(DEPOT, SHOP)
explains(shop, event, "A consumer took the event from queue shared")

part("so does a dead-letter queue")
events.put_targets(Rule="next", Targets=[{"Id": "t", "Arn": queue_arn(DEPOT, "none"), "DeadLetterConfig": {"Arn": arn}}])
[event] = put(shop.client("events", SHOP), entry(4))
explains(shop, event, "is in the dead-letter queue shared")
explains(west, event, "The event is in queue shared")
harness.receive(sqs, url)
explains(shop, event, "was in the dead-letter queue shared")
