"""Opens a store of format 3: messages under the account's key and a KMS key, an archive, the history, and a ciphertext of KMS."""

import json
import pathlib
import time

import store_script  # Before the others, which read the environment.

# isort: split
import clock
import kept_store
from cluster import route
from harness import (
    A,
    bus_arn,
    check,
    drain,
    entry,
    equal,
    fails,
    make_queue,
    put,
    queue_arn,
    queue_urls,
    receive,
    until,
)
from root_key_scene import secret_file

NAME = "encrypted-3"
SETTINGS = {"encryption": {"rootKey": {"file": secret_file("root.key", bytes(range(32)).hex())}}, "archives": {"gatherSeconds": 0}}
BODIES = ["short", "compressed " * 1_000]


def make():
    node = store_script.make_node(**SETTINGS).start()
    kms, sqs, events = (node.client(name, A) for name in ("kms", "sqs", "events"))
    key = kms.create_key()["KeyMetadata"]["Arn"]
    kms.create_alias(AliasName="alias/kept", TargetKeyId=key)
    for url in (make_queue(sqs, A, "bound", KmsMasterKeyId="alias/kept"), make_queue(sqs, A, "unbound")):
        for body in BODIES:
            sqs.send_message(QueueUrl=url, MessageBody=body)
    archive = events.create_archive(ArchiveName="all", EventSourceArn=bus_arn(A, "default"))["ArchiveArn"]
    event = put(events, entry(7))[0]
    until("the event is archived", lambda: events.describe_archive(ArchiveName="all")["EventCount"])
    ciphertext = kms.encrypt(KeyId=key, Plaintext=b"kept")["CiphertextBlob"].hex()
    node.stop()
    noted = {"time": int(time.time()), "key": key, "archive": archive, "event": event, "ciphertext": ciphertext}
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 600)
    node = store_script.open_node(NAME, **SETTINGS)
    equal(pathlib.Path(node.directory, "data/format").read_text().split()[-1], "7")
    kms, sqs, events = (node.client(name, A) for name in ("kms", "sqs", "events"))
    urls = queue_urls(sqs)
    for name in ("bound", "unbound"):
        equal(drain(sqs, urls[name], 0), BODIES, name)
    equal(kms.decrypt(KeyId="alias/kept", CiphertextBlob=bytes.fromhex(noted["ciphertext"]))["Plaintext"], b"kept")
    check("shop" in node.run("explain", noted["event"]), "the history has the event")
    route(events, A, "default", "replayed", queue_arn(A, "unbound"))
    events.start_replay(
        ReplayName="all", EventSourceArn=noted["archive"], EventStartTime=noted["time"] - 300, EventEndTime=noted["time"] + 300,
        Destination={"Arn": bus_arn(A, "default")},
    )
    equal(json.loads(receive(sqs, urls["unbound"])["Body"])["detail"], {"number": 7})
    kms.disable_key(KeyId=noted["key"])
    fails("KMS.DisabledException", noted["key"], sqs.send_message, QueueUrl=urls["bound"], MessageBody="refused")
    node.stop()


store_script.run(make, compare)
