"""The operations of eventbridgev2 on one node, through a crash."""

import base64
import datetime
import json
import time

import cluster
from harness import A, B, check, equal, fails, part, until
from retained_scene import HORIZON, Team, share

cluster._certificates("make-cluster-certs", "west/west-1=*")
node = cluster.Node("west", "west-1", [A, B]).start()
shop, billing = Team(node, A), Team(node, B)
events = shop.events

part("a bus")
made = events.create_event_bus(Name="orders", StorageConfiguration={"RetentionPeriodInDays": 7}, Tags={"team": "shop"}, ClientToken="t")
bus = made["EventBusArn"]
events.get_waiter("event_bus_active").wait(EventBusArn=bus)
described = events.describe_event_bus(EventBusArn=bus)
for moment in (made["CreationTime"], described["LastModifiedTime"], described["StorageConfiguration"]["RetentionWindowStartTime"]):
    check(isinstance(moment, datetime.datetime), moment)
fails("IdempotentParameterMismatchException", "ClientToken", events.create_event_bus, Name="orders", ClientToken="t")
refusal = fails("ResourceAlreadyExistsException", "orders", events.create_event_bus, Name="orders")
equal(refusal.response["ResponseMetadata"]["HTTPStatusCode"], 409)
check(isinstance(fails("InvalidInputException", "'name'", events.create_event_bus, Name="-"), events.exceptions.InvalidInputException))
equal([each["Name"] for each in node.client("events", A).list_event_buses()["EventBuses"]], ["default"])
fails("UnsupportedOperationException", "event sources", events.describe_event_source, EventSourceArn=bus)

part("a team joins late and reads the past")
first = shop.publish(bus, range(30))
equal([int(each["SequenceNumber"]) for each in first], list(range(1, 31)))
fails("AccessDeniedException", "events:CreateSubscriber", billing.subscribe, name="late", bus=bus)
share(shop, bus, B)
late, late_url = billing.subscribe("late", bus, is_fifo=True, **HORIZON)
shop.publish(bus, range(30, 40))
billing.expect(late_url, range(40))

part("bytes, metadata and filters")
only_eu = {"Filters": [{"Scope": "METADATA", "Pattern": '{"region": ["eu"]}'}]}
_, raw_url = shop.subscribe("raw", bus, FilterConfiguration=only_eu, Transformer={"Type": "WITH_METADATA"})
events_of_shop = {"Filters": [{"Scope": "DATA", "Pattern": '{"source": ["shop"]}'}]}
billing.events.update_subscriber(SubscriberArn=late, FilterConfiguration=events_of_shop)


def raw(data, region, kind="application/octet-stream", **system):
    return {"Data": data, "Metadata": {"region": region}, "SystemMetadata": {"ContentType": kind, **system}}


payload = bytes(range(256))
results = events.put_raw_events(EventBusArn=bus, Entries=[
    raw(b"other", "us"), raw(payload, "eu", DeduplicationId="d"), raw(payload, "eu", DeduplicationId="d"), raw(b"{", "eu", "application/json"),
])["Entries"]
equal([each.get("SuccessCode", each.get("ErrorCode")) for each in results], ["PUBLISHED", "PUBLISHED", "DEDUPLICATED", "ValidationError"])
[document] = map(json.loads, shop.bodies(raw_url, 1))
equal((base64.b64decode(document["Data"]), document["Metadata"]), (payload, {"region": "eu"}))
equal(document["SystemMetadata"]["aws:EventId"], results[2]["EventId"])
equal(events.put_raw_events(EventBusArn=bus, Entries=[raw(bytes((1 << 20) - 8), "us")])["FailedEntryCount"], 0)
fails("InvalidInputException", "over the limit", events.put_raw_events, EventBusArn=bus, Entries=[raw(bytes(1 << 20), "us")])

part("a paused subscriber keeps its position through a crash")
billing.events.update_subscriber(SubscriberArn=late, State="STOPPED")
shop.publish(bus, range(40, 50))
node.kill()
node.start()
shop.publish(bus, range(50, 55))
billing.events.update_subscriber(SubscriberArn=late, State="RUNNING")
billing.expect(late_url, range(40, 55))

part("metrics")


def total(team, name, **dimensions):
    points = node.client("cloudwatch", team.account).get_metric_statistics(
        Namespace="AWS/EventsV2", MetricName=name, Dimensions=[{"Name": key, "Value": value} for key, value in dimensions.items()],
        StartTime=time.time() - 3_600, EndTime=time.time() + 120, Period=60, Statistics=["Sum"],
    )["Datapoints"]
    return sum(point["Sum"] for point in points)


check(total(shop, "PublishEventsEntryCount", EventBus=bus) >= 5)
until("the deliveries are counted", lambda: total(billing, "EventsDelivered", EventBus="orders", Subscriber="late") >= 15)

part("the owner revokes")
pages = events.get_paginator("list_subscribers").paginate(EventBusArn=bus, PaginationConfig={"PageSize": 1})
equal(sorted((each["Name"], each["SubscriberAccountId"]) for page in pages for each in page["Subscribers"]), [("late", B), ("raw", A)])
fails("ResourceInUseException", "subscriber", events.delete_event_bus, EventBusArn=bus)
events.revoke_resource(Arn=late)
until("the subscriber knows", lambda: billing.events.describe_subscriber(SubscriberArn=late).get("Revoked"))
fails("InvalidStateException", "revoked", billing.events.update_subscriber, SubscriberArn=late, State="STOPPED")
events.delete_subscriber(SubscriberArn=events.list_subscribers()["Subscribers"][0]["SubscriberArn"])
events.delete_event_bus(EventBusArn=bus)
events.get_waiter("event_bus_deleted").wait(EventBusArn=bus)
billing.events.delete_subscriber(SubscriberArn=late)
