"""A metered edge sends short events and no needless reports, and still hears of a revocation at once."""

from edge_enrollment import C, Edge, await_revocations, busbar, connect, invite, listed, make_authority  # noqa: I001

import harness
from cell_members import Cell
from harness import A, B, check, equal, part, until

hub = Cell().members[0]
hub.is_alone, hub.extra = True, {"enrollment": make_authority()}
hub.start()
until("the edges are loaded", lambda: harness.page("/edges", hub.admin_url)[0] == 200)
shop = Edge("shop").join(invite(hub, "shop", B))
shop.file.write_text(shop.file.read_text().replace("uplink:\n", "uplink:\n  metered: true\n  bytesPerSecond: 100000\n"))
receive = connect(shop.start(), B, hub.service, A)
events = shop.service("events")
until("the edge has reported", lambda: listed(hub, "shop").get("version"))


def counted(node, name):
    figures = node.metrics()
    return [figures[f'{name}{{direction="{direction}"}}'] for direction in ("sent", "received")]


part("events are short, and both ends count them")
harness.put(events, harness.entry(0))
equal(receive(), 0)
before = sum(counted(shop, "busbar_peer_link_bytes_total"))
for number in range(1, 41):
    harness.put(events, harness.entry(number))
    equal(receive(), number)
used = sum(counted(shop, "busbar_peer_link_bytes_total")) - before
check(40 * 90 < used < 40 * 200, used)
until("the counts agree", lambda: counted(shop, "busbar_uplink_bytes_total") == counted(hub, "busbar_uplink_bytes_total")[::-1])


def requests_while_idle():
    before, queues = shop.metrics()["busbar_peer_requests_total"], hub.service("sqs")
    check("Messages" not in queues.receive_message(QueueUrl=queues.get_queue_url(QueueName="inbox")["QueueUrl"], WaitTimeSeconds=3))
    return shop.metrics()["busbar_peer_requests_total"] - before


part("nothing is reported while nothing changes")
# A fast program gets here before the edge's first tick, which may still send a report of its start.
check(requests_while_idle() <= 1)
equal(requests_while_idle(), 0)

part("the cell asks for a report when it has news")
Edge("plant").join(invite(hub, "plant", C))
busbar("edge", "revoke", "plant", "--admin", hub.admin_url)
await_revocations(shop, 1)
