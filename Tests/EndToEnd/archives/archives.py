"""An archive keeps the events of a bus through a stop and a crash, and removes them when their days are over."""

import os
import subprocess
import time

import clock
import cluster
from harness import A, bus_arn, check, entry, equal, fails, part, put, until

HERE = os.path.dirname(os.path.abspath(__file__))
DAY = 86_400


def main():
    clock.prepare()
    now = time.time()
    make = os.path.join(HERE, "../../../certs/make-cluster-certs")
    subprocess.run([make, cluster.CERTS, f"home/home-1={A}"], check=True, stdout=subprocess.DEVNULL)
    node = cluster.Node("home", "home-1", [A], extra={"archives": {"gatherSeconds": 1}}).start()
    events = node.client("events", A)

    def count(name):
        return events.describe_archive(ArchiveName=name)["EventCount"]

    part("what matches is archived")
    made = events.create_archive(
        ArchiveName="shop", EventSourceArn=bus_arn(A, "default"), EventPattern='{"source":["shop"]}', RetentionDays=2
    )
    equal(made["State"], "ENABLED")
    events.create_archive(ArchiveName="all", EventSourceArn=bus_arn(A, "default"))
    for number in range(10):
        put(events, *(entry(number * 10 + n, source="shop" if n < 7 else "other") for n in range(10)))
    until("the archives have all events", lambda: (count("shop"), count("all")) == (70, 100))
    size = events.describe_archive(ArchiveName="all")["SizeBytes"]
    check(0 < size < 100 * 300, "bytes", size)

    part("a stop and a crash lose nothing and repeat nothing")
    put(events, entry(100))
    node.stop()
    node.start()
    events = node.client("events", A)
    put(events, entry(101))
    node.kill()
    node.start()
    events = node.client("events", A)
    until("the archives have the last events", lambda: (count("shop"), count("all")) == (72, 102))

    part("a crash after the write repeats nothing either")
    for number in range(3):
        put(events, *(entry(n, source="late") for n in range(10)))
        until("they are written", lambda: count("all") == 112 + 10 * number)
        node.kill()
        node.start()
        events = node.client("events", A)
        until("nothing is under way", lambda: node.metrics()["busbar_store_unresolved_deliveries"] == 0)
        equal(count("all"), 112 + 10 * number)

    part("events expire, and only where they should")
    node.stop()
    clock.set_to(now + 4 * DAY)
    node.start()
    events = node.client("events", A)
    until("the old events are gone", lambda: count("shop") == 0)
    equal(count("all"), 132)
    until("the node counts them", lambda: node.metrics().get("busbar_archived_events") == 132)

    part("a deleted archive is gone")
    events.delete_archive(ArchiveName="all")
    fails("ResourceNotFoundException", "Archive all does not exist.", events.describe_archive, ArchiveName="all")
    equal([each["ArchiveName"] for each in events.list_archives()["Archives"]], ["shop"])
    node.stop()


main()
