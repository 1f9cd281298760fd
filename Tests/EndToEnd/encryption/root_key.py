"""A single node with its root key in a file, as docs/operations/encryption.md describes it."""

import random
import shutil
import subprocess
from pathlib import Path

from root_key_scene import (
    ACCOUNT,
    WORK,
    busbar,
    command,
    expect_message,
    expect_refusal,
    new_key,
    secret_file,
    store_message,
    use,
)

# isort: split

import cluster
import harness
from corrupt_files import corrupt, largest, number_of, send
from harness import equal, part, until

cluster.Node.has_root_key = False
node = cluster.Node("west", "west-1", [ACCOUNT]).start()
first, second = new_key("first.key"), new_key("second.key")

part("an existing store is encrypted only on request")
store_message(node)
node.client("sqs", ACCOUNT).create_queue(QueueName="asks", Attributes={"SqsManagedSseEnabled": "true"})
command(node, 0, ":asks", "doctor")
command(node, 1, "encryption.rootKey", "encryption", "enable")
use(node, first)
node.kill()
node.start()
command(node, 0, "Encryption at rest: off", "encryption", "status")
command(node, 1, "not encrypted", "encryption", "rotate")
for _ in range(2):
    command(node, 0, "Encryption at rest: on", "encryption", "enable")
equal([node.metrics()[name] for name in ("busbar_encryption_enabled", "busbar_root_key_usable")], [1, 1])

part("a tenant's unavailable key is named")
kms = node.client("kms", ACCOUNT)
arn = kms.create_key()["KeyMetadata"]["Arn"]
node.client("sqs", ACCOUNT).create_queue(QueueName="keyed", Attributes={"KmsMasterKeyId": arn})
kms.disable_key(KeyId=arn)
command(node, 0, arn, "doctor")
equal(node.metrics()[f'busbar_key_paused_resources{{key="{arn}"}}'], 1)
backup = str(WORK / "backup")
command(node, 0, "useless without", "backup", backup)

part("a wrong or missing root key changes no file")
node.kill()
use(node, second)
expect_refusal(node, first["file"])
use(node, {"file": str(WORK / "absent.key")})
expect_refusal(node, "absent.key")
del node.extra["encryption"]
expect_refusal(node, "encryption.rootKey")

part("a crash during a rotation loses nothing")
use(node, second, first)
node.start()
command(node, 0, "busbar encryption rotate", "doctor")
command(node, 0, arn, "doctor")
chance = random.Random(46)
for _ in range(harness.rounds(1, long=20)):
    use(node, *chance.sample([first, second], 2))
    calls = node.metrics()["busbar_root_key_calls_total"]
    with subprocess.Popen([cluster.BUSBAR, "encryption", "rotate", "--admin", node.admin_url]):
        until("the rotation begins", lambda calls=calls: node.metrics()["busbar_root_key_calls_total"] > calls)
        node.kill()
    expect_message(node.start())

part("after a rotation, only the new key opens the store")
use(node, second, first)
command(node, 0, second["file"], "encryption", "rotate")
node.kill()
use(node, first)
expect_refusal(node, second["file"])
use(node, second)
expect_message(node.start())

part("a running node recovers from the loss of its key file")
Path(second["file"]).unlink()
command(node, 1, "could not open it", "backup", str(WORK / "keyless"))
command(node, 1, "cannot be used", "encryption", "status")
equal(node.metrics()["busbar_root_key_usable"], 0)
expect_message(node)
second = new_key("second.key")
command(node, 0, "Rotated", "encryption", "rotate")
node.kill()
expect_message(node.start())
node.stop()

part("a backup needs the key of its time")
weak = use(node, {"file": secret_file("zero.key", "0" * 64)})
busbar(0, "not random", "config", "check", weak)
busbar(0, "does not open", "store", "check", "--config", weak)
file = use(node, second)
busbar(0, "intact", "store", "check", "--config", file)
busbar(0, first["file"], "backup", "verify", backup)
busbar(1, "does not open", "backup", "verify", backup, "--config", file)
shutil.rmtree(Path(node.directory, "data"))
busbar(0, "will not start", "restore", backup, "--config", file)
expect_refusal(node, first["file"])
busbar(0, "opens it", "backup", "verify", backup, "--config", use(node, second, first))
expect_message(node.start())

part("a repair reads the names of queues, and takes a lost store key from a backup")
sqs = node.client("sqs", ACCOUNT)
send(sqs, sqs.create_queue(QueueName="large")["QueueUrl"], range(20))
node.stop()
node.start().stop()
data = Path(node.directory, "data")
corrupt(largest(data, "rocksdb/*.sst"))
busbar(1, "use --config", "store", "repair", "--data", data)
# Two compressed messages share a block.
busbar(0, ":large (18 remain)", "store", "repair", "--config", file)
node.start()
equal(number_of(sqs.receive_message(QueueUrl=sqs.get_queue_url(QueueName="large")["QueueUrl"])["Messages"][0]), 2)
# A compaction may have put all earlier definitions into the table with the store key.
send(sqs, sqs.create_queue(QueueName="later")["QueueUrl"], [7])
node.stop()
node.start().stop()
for table in data.glob("rocksdb/*.sst"):
    if b"ciphertext" in table.read_bytes():
        corrupt(table, "remove")
busbar(1, "--key-from", "store", "repair", "--config", file)
busbar(0, "is repaired", "store", "repair", "--config", file, "--key-from", backup)
node.start()
equal(number_of(sqs.receive_message(QueueUrl=sqs.get_queue_url(QueueName="later")["QueueUrl"])["Messages"][0]), 7)

part("the node generates a root key, which outlasts a crash and is outside the data directory")
command(node, 0, "Replaced the root key", "rotate", "root-key", "--yes")
node.kill()
command(node.start(), 0, "data.secrets", "encryption", "status")
command(node, 0, "replaced the root key", "rotate", "status")
node.stop()
kept = Path(node.directory, "data.secrets").rename(WORK / "kept")
expect_refusal(node, "data.json is missing")
kept.rename(Path(node.directory, "data.secrets"))
busbar(0, "intact", "store", "check", "--config", file)
