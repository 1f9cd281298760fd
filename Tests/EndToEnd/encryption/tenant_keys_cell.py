"""A tenant's key stays disabled through a failover in a cell of three, and what waited for it arrives."""

import json

from root_key_scene import await_encrypted

# isort: split

import cluster
from cell_members import Cell
from harness import A, entry, equal, fails, part, put, queue_arn, receive, until


def await_leader(members):
    return cell._until("a member serves", lambda: next((m for m in members if m.view().get("serving")), None), 60)


cell = Cell()
leader = await_leader([cell.start().await_whole()])
await_encrypted(leader)

part("a disabled key")
kms, events, sqs = (leader.service(name) for name in ("kms", "events", "sqs"))
key = kms.create_key()["KeyMetadata"]["Arn"]
events.create_event_bus(Name="orders", KmsKeyIdentifier=key)
url = sqs.create_queue(QueueName="orders", Attributes={"KmsMasterKeyId": key})["QueueUrl"]
cluster.route(events, A, "default", "all", queue_arn(A, "orders"))
sqs.send_message(QueueUrl=url, MessageBody=json.dumps({"id": "stored"}))
kms.disable_key(KeyId=key)
[waiting] = put(events, entry(1))

part("the next leader enforces and reports it")
leader.kill()
leader = await_leader(cell.others(leader))
kms, events, sqs = (leader.service(name) for name in ("kms", "events", "sqs"))
equal(events.put_events(Entries=[entry(0, "orders")])["Entries"][0]["ErrorCode"], "KMSDisabledException")
fails("KMS.DisabledException", key, sqs.receive_message, QueueUrl=url)
until("a metric names the key", lambda: any(key in name for name in leader.metrics()))

part("nothing was lost")
kms.enable_key(KeyId=key)
equal({json.loads(receive(sqs, url, wait=20)["Body"])["id"] for _ in range(2)}, {"stored", waiting})
