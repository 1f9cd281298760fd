"""Pull queues with unmodified boto3. B owns the bus, and A subscribes."""

import json
import os
import time
from pathlib import Path

import harness
import pipe_scene
import pytest
from botocore.exceptions import ClientError
from console_scene import Tenant
from harness import A, B, fails, queue_arn, until
from mapping_scene import Consumer, lines
from pull_scene import PULL, PullQueue, fill, number, numbers, receipts, withdraw
from retained_scene import FIFO, Team, share

HANDLER = """
import json, os
def handler(event, context):
    with open(os.environ["SEEN"], "a") as seen:
        seen.writelines(f"{json.loads(record['body'])['detail']['n']}\\n" for record in event["Records"])
"""


def open_bus(home, away, **fields):
    team, owner = Team(home, A), Team(away, B)
    bus = owner.events.create_event_bus(Name="orders", **fields)["EventBusArn"]
    share(owner, bus, A)
    return team, owner, bus


def refusal(call, **arguments):
    """The message of an error that the caller has caused."""
    with pytest.raises(ClientError) as failure:
        call(**arguments)
    assert failure.value.response["ResponseMetadata"]["HTTPStatusCode"] == 400, failure.value
    return failure.value.response["Error"]["Message"]


def test_a_call_takes_a_thousand_messages_within_a_limit_of_bytes(node):
    team, owner, bus = open_bus(node, node)
    fill(owner.events, bus, range(1_100))
    queue, sqs = PullQueue(team, "orders", bus), team.sqs
    queue.await_counts(1_100, 0)
    first = queue.poll(wait=20)
    assert len(first) > 10
    first += queue.receive(1_000 - len(first)) if len(first) < 1_000 else []
    assert [message["Attributes"]["SequenceNumber"] for message in first] == [f"{n + 1:020}" for n in range(1_000)]
    assert queue.counts() == (100, 1_000)
    fails("InvalidParameterValue", "1000", queue.poll, most=1_001)
    fails("AWS.SimpleQueueService.TooManyEntriesInBatchRequest", "", sqs.delete_message_batch, QueueUrl="orders", Entries=receipts(first + first[:1]))

    queue.release(first)
    again = queue.receive(1_100)
    counts = {message["MessageId"]: message["Attributes"]["ApproximateReceiveCount"] for message in again}
    assert sorted(numbers(again)) == list(range(1_100)) and {counts[message["MessageId"]] for message in first} == {"2"}
    queue.delete(again[:1_000])
    queue.delete(again[1_000:])
    queue.await_counts(0, 0)

    for n in range(5):
        owner.events.put_events(EventBusArn=bus, Entries=[{"Source": "shop", "DetailType": "large", "Detail": json.dumps({"n": n, "pad": "x" * 900_000})}])
    assert 1 <= len(queue.poll(wait=20)) <= 3

    sqs.create_queue(QueueName="plain")
    fails("InvalidParameterValue", "10", sqs.receive_message, QueueUrl="plain", MaxNumberOfMessages=11)
    fails("AWS.SimpleQueueService.TooManyEntriesInBatchRequest", "", sqs.delete_message_batch, QueueUrl="plain", Entries=receipts(first[:11]))


def test_the_tag_counts_only_at_creation_and_other_sources_are_refused(node):
    team, owner, bus = open_bus(node, node)
    queue, sqs = PullQueue(team, "orders", bus), team.sqs
    sqs.create_queue(QueueName="plain", tags={"busbar:pull": "false"})
    sqs.send_message(QueueUrl="plain", MessageBody="taken")
    assert "busbar:pull" in refusal(sqs.create_queue, QueueName="odd", tags={"busbar:pull": "yes"})
    fails("QueueAlreadyExists", "", sqs.create_queue, QueueName="plain", tags=PULL)
    sqs.create_queue(QueueName="orders", tags=PULL)
    sqs.tag_queue(QueueUrl="orders", Tags=PULL | {"team": "billing"})
    assert "busbar:pull" in refusal(sqs.tag_queue, QueueUrl="orders", Tags={"busbar:pull": "false"})
    assert "busbar:pull" in refusal(sqs.untag_queue, QueueUrl="orders", TagKeys=["busbar:pull"])
    assert "busbar:pull" in refusal(sqs.tag_queue, QueueUrl="plain", Tags=PULL)
    assert sqs.list_queue_tags(QueueUrl="orders")["Tags"] == PULL | {"team": "billing"}

    assert "pull queue" in refusal(sqs.send_message, QueueUrl="orders", MessageBody="x")
    assert "pull queue" in refusal(sqs.send_message_batch, QueueUrl="orders", Entries=[{"Id": "1", "MessageBody": "x"}])
    redrive = json.dumps({"deadLetterTargetArn": queue.arn, "maxReceiveCount": 1})
    assert "pull queue" in refusal(sqs.set_queue_attributes, QueueUrl="plain", Attributes={"RedrivePolicy": redrive})
    events = node.client("events", A)
    events.put_rule(Name="all", EventPattern='{"source": ["shop"]}')
    assert "pull queue" in refusal(events.put_targets, Rule="all", Targets=[{"Id": "t", "Arn": queue.arn}])

    def subscribe(name, **fields):
        target = {"TargetArn": queue_arn(A, name), "RoleArn": team.role}
        return refusal(team.events.create_subscriber, Name="second", EventBusArn=bus, InvokeConfiguration=target, **fields)

    sqs.create_queue(QueueName="free", tags=PULL)
    assert "pull queue" in subscribe("orders")
    assert "pull queue" in subscribe("plain", OnFailureConfiguration={"Arn": queue.arn})
    assert "RetryPolicy" in subscribe("free", RetryPolicy={"MaxRetryAttempts": 3})
    assert "MaxBatchWindowInSeconds" in subscribe("free", BatchConfiguration={"MaxBatchWindowInSeconds": 5})
    fill(owner.events, bus, range(2))
    queue.expect(range(2))


