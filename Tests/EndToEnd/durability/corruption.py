"""A single node with a corrupt table: the steps of docs/operations/troubleshooting.md."""

from pathlib import Path

from by_hand import (  # First, because it prepares what the others read.
    ACCOUNT,
    CELL,
    MEMBERS,
)
from cluster import Node
from corrupt_files import busbar, corrupt, largest, number_of, send
from harness import (
    WORK,
    check,
    drain,
    equal,
    fails,
    make_queue,
    part,
    queue_arn,
    receive,
)

node = Node(CELL, MEMBERS[0], [ACCOUNT]).start()
data, configuration = f"{node.directory}/data", f"{node.directory}/busbar.yaml"
sqs = node.client("sqs", ACCOUNT)
other, orders = (make_queue(sqs, ACCOUNT, name) for name in ("other", "orders"))
# Each message fills a block of the table, although an encrypted store compresses it.
send(sqs, orders, range(50), random_bytes=24_000)
node.stop()
node.start()
busbar(0, "intact", "store", "scrub", "--admin", node.admin_url)
busbar(1, "Stop the node first", "store", "check", "--data", data)
busbar(1, "has no store", "store", "repair", "--data", WORK)
node.stop()
busbar(0, "intact", "store", "check", "--config", configuration)

part("the corruption is an error, and other queues go on")
table = largest(data, "rocksdb/*.sst")
corrupt(table)
node.start()
fails("InternalException", "internal error", sqs.receive_message, QueueUrl=orders)
equal(node.metrics()["busbar_store_corrupt_files"], 1)
check(any(line.get("file") == f"rocksdb/{table.name}" for line in node.log()), node.log())
sqs.send_message(QueueUrl=other, MessageBody="hello")
equal(receive(sqs, other)["Body"], "hello")
send(sqs, orders, range(50, 60))
busbar(2, table.name, "store", "scrub", "--admin", node.admin_url)
busbar(1, table.name, "backup", f"{WORK}/backup", "--admin", node.admin_url)
node.kill()

part("a repair keeps the rest")
loss = f"Lost: 1 message of {queue_arn(ACCOUNT, 'orders')} (59 remain)"
busbar(1, "use --config", "store", "check", "--data", data)
busbar(2, loss, "store", "check", "--config", configuration)
busbar(0, loss, "store", "repair", "--config", configuration)
check(loss in Path(data, "repair-1/report.txt").read_text())

part("a node that cannot start names the repair")
corrupt(largest(data, "rocksdb/MANIFEST-*"), "remove")
busbar(1, "busbar store repair", "serve", "--config", configuration)
busbar(0, "No message or event is missing", "store", "repair", "--config", configuration)
node.start()
equal(node.metrics()["busbar_store_corrupt_files"], 0)
node.run("backup", f"{WORK}/backup")
busbar(0, "is whole", "backup", "verify", f"{WORK}/backup")
equal([number_of({"Body": body}) for body in drain(sqs, orders, wait=0)], list(range(1, 60)))
node.stop()
