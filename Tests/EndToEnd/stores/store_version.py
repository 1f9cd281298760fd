"""`busbar version --store DIR` tells whether the program can open a store, and changes nothing in it."""

import hashlib
import json
import os
import subprocess

import cluster
import harness
import kept_store
from harness import check, equal, part


def ask(directory, *options):
    """Status and output of the command."""
    result = subprocess.run([cluster.BUSBAR, "version", "--store", directory, *options], capture_output=True, text=True)
    return result.returncode, result.stdout + result.stderr


def files(directory):
    """Every file with a sum of its contents."""
    found = {}
    for folder, _, names in os.walk(directory):
        for name in names:
            with open(os.path.join(folder, name), "rb") as file:
                found[os.path.join(folder, name)] = hashlib.sha256(file.read()).hexdigest()
    return found


for name in ("schedules-1", "archives-1", "metrics-1", "groups-1"):
    part(f"the kept store {name}")
    place = os.path.join(harness.WORK, name)
    kept_store.unpack(name, place)
    store = os.path.join(place, "data")
    before = files(store)
    status, text = ask(store, "-o", "json")
    equal(status, 0, text)
    answer = json.loads(text)["store"]
    equal((answer["format"], answer["canBeOpened"], answer["lastOpenedBy"]), (1, True, None))
    equal(answer["addedTables"], ["archive"] if name == "schedules-1" else [])
    status, text = ask(store)
    equal((status, "adds the table for archives" in text), (0, name == "schedules-1"), text)
    equal(files(store), before)

part("the store of a node that runs")
node = cluster.Node("shop", "shop-1", ["111122223333"]).start()
store = os.path.join(node.directory, "data")
program = json.loads(subprocess.run([cluster.BUSBAR, "version", "-o", "json"], capture_output=True, check=True).stdout)
status, text = ask(store, "-o", "json")
equal(status, 0, text)
equal(json.loads(text)["store"]["lastOpenedBy"], program["version"])
equal(harness.page("/readyz", node.admin_url)[0], 200)
node.stop()

part("a store of a later version, and a directory without a store")
with open(os.path.join(store, "format"), "w") as file:
    file.write("busbar embedded store, format 99\n")
status, text = ask(store)
check(status == 1 and "cannot open it" in text, status, text)
status, text = ask(harness.WORK)
check(status != 0 and "has no store" in text, status, text)
