"""An edge whose centre is away takes settings and its offsite backup from commands, and its file never changes."""

import pathlib
import time

import buckets
import cluster
import free_ports
import harness
import settings_tools as tools
from harness import A, check, entry, equal, fails, part, until
from settings_tools import ask

audit = pathlib.Path(harness.WORK, "audit.log")
extra = {"role": "edge", "endpoints": tools.sealing(), "audit": {"file": str(audit)}}
node = cluster.Node("shop", "shop-1", [A], peers=False, uplink={"seeds": [f"127.0.0.1:{free_ports.reserve()}"]}, extra=extra).start()
file = pathlib.Path(node.directory, "busbar.yaml")
text, events = file.read_text(), node.client("events", A)
fifteen = [entry(number) for number in range(15)]

part("a mistake changes nothing")
ask(node, "config", "set", "limits.entriesPerPutEvent", "20", status=1, says="did you mean 'entriesPerPutEvents'")
fails("ValidationException", "", events.put_events, Entries=fifteen)

part("a setting that needs a restart is in force when the command returns")
ask(node, "config", "set", "limits.entriesPerPutEvents", "20", says="begins anew")
harness.put(events, *fifteen)

part("one command turns the backup on, and only with a bucket that works")
bucket = buckets.Fake()
bucket.faults = lambda _operation, _name: "deny"
ask(node, "backup", "enable", bucket.url, *tools.credentials(bucket), status=1, says="nothing was changed")
equal(tools.offsite(node), {})
bucket.faults = lambda _operation, _name: None
ask(node, "backup", "enable", bucket.url, *tools.credentials(bucket), says=f"{bucket.url}: current")
check(any("/checkpoints/" in name for name in bucket.objects()))

part("the uploader follows a change, and everything outlasts a crash")
ask(node, "config", "set", "offsite.intervalSeconds", "1", says="in force")
until("the new uploader is current", lambda: tools.offsite(node).get("state") == "current")
equal(file.read_text(), text)
node.kill()
node.start()
harness.put(events, *fifteen)
until("the backup is current", lambda: tools.offsite(node).get("state") == "current")
equal(ask(node, "config", "get", "limits.entriesPerPutEvents"), "20\n")
equal(tools.history(node, "limits"), [["user admin", '"20"']])

part("the backup is turned off only on purpose")
ask(node, "backup", "disable", status=64, says="--yes")
ask(node, "backup", "disable", "--yes", says="is off")
equal(tools.offsite(node), {})

part("turned on again, it is current only with what has happened meanwhile")
began = time.monotonic()
ask(node, "backup", "enable", bucket.url, *tools.credentials(bucket), says=f"{bucket.url}: current")
check(tools.offsite(node)["lagMilliseconds"] / 1000 <= time.monotonic() - began)
node.stop()
check("POST /backup/enable" in audit.read_text() and "POST /config/set" in audit.read_text())
equal(tools.has_text(node.directory, buckets.SECRET), [])
check(buckets.SECRET not in audit.read_text())
