"""Opens a store with the figures of CloudWatch that an earlier version wrote, and compares them."""

import time

import store_script  # Before the others, which read the environment.
import clock
import cluster
import kept_store
from harness import A, bus_arn, check, entry, equal, make_queue, part, plain, put, queue_arn, receive, until

NAME = "metrics-1"


def answers(node, begin, end):
    """All metrics with all their statistics in a period."""
    client, found = node.client("cloudwatch", A), {}
    for metric in client.list_metrics()["Metrics"]:
        points = client.get_metric_statistics(
            **metric, StartTime=begin, EndTime=end, Period=60, ExtendedStatistics=["p50", "p99"],
            Statistics=["SampleCount", "Average", "Sum", "Minimum", "Maximum"],
        )["Datapoints"]
        names = [f"{each['Name']}={each['Value']}" for each in metric["Dimensions"]]
        # What the node does after its start has figures of its own.
        if points:
            found[" ".join([metric["Namespace"], metric["MetricName"], *names])] = plain({"Datapoints": points})
    return found


def make():
    node = store_script.make_node().start()
    events, sqs = node.client("events", A), node.client("sqs", A)
    url = make_queue(sqs, A, "work")
    events.create_event_bus(Name="orders")
    for bus in ("default", "orders"):
        cluster.route(events, A, bus, f"rule-{bus}", queue_arn(A, "work"))
        put(events, *(entry(number, bus=bus_arn(A, bus), text="x" * number * 100) for number in range(10)))
    for _ in range(20):
        receive(sqs, url)
    # The minute must be over, so that the queue is counted, and then the next one.
    begin, end = int(time.time()) // 60 * 60, (int(time.time()) // 60 + 2) * 60
    until("two minutes are over", lambda: time.time() > end + 2, 130)
    noted = {"begin": begin, "end": end, "answers": answers(node, begin, end)}
    check(len(noted["answers"]) > 20, noted)
    node.stop()
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["end"] + 86_400)
    node = store_script.open_node(NAME)
    part("all metrics")
    equal(answers(node, noted["begin"], noted["end"]), noted["answers"])
    node.stop()


store_script.run(make, compare)
