"""A node is backed up under load, killed, and restored to a new directory. Afterwards it is drained."""

import json
import os
import shutil
import subprocess
import threading

import cluster
import harness
from harness import bus_arn, check, entry, equal, fails, part, put, queue_arn, until

SHOP, BOOKS = "111122223333", "444455556666"
BACKUP, DATA = os.path.join(harness.WORK, "backup"), os.path.join(harness.WORK, "restored")


def busbar(status, *arguments):
    """Runs a command that must end with a status; returns what it printed."""
    result = subprocess.run([cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=60)
    equal(result.returncode, status, f"{arguments}: {result.stdout}{result.stderr}")
    return result.stdout + result.stderr


part("a shop that keeps every order and forwards it to the books")
books = cluster.Node("books", "books-1", [BOOKS]).start()
shop = cluster.Node("shop", "shop-1", [SHOP], cells=[books.as_cell]).start()
receiver = books.client("events", BOOKS)
receiver.create_event_bus(Name="in")
receiver.put_permission(EventBusName="in", StatementId="shop", Action="events:PutEvents", Principal=SHOP)
harness.make_queue(books.client("sqs", BOOKS), BOOKS, "in")
cluster.route(receiver, BOOKS, "in", "all", queue_arn(BOOKS, "in"))
events = shop.client("events", SHOP)
harness.make_queue(shop.client("sqs", SHOP), SHOP, "kept")
cluster.route(events, SHOP, "default", "keep", queue_arn(SHOP, "kept"))
cluster.route(events, SHOP, "default", "forward", bus_arn(BOOKS, "in"))
yearly = {"Name": "yearly", "GroupName": "reports"}
shop.client("scheduler", SHOP).create_schedule_group(Name="reports")
shop.client("scheduler", SHOP).create_schedule(
    **yearly, ScheduleExpression="cron(0 0 1 1 ? *)", FlexibleTimeWindow={"Mode": "OFF"},
    Target={"Arn": queue_arn(SHOP, "kept"), "RoleArn": f"arn:aws:iam::{SHOP}:role/scheduler"},
)

acknowledged, progress = set(), threading.Condition()
stopped = threading.Event()


def write(writer):
    client, number = shop.client("events", SHOP), 0
    while not stopped.is_set():
        numbers = [writer * 1_000_000 + number + n for n in range(5)]
        number += 5
        put(client, *[entry(n, filling="x" * 1_000) for n in numbers])
        with progress:
            acknowledged.update(numbers)
            progress.notify_all()


def await_more(count):
    with progress:
        goal = len(acknowledged) + count
        check(progress.wait_for(lambda: len(acknowledged) >= goal, timeout=60), f"no {count} further events")
        return set(acknowledged)


writers = [threading.Thread(target=write, args=(n,), daemon=True) for n in range(3)]
for writer in writers:
    writer.start()

part("a backup under load")
before = await_more(500)
line, reminder = busbar(0, "backup", BACKUP, "--admin", shop.admin_url).splitlines()
check(line.startswith(BACKUP + ": ") and "useless without the root key" in reminder and "recovery kit" in reminder, line, reminder)
await_more(100)
check("is not empty" in busbar(1, "backup", BACKUP, "--admin", shop.admin_url))
check("is in the data directory" in busbar(1, "backup", shop.directory + "/data/b", "--admin", shop.admin_url))
stopped.set()
for writer in writers:
    writer.join()
equal(sorted(os.listdir(harness.WORK)), sorted(["backup", "books-1", "certs", "defaults", "shop-1"]))

part("the node is lost, and restored from the backup")
waiting = f'busbar_deliveries_waiting{{account="{SHOP}",region="{harness.REGION}",bus="default"}}'
until("all are delivered", lambda: shop.metrics()[waiting] == 0, 60)
shop.kill()
shutil.rmtree(shop.directory + "/data")
check("is whole" in busbar(0, "backup", "verify", BACKUP))
check("of node shop-1 in cell shop" in busbar(0, "restore", BACKUP, "--data", DATA))
check("Moved the former store" in busbar(0, "restore", BACKUP, "--data", DATA))
shop.extra["data"] = DATA
shop.start()
check("stop the node first" in busbar(1, "restore", BACKUP, "--config", shop.directory + "/busbar.yaml"))
until("all are delivered again", lambda: shop.metrics().get(waiting, 0) == 0, 60)
equal(shop.client("scheduler", SHOP).get_schedule(**yearly)["ScheduleExpression"], "cron(0 0 1 1 ? *)")


def numbers(node, account, queue):
    sqs = node.client("sqs", account)
    bodies = harness.drain(sqs, sqs.get_queue_url(QueueName=queue)["QueueUrl"], wait=1)
    return [json.loads(body)["detail"]["number"] for body in bodies]


kept, forwarded = numbers(shop, SHOP, "kept"), numbers(books, BOOKS, "in")
check(before <= set(kept), f"{len(before - set(kept))} of {len(before)} are lost")
equal(set(forwarded), acknowledged, "forwarded events")
equal(len(forwarded), len(acknowledged), "the other cell recognises what it got before")
print(f"figures {len(acknowledged)} acknowledged, {len(before)} before the backup, {len(set(kept))} restored; {line}", end="")

part("a draining node takes nothing new")
books.stop()
events, sqs = shop.client("events", SHOP), shop.client("sqs", SHOP)
put(events, entry(1), entry(2))
until("only the forwards wait", lambda: shop.metrics()[waiting] == 2)
text = busbar(1, "drain", "--wait", "0", "--admin", shop.admin_url)
check(f"2 deliveries to {bus_arn(BOOKS, 'in')}" in text and "2 deliveries wait" in text, text)
fails("ThrottlingException", "draining", events.put_events, Entries=[entry(3)])
url = sqs.get_queue_url(QueueName="kept")["QueueUrl"]
fails("RequestThrottled", "draining", sqs.send_message, QueueUrl=url, MessageBody="x")
equal(harness.page("/readyz", shop.admin_url), (503, "draining\n"))

part("it ends when the other cell has taken everything, and leaves the queues to consumers")
books.start()
text = busbar(0, "drain", "--admin", shop.admin_url)
check(f"2 messages in the queues of account {SHOP}" in text and "The node may stop." in text, text)
equal(sorted(numbers(shop, SHOP, "kept")), [1, 2])
equal(sorted(numbers(books, BOOKS, "in")), [1, 2])
equal(shop.get("/drain")["messages"], [])
busbar(0, "drain", "--cancel", "--admin", shop.admin_url)
put(events, entry(4))
equal(harness.page("/readyz", shop.admin_url), (200, "ok\n"))
