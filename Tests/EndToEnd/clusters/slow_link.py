"""Two cells with a slow link between them: the sender notices, compresses its batches, and every event arrives as it was put."""

import base64
import json
import random

import cluster
import harness
from harness import bus_arn, check, equal, part, queue_arn, until
from slow_relay import SlowLink

SHOP, BOOKS = "111122223333", "444455556666"
BYTES_PER_SECOND = 400_000
CALLS_AT_MOST = 100

part("two nodes, with a relay between them that passes on 400 KB a second")
books = cluster.Node("books", "books-1", [BOOKS]).start()
link = SlowLink(books.ports["peers"], upstream=BYTES_PER_SECOND)
way = books.as_cell
way["nodes"][0]["address"] = f"127.0.0.1:{link.port}"
shop = cluster.Node("shop", "shop-1", [SHOP], cells=[way]).start()
sender, receiver = shop.client("events", SHOP), books.client("events", BOOKS)
queues = books.client("sqs", BOOKS)
receiver.create_event_bus(Name="in")
receiver.put_permission(EventBusName="in", StatementId="shop", Action="events:PutEvents", Principal=SHOP)
url = harness.make_queue(queues, BOOKS, "in")
cluster.route(receiver, BOOKS, "in", "all", queue_arn(BOOKS, "in"))
cluster.route(sender, SHOP, "default", "out", bus_arn(BOOKS, "in"))


def detail(number):
    """20 KB that differ from event to event and that zlib makes smaller."""
    return {"number": number, "lines": [f"order {number * 7919 + n * 104729:012d} of the shop, paid" for n in range(480)]}


def compressed():
    return shop.metrics()["busbar_forward_compressed_requests_total"]


part("more is put than the link can take, until batches are compressed")
put = {}


def fill():
    for call in range(CALLS_AT_MOST):
        numbers = range(call * 10, call * 10 + 10)
        entries = [{"Source": "shop", "DetailType": "order", "Detail": json.dumps(detail(n))} for n in numbers]
        for number, event in zip(numbers, harness.put(sender, *entries)):
            put[event] = number
        if call % 5 == 4 and compressed():
            return
    until("batches are compressed", compressed, 60)


fill()
check(any(c["isCompressing"] for c in shop.get("/cluster")["links"]), shop.get("/cluster"))

part("every event arrives as it was put")
found = {}


def all_arrived():
    for body in harness.drain(queues, url, wait=1):
        event = json.loads(body)
        check(event["id"] in put, "an event that nobody put", event["id"])
        equal(event["detail"], detail(put[event["id"]]), event["id"])
        found[event["id"]] = found.get(event["id"], 0) + 1
    return len(found) == len(put)


until("every event", all_arrived, 10)
equal(sum(found.values()), len(put), "messages")

part("both sides tell of it, and the link carried less than the events weigh")
figures = shop.metrics()
before, after = (figures[f'busbar_forward_compression_bytes_total{{side="{side}"}}'] for side in ("before", "after"))
check(0 < after < before / 2, before, after)
requests = figures["busbar_forward_compressed_requests_total"]
frames = books.metrics()["busbar_peer_frames_compressed_total"]
check(0 < frames <= requests, frames, requests)
print(f"figures events={len(put)} compressed={requests} before={before} after={after} passed={link.passed}")

part("copies for three targets share their bodies on this link, also those of the largest event")
for bus in ("second", "third"):
    receiver.create_event_bus(Name=bus)
    receiver.put_permission(EventBusName=bus, StatementId="shop", Action="events:PutEvents", Principal=SHOP)
    cluster.route(receiver, BOOKS, bus, "all", queue_arn(BOOKS, "in"))
    cluster.route(sender, SHOP, "default", bus, bus_arn(BOOKS, bus))
noise = random.Random(1)
sent = {}
passed_before = link.passed
for size in (1_000_000, *[20_000] * 5, *[1_000] * 10):
    text = base64.b64encode(noise.randbytes(size * 3 // 4)).decode()
    (event_id,) = harness.put(sender, harness.entry(0, text=text))
    sent[event_id] = text
copies = [json.loads(body) for body in harness.drain(queues, url, wait=1, at_least=3 * len(sent))]
equal(sorted(copy["id"] for copy in copies), sorted(3 * list(sent)))
check(all(copy["detail"]["text"] == sent[copy["id"]] for copy in copies), "a copy differs from its event")
# Compression alone would leave three quarters of each copy.
carried = link.passed - passed_before
check(carried < 2 * sum(map(len, sent.values())), "the link has carried", carried)
