"""Opens a store of format 4: a log group with events, a resource policy, and a delivery of a bus's log."""

import store_script

# isort: split
import json
import pathlib
import time

import clock
import kept_store
from harness import A, equal

NAME = "logs-4"
GROUP = "/shop/orders"
POLICY = {"Statement": [{"Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "logs:*", "Resource": "*"}]}


def contents(node):
    logs = node.client("logs", A)
    (group,) = logs.describe_log_groups()["logGroups"]
    # It is measured only from time to time.
    del group["storedBytes"]
    return {
        "groups": [group],
        "tags": logs.list_tags_log_group(logGroupName=GROUP)["tags"],
        "streams": logs.describe_log_streams(logGroupName=GROUP)["logStreams"],
        "events": logs.get_log_events(logGroupName=GROUP, logStreamName="s", startFromHead=True)["events"],
        "policies": logs.describe_resource_policies()["resourcePolicies"],
        "deliveries": logs.describe_deliveries()["deliveries"],
    }


def make():
    node = store_script.make_node().start()
    logs, now = node.client("logs", A), int(time.time())
    logs.create_log_group(logGroupName=GROUP, tags={"größe": "1"})
    logs.put_retention_policy(logGroupName=GROUP, retentionInDays=30)
    logs.create_log_stream(logGroupName=GROUP, logStreamName="s")
    events = [{"timestamp": now * 1000 + number, "message": f"order {number}"} for number in range(3)]
    logs.put_log_events(logGroupName=GROUP, logStreamName="s", logEvents=events)
    logs.put_resource_policy(policyName="p", policyDocument=json.dumps(POLICY))
    logs.put_delivery_source(name="bus", logType="INFO_LOGS", resourceArn=node.client("events", A).describe_event_bus()["Arn"])
    group = {"destinationResourceArn": logs.describe_log_groups()["logGroups"][0]["logGroupArn"]}
    destination = logs.put_delivery_destination(name="d", deliveryDestinationConfiguration=group)["deliveryDestination"]
    logs.create_delivery(deliverySourceName="bus", deliveryDestinationArn=destination["arn"])
    noted = {"time": now, "contents": contents(node)}
    node.stop()
    equal(pathlib.Path(node.directory, "data/format").read_text(), "busbar embedded store, format 4\n")
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    noted = kept_store.noted(NAME)
    clock.set_to(noted["time"] + 86_400)
    node = store_script.open_node(NAME)
    equal(contents(node), noted["contents"])
    equal(len(noted["contents"]["events"]), 3)
    node.stop()


store_script.run(make, compare)