def test_a_poison_message_becomes_a_dead_letter_and_returns_by_a_redrive(node):
    team, owner, bus = open_bus(node, node)
    team.sqs.create_queue(QueueName="dead.fifo", Attributes=FIFO)
    dead = queue_arn(A, "dead.fifo")
    queue = PullQueue(team, "orders.fifo", bus, {"RedrivePolicy": json.dumps({"deadLetterTargetArn": dead, "maxReceiveCount": 2})})
    fill(owner.events, bus, range(9))
    done, failures = [], []

    def work():
        for message in queue.poll(1):
            (failures if number(message) == 0 else done).append(message)
            (queue.release if number(message) == 0 else queue.delete)([message])
        return len(done) == 8

    until("the others are done", work)
    assert sorted(numbers(done), key=lambda n: n % 3) == [3, 6, 1, 4, 7, 2, 5, 8]
    assert [message["Attributes"]["ApproximateReceiveCount"] for message in failures] == ["1", "2"]
    (letter,) = team.sqs.receive_message(QueueUrl="dead.fifo", WaitTimeSeconds=20, VisibilityTimeout=0)["Messages"]
    assert letter["Body"] == failures[0]["Body"]
    team.sqs.start_message_move_task(SourceArn=dead)
    queue.expect([0])


def test_a_mapping_and_a_pipe_consume_in_the_order_of_groups(node):
    team, owner, bus = open_bus(node, node)
    mapped, piped = PullQueue(team, "mapped.fifo", bus), PullQueue(team, "piped.fifo", bus)
    fill(owner.events, bus, range(30))
    seen, consumer = Path(harness.WORK, "seen"), Consumer(Tenant(node, A).origin, A)
    consumer.deploy("count", HANDLER, timeout=20, SEEN=str(seen))
    consumer.functions.create_event_source_mapping(FunctionName="count", EventSourceArn=mapped.arn)
    consumer.worker("count")
    team.sqs.create_queue(QueueName="out.fifo", Attributes=pipe_scene.FIFO)
    node.client("pipes", A).create_pipe(
        Name="copy", RoleArn=pipe_scene.make_role(consumer.iam), Source=piped.arn, Target=queue_arn(A, "out.fifo"),
        TargetParameters=pipe_scene.IN_ORDER | {"InputTemplate": "<$.body.detail>"},
    )
    fill(owner.events, bus, range(30, 60))
    pipe_scene.expect_in_order(team.sqs, "out.fifo", range(60))
    for queue in (mapped, piped):
        queue.await_counts(0, 0)
    assert sorted(map(int, lines(seen)), key=lambda n: n % 3) == sorted(range(60), key=lambda n: n % 3)


def test_a_rewind_replaces_the_unread_messages_and_a_purge_skips_them(node):
    team, owner, bus = open_bus(node, node)
    queue = PullQueue(team, "orders", bus)
    fill(owner.events, bus, range(20))
    held = queue.receive(10)
    queue.delete(held[2:8])
    Tenant(node, A)("RewindSubscriber", subscriber=queue.subscriber, sequence=6)
    queue.await_counts(15, 2)
    # The receipts from before delete the older messages, and none that is read again.
    team.sqs.delete_message_batch(QueueUrl="orders", Entries=receipts(held[1:]))
    queue.release(held[:1])
    queue.expect([0, *range(5, 20)])

    fill(owner.events, bus, range(20, 30))
    queue.receive(3)
    team.sqs.purge_queue(QueueUrl="orders")
    assert queue.counts() == (0, 0)
    fill(owner.events, bus, [30])
    queue.expect([30])


