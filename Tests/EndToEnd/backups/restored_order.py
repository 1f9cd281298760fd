"""Ordered events flow from a cell that is restored from a directory, although its receiver has seen later epochs."""

import json
import os
import shutil
import subprocess

import cluster
import harness
from harness import bus_arn, check, entry, equal, part, put, queue_arn, until

SHOP, BOOKS = "111122223333", "444455556666"
BACKUP = os.path.join(harness.WORK, "backup")
# Each start leaves out a random number of sequences. One start of the copy passes those of eight in 1 of 362,880 runs.
STARTS = 8


def busbar(*arguments):
    result = subprocess.run([cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=120, check=False)
    return result.stdout + result.stderr


def send(numbers):
    for number in numbers:
        put(shop.client("events", SHOP), entry(number))


def expect(numbers):
    sqs = books.client("sqs", BOOKS)
    equal(sorted(json.loads(harness.receive(sqs, "in")["Body"])["detail"]["number"] for _ in numbers), list(numbers))


part("a shop forwards in order, is backed up, and restarts several times")
books = cluster.Node("books", "books-1", [BOOKS]).start()
shop = cluster.Node("shop", "shop-1", [SHOP], cells=[books.as_cell]).start()
receiver, events = books.client("events", BOOKS), shop.client("events", SHOP)
receiver.put_permission(StatementId="shop", Action="events:PutEvents", Principal=SHOP)
harness.make_queue(books.client("sqs", BOOKS), BOOKS, "in")
cluster.route(receiver, BOOKS, "default", "all", queue_arn(BOOKS, "in"))
cluster.route(events, SHOP, "default", "forward", bus_arn(BOOKS, "default"))
events.tag_resource(ResourceARN=events.describe_rule(Name="forward")["Arn"], Tags=[{"Key": "busbar:order-by", "Value": "source"}])
shop.run("backup", BACKUP)
for _ in range(STARTS):
    shop.stop()
    shop.start()
send([1])
expect([1])
shop.kill()
data = os.path.join(shop.directory, "data")

part("the restored shop's events arrive, and none is refused")
shutil.rmtree(data)
printed = busbar("restore", BACKUP, "--data", data)
check("Restored to" in printed and "no table declares" not in printed, printed)
shop.start()
send(range(2, 12))
expect(range(2, 12))
equal([name for name, value in books.metrics().items() if "resend" in name and value], [])

part("a data directory that is put back by hand is refused quietly, and the doctor says why")
shop.stop()
shutil.copytree(data, data + ".copy")
for _ in range(STARTS):
    shop.start()
    shop.stop()
shop.start()
send([12])
expect([12])
shop.kill()
shutil.rmtree(data)
os.rename(data + ".copy", data)
shop.start()
send(range(13, 23))
until("the doctor names the rule", lambda: "another copy of this store" in busbar("doctor", "--admin", shop.admin_url), 60)
refused = sum(value for name, value in books.metrics().items() if "resend" in name)
check(0 < refused < 500, refused)
books.stop()
books.start()
expect(range(13, 23))
for node in (shop, books):
    node.stop()
