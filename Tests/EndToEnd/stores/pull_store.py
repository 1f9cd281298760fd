"""Opens a store of format 8 with two pull queues, whose messages are unread, received, deleted and rows."""

import json
from pathlib import Path

import store_script

# isort: split
import clock
import kept_store
from harness import A, B, equal, queue_arn, until
from retained_scene import FIFO, Team, share

NAME = "pull-8"


def subscribe(team, queue, bus):
    is_fifo = queue.endswith(".fifo")
    team.sqs.create_queue(QueueName=queue, Attributes=FIFO if is_fifo else {}, tags={"busbar:pull": "true"})
    target = {"TargetArn": queue_arn(B, queue), "RoleArn": team.role}
    kind = "FIFO" if is_fifo else "UNORDERED"
    team.events.create_subscriber(Name=queue.split(".")[0], EventBusArn=bus, InvokeConfiguration=target, Type=kind)


def url(team, queue):
    return team.sqs.get_queue_url(QueueName=queue)["QueueUrl"]


def receive(team, queue, count):
    response = team.sqs.receive_message(
        QueueUrl=url(team, queue), MaxNumberOfMessages=count, VisibilityTimeout=3_600, WaitTimeSeconds=2, AttributeNames=["All"]
    )
    return response.get("Messages", [])


def delete(team, queue, message):
    team.sqs.delete_message(QueueUrl=url(team, queue), ReceiptHandle=message["ReceiptHandle"])


def drain(team, queue, count):
    """Returns the number, the ID and the receive count of each message, by their sequence numbers."""
    found = {}

    def is_complete():
        for message in receive(team, queue, 100):
            attributes = message["Attributes"]
            number = json.loads(message["Body"])["detail"]["n"]
            found[int(attributes["SequenceNumber"])] = (number, message["MessageId"], int(attributes["ApproximateReceiveCount"]))
            delete(team, queue, message)
        return len(found) >= count

    until(f"{count} messages in {queue}", is_complete, 60)
    equal(receive(team, queue, 100), [])
    return found


def make():
    node = store_script.make_node(accounts=(A, B)).start()
    owner, team = Team(node, A), Team(node, B)
    bus = owner.events.create_event_bus(Name="orders")["EventBusArn"]
    share(owner, bus, B)
    for queue in ("plain", "ordered.fifo"):
        subscribe(team, queue, bus)
    owner.publish(bus, range(9))
    ids = {}
    for queue in ("plain", "ordered.fifo"):
        # The first event is received twice, and so is a row. The second is only received, and the third is deleted.
        (first,) = receive(team, queue, 1)
        team.sqs.change_message_visibility(QueueUrl=url(team, queue), ReceiptHandle=first["ReceiptHandle"], VisibilityTimeout=0)
        later = {message["Attributes"]["SequenceNumber"][-1]: message for _ in range(3) for message in receive(team, queue, 1)}
        equal(sorted(later), ["1", "2", "3"])
        delete(team, queue, later["3"])
        ids[queue] = [first["MessageId"], later["2"]["MessageId"]]
    # A stop would turn the received messages into rows.
    node.kill()
    equal(Path(node.directory, "data/format").read_text(), "busbar embedded store, format 8\n")
    kept_store.write(NAME, node.directory, {"bus": bus, "roles": [owner.role, team.role], "ids": ids})


def compare():
    clock.prepare()
    clock.set_to(int(kept_store.written_at(NAME)) + 86_400)
    noted = kept_store.noted(NAME)
    node = store_script.open_node(NAME, accounts=(A, B))
    owner, team = Team(node, A, noted["roles"][0]), Team(node, B, noted["roles"][1])
    equal(int(owner.publish(noted["bus"], [9])[0]["SequenceNumber"]), 10)
    for queue, ids in noted["ids"].items():
        found = drain(team, queue, 9)
        equal({sequence: each[0] for sequence, each in found.items()}, {n + 1: n for n in range(10) if n != 2})
        equal([found[1][1:], found[2][1:], found[4][2]], [(ids[0], 3), (ids[1], 2), 1])
    node.stop()


store_script.run(make, compare)
