"""A node takes in messages and events while its clock is two hours ahead. Once the clock is right, they are visible at once."""

import os
import subprocess
import time

import clock
import cluster
import harness
from harness import A, check, entry, equal, part, put, queue_arn, until

HERE = os.path.dirname(os.path.abspath(__file__))


def main():
    clock.prepare()
    now = time.time()
    make = os.path.join(HERE, "../../../certs/make-cluster-certs")
    subprocess.run([make, cluster.CERTS, f"home/home-1={A}"], check=True, stdout=subprocess.DEVNULL)

    part("the clock is two hours ahead")
    clock.set_to(now + 7200)
    node = cluster.Node("home", "home-1", [A]).start()
    sqs, events = node.client("sqs", A), node.client("events", A)
    url = harness.make_queue(sqs, A, "in")
    cluster.route(events, A, "default", "all", queue_arn(A, "in"), '{"source":["clock"]}')
    put(events, entry(1, source="clock"))
    sqs.send_message(QueueUrl=url, MessageBody="by hand")
    until("the event is in the queue", lambda: int(sqs.get_queue_attributes(
        QueueUrl=url, AttributeNames=["ApproximateNumberOfMessages"])["Attributes"]["ApproximateNumberOfMessages"]) == 2)
    node.stop()

    part("the clock is right again")
    clock.set_to(now + 60)
    node.start()
    sqs = node.client("sqs", A)
    url = sqs.get_queue_url(QueueName="in")["QueueUrl"]
    sqs.send_message(QueueUrl=url, MessageBody="later")
    bodies = harness.drain(sqs, url, wait=0)
    equal(len(bodies), 3)
    check("by hand" in bodies and "later" in bodies, bodies)


main()
