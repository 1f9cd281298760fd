"""Large zips arrive at a leader, through a standby and through a gateway, and survive a failover."""

import upload_scene as scene  # First, because it prepares what the others read.

# isort: split
import harness
from deployed_scene import create, invoke, start_worker, zipped
from harness import equal, fails, part

cell, entrances = scene.start()
leader = entrances["leader"]
size = 50 << 20 if harness.LONG else 3_200_000
for name, node in entrances.items():
    part(name)
    equal(create(scene.client(node), name, scene.large_zip(size, name))["CodeSize"], size)
equal(cell.await_whole(), leader)

part("only the zip may be large")
functions = scene.client(leader)
fails("RequestEntityTooLargeException", "Apart from", lambda: create(functions, "f", b"", Description="x" * 300_000))
if harness.LONG:
    for code, reason in ((scene.large_zip(size + 1, ""), "The limit is"), (zipped({"zeros": bytes(251 << 20)}), "unzipped size")):
        fails("InvalidParameterValueException", reason, functions.update_function_code, FunctionName="leader", ZipFile=code)

part("failover")
leader.kill()
functions = scene.client(cell.await_active(cell.others(leader)))
start_worker(functions, "gateway")
equal(invoke(functions, "gateway"), "gateway")
