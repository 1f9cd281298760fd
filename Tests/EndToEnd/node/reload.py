"""A reload applies what is right, refuses the rest by name, and says what needs a restart."""

import json
import os
import subprocess

from botocore.exceptions import ClientError

import cluster
import harness
from harness import bus_arn, check, entry, equal, part, put, queue_arn, until

SHOP, NEW, FOREIGN, BOOKS = "111122223333", "222233334444", "333344445555", "444455556666"


class Node(cluster.Node):
    """A node whose revocation lists and store can change."""

    lists = []
    store = {"journalSegmentMegabytes": 4, "journalLimitMegabytes": 64, "minimumFreeMegabytes": 16}
    missed = "latest"

    @property
    def configuration(self):
        value = super().configuration
        value["peers"]["revocationLists"] = self.lists
        value["store"] = self.store
        value["schedules"] = {"missed": self.missed}
        # The ports stay as they were at the start, because a changed port would need a restart.
        for listener in (value["listeners"][0], value["admin"], value["peers"]):
            listener["port"] = 0
        return value


def busbar(*arguments):
    command = [cluster.BUSBAR, *arguments, "--identities", identities]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def refusal(events):
    """The code with which a call is refused; None when it is not."""
    try:
        events.list_event_buses()
        return None
    except ClientError as error:
        return error.response["Error"]["Code"]


identities = os.path.join(harness.WORK, "identities.json")
sealing = os.path.join(harness.WORK, "sealing.key")

busbar("account", "put", SHOP)
made = busbar("key", "create", "--principal", SHOP, "--sealing-key-file", sealing)
key, secret = (line.split()[-1] for line in made.splitlines())

books = Node("books", "books-1", [BOOKS]).start()
shop = Node("shop", "shop-1", [SHOP], extra={"identities": {"file": identities, "sealingKeyFile": sealing}}).start()
leaked = cluster.boto3.client(
    "events", endpoint_url=f"http://127.0.0.1:{shop.ports['api']}", region_name=harness.REGION,
    aws_access_key_id=key, aws_secret_access_key=secret, config=harness._once,
)
equal(refusal(leaked), None)

part("a key is deactivated, and an account is added, beside three mistakes and a change that needs a restart")
busbar("key", "deactivate", key)
with open(identities) as file:
    text = json.load(file)
text["accounts"].append({"id": NEW, "principals": []})
with open(identities, "w") as file:
    json.dump(text, file, indent=1)
shop.accounts = [SHOP, NEW, FOREIGN, "12"]
shop.store = {**shop.store, "minimumFreeMegabytes": 17}
shop.missed = "skip"
status, output = shop.ask_to_reload()
equal(status, 1, output)
for line in (
    f"applied: access key {key}: deactivated",
    f"applied: account {NEW}: added",
    "applied: schedules.missed: changed",
    f"account {FOREIGN}: ",
    "accounts[3].id must be an account's twelve digits",
    f"{identities} line ",
    "needs a restart: store.minimumFreeMegabytes",
):
    check(line in output, line, "is not in", output)
equal(refusal(leaked), "UnrecognizedClientException")
equal([refusal(shop.client("events", account)) for account in (SHOP, NEW)], [None, None])
equal(refusal(shop.client("events", FOREIGN)), "UnrecognizedClientException")
figures = shop.metrics()
equal((figures["busbar_reload_refused"], figures["busbar_reload_needs_restart"]), (3, 1), output)
check(figures["busbar_reload_timestamp_seconds"] > 1_700_000_000, figures)
refused = [line for line in shop.log() if line["message"] == "a reload has refused something"]
check(len(refused) == 3 and any(FOREIGN in line["entry"] for line in refused), refused)

part("the corrected files and a new cell, by the signal; then events go to that cell")
text["accounts"].pop()
with open(identities, "w") as file:
    json.dump(text, file, indent=1)
shop.accounts, shop.cells = [SHOP, NEW], [books.as_cell]
shop.reload()
until("nothing is refused", lambda: shop.metrics()["busbar_reload_refused"] == 0, 30)
receiver = books.client("events", BOOKS)
receiver.create_event_bus(Name="in")
receiver.put_permission(EventBusName="in", StatementId="shop", Action="events:PutEvents", Principal=SHOP)
url = harness.make_queue(books.client("sqs", BOOKS), BOOKS, "in")
cluster.route(receiver, BOOKS, "in", "all", queue_arn(BOOKS, "in"))
put(shop.client("events", SHOP), entry(1, bus=bus_arn(BOOKS, "in")))
harness.receive(books.client("sqs", BOOKS), url)

part("a revocation list that the configuration names later cuts off the peer")
cluster.revoke(shop)
books.lists = [os.path.join(cluster.CERTS, "crl.pem")]
status, output = books.ask_to_reload()
equal(status, 0, output)


def refused_as_revoked():
    return any("certificate_revoked" in series and count > 0 for series, count in books.metrics().items())


until("the revoked node is refused", refused_as_revoked, 60)
until("its connections for events have ended", lambda: shop.metrics()["busbar_peer_connections_open"] == 0, 60)
try:
    shop.client("events", SHOP).put_events(Entries=[entry(2, bus=bus_arn(BOOKS, "in"))])
except ClientError as error:
    print(error)
harness.expect_nothing(books.client("sqs", BOOKS), url)