def check_withdrawal(home, away):
    team, owner, bus = open_bus(home, away)
    queue = PullQueue(team, "orders", bus)
    fill(owner.events, bus, range(10))
    held = queue.receive(2)
    withdraw(owner, bus)
    if home is not away:
        promised = time.monotonic() + 5
        until("the time for another cell is over", lambda: time.monotonic() >= promised)
    # The other eight were read ahead. What was received belongs to the subscriber.
    assert queue.poll() == []
    queue.delete(held[:1])
    queue.release(held[1:])
    again = queue.receive(1)
    assert numbers(again) == [1]
    queue.delete(again)
    share(owner, bus, A)
    queue.expect(range(2, 10))


def test_a_withdrawal_stops_the_next_receive(node):
    check_withdrawal(node, node)


def test_a_withdrawal_stops_the_receives_of_another_cell(cluster):
    check_withdrawal(*cluster)


def test_both_keys_govern_a_receive(node):
    team, kms = Team(node, A), node.client("kms", A)
    of_bus, of_queue = (kms.create_key()["KeyMetadata"]["Arn"] for _ in range(2))
    bus = team.events.create_event_bus(Name="orders", EncryptionConfiguration={"KmsKeyIdentifier": of_bus})["EventBusArn"]
    queue = PullQueue(team, "orders", bus, {"KmsMasterKeyId": of_queue})
    fill(team.events, bus, range(10))
    queue.delete(queue.receive(1))
    kms.disable_key(KeyId=of_queue)
    assert "disabled" in refusal(queue.poll)
    kms.enable_key(KeyId=of_queue)
    queue.delete(queue.receive(1))
    kms.disable_key(KeyId=of_bus)
    assert queue.poll() == []
    until("the status names the key", lambda: of_bus in str(Tenant(node, A)("GetSubscriberStatus", subscriber="orders").get("wait")))
    kms.enable_key(KeyId=of_bus)
    queue.expect(range(2, 10))


def test_receipts_and_deletions_outlast_a_sigkill(node):
    team, owner, bus = open_bus(node, node)
    queues = [PullQueue(team, name, bus) for name in ("orders", "orders.fifo")]
    fill(owner.events, bus, range(30))
    held = [queue.receive(6) for queue in queues]
    for queue, messages in zip(queues, held):
        queue.delete(messages[:2])
    node.kill()
    node.start()
    for queue, messages in zip(queues, held):
        queue.await_counts(24, 4)
        queue.delete(messages[2:5])
        queue.release(messages[5:])
        again = queue.receive(25) if queue.name == "orders" else []
        if again:
            (last,) = (message for message in again if message["MessageId"] == messages[5]["MessageId"])
            assert (last["Body"], last["Attributes"]["ApproximateReceiveCount"]) == (messages[5]["Body"], "2")
            queue.release(again)
        queue.expect([n for n in range(30) if n not in numbers(messages[:5])])


def test_receipts_outlast_the_move_of_either_account(workspace):
    workspace.script("pull_moves.py")


@pytest.mark.long
@pytest.mark.release_build
@pytest.mark.deadline(1_800)
def test_four_workers_drain_a_million_events_through_failovers(workspace):
    events = os.environ.get("BUSBAR_PULL_EVENTS", "1000000")
    workspace.script("pull_backlog.py", events, BUSBAR_BINARY=os.environ["BUSBAR_RELEASE_BINARY"])


@pytest.mark.long
def test_a_thousand_pull_queues_without_consumers_add_no_writes(node):
    def written_for(events):
        def written():
            return int(Path(f"/proc/{node.process.pid}/io").read_text().split("\nwrite_bytes:")[1].split()[0])

        before = written()
        fill(owner.events, bus, events)
        return written() - before

    team, owner, bus = open_bus(node, node)
    alone = written_for(range(2_000))
    queues = [PullQueue(team, f"idle-{index}", bus) for index in range(1_000)]
    beside = written_for(range(2_000, 4_000))
    print(f"2,000 events wrote {alone} bytes alone, and {beside} beside the queues")
    # One byte for each event and queue would be 2 MB.
    assert 0 < alone and beside < 2 * alone + (1 << 20)
    queues[-1].expect(range(4_000))
