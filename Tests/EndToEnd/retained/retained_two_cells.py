"""An account of one cell publishes to, and subscribes to, a retained bus of another."""

import cluster
from harness import A, B, equal, fails, part, until
from retained_scene import HORIZON, Team, share

cluster._certificates("make-cluster-certs", "west/west-1=*", "east/east-1=*")
west = cluster.Node("west", "west-1", [A], gossip={"seeds": []}).start()
east = cluster.Node("east", "east-1", [B], gossip={"seeds": [west.peer_address]}).start()
until("the cells know each other", lambda: west.states().get("east-1") == east.states().get("west-1") == "alive")
shop, billing = Team(west, A), Team(east, B)
bus = shop.events.create_event_bus(Name="orders")["EventBusArn"]
shop.publish(bus, range(10))

part("without a permission")
fails("AccessDeniedException", "events:PutEvents", billing.publish, bus=bus, numbers=[0])
fails("AccessDeniedException", "events:CreateSubscriber", billing.subscribe, name="late", bus=bus)

part("with one")
share(shop, bus, B, ["PutEvents", "PutRawEvents", "DescribeEventBus", "CreateSubscriber", "UpdateSubscriber"])
equal(billing.events.describe_event_bus(EventBusArn=bus)["Name"], "orders")
late, url = billing.subscribe("late", bus, is_fifo=True, **HORIZON)
billing.expect(url, range(10))
billing.publish(bus, range(10, 20))
billing.expect(url, range(10, 20))
equal([each["SubscriberArn"] for each in billing.events.list_subscribers(EventBusArn=bus)["Subscribers"]], [late])

part("the owner sees and revokes the subscriber")
equal([each["SubscriberArn"] for each in shop.events.list_subscribers(EventBusArn=bus)["Subscribers"]], [late])
shop.events.revoke_resource(Arn=late)
until("the subscriber knows", lambda: billing.events.describe_subscriber(SubscriberArn=late).get("Revoked"))

part("the largest call crosses the link")
entry = {"Data": bytes(1 << 20), "SystemMetadata": {"ContentType": "application/octet-stream"}}
equal(billing.events.put_raw_events(EventBusArn=bus, Entries=[entry])["FailedEntryCount"], 0)
