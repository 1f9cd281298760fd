"""Opens a store with archives that an earlier version wrote, and compares their events."""

import store_script  # Before the others, which read the environment.
import kept_store
from harness import A, bus_arn, entry, equal, part, plain, put, until

NAME = "archives-1"


def answers(node):
    """What the API says about the archives and their rules, and all their events."""
    events, found = node.client("events", A), {}
    for archive in events.list_archives()["Archives"]:
        name = archive["ArchiveName"]
        found[name] = plain(events.describe_archive(ArchiveName=name))
        found[f"rule of {name}"] = plain(events.describe_rule(Name=f"Events-Archive-{name}"))
        found[f"events of {name}"] = sorted(node.run("archive", "export", name).splitlines())
    return found


def make():
    node = store_script.make_node(archives={"gatherSeconds": 1}).start()
    events = node.client("events", A)
    source = bus_arn(A, "default")
    events.create_archive(ArchiveName="all", EventSourceArn=source, Description="Größe: 日本")
    events.create_archive(ArchiveName="shop", EventSourceArn=source, EventPattern='{"source":["shop.süd"]}', RetentionDays=0)
    for number in range(0, 30, 10):
        put(events, *(entry(number + n, source="shop.süd" if n < 7 else "other") for n in range(10)))
        until("the events are archived", lambda: events.describe_archive(ArchiveName="all")["EventCount"] == number + 10)
    until("the events are archived", lambda: events.describe_archive(ArchiveName="shop")["EventCount"] == 21)
    noted = answers(node)
    node.stop()
    kept_store.write(NAME, node.directory, noted)


def compare():
    noted, node = kept_store.noted(NAME), store_script.open_node(NAME, archives={"gatherSeconds": 1})
    part("archives, their rules and their events")
    found = answers(node)
    equal(sorted(found), sorted(noted))
    for key, value in noted.items():
        equal(found[key], value, key)
    node.stop()


store_script.run(make, compare)
