"""Opens a store of format 7 with a retained bus, and with subscribers of another account: one at the head, one paused and one revoked."""

import store_script

# isort: split
import clock
import kept_store
from harness import A, B, equal, until
from retained_scene import Team, share

NAME = "retained-7"
FIELDS = ("Name", "EventBusArn", "State", "Type", "InvokeConfiguration", "FilterConfiguration", "Revoked")
SHOP = {"Filters": [{"Scope": "DATA", "Pattern": '{"source":["shop"]}'}]}


def contents(owner, team, bus, subscribers):
    described = {name: team.events.describe_subscriber(SubscriberArn=arn) for name, arn in subscribers.items()}
    return {
        "policy": owner.events.get_resource_policy(ResourceArn=bus)["PolicyDocument"],
        "tags": owner.events.list_tags_for_resource(ResourceArn=bus)["Tags"],
        "readers": sorted(each["SubscriberArn"] for each in owner.events.list_subscribers(EventBusArn=bus)["Subscribers"]),
        "subscribers": {name: {field: each.get(field) for field in FIELDS} for name, each in described.items()},
    }


def url(team, queue):
    return team.sqs.get_queue_url(QueueName=queue)["QueueUrl"]


def make():
    node = store_script.make_node(accounts=(A, B)).start()
    owner, team = Team(node, A), Team(node, B)
    bus = owner.events.create_event_bus(Name="orders", Tags={"team": "shop"})["EventBusArn"]
    share(owner, bus, B)
    subscribers = {
        "live": team.subscribe("live", bus)[0],
        "paused": team.subscribe("paused", bus, is_fifo=True, State="STOPPED", FilterConfiguration=SHOP)[0],
        "revoked": team.subscribe("revoked", bus)[0],
    }
    owner.events.revoke_resource(Arn=subscribers["revoked"])
    until("the revocation is known", lambda: team.events.describe_subscriber(SubscriberArn=subscribers["revoked"]).get("Revoked"), 60)
    owner.publish(bus, range(6))
    owner.publish(bus, [6], source="other")
    team.expect(url(team, "live"), range(7))
    noted = {"bus": bus, "roles": [owner.role, team.role], "subscribers": subscribers, "contents": contents(owner, team, bus, subscribers)}
    node.stop()
    kept_store.write(NAME, node.directory, noted)


def compare():
    clock.prepare()
    clock.set_to(int(kept_store.written_at(NAME)) + 3 * 86_400)
    noted = kept_store.noted(NAME)
    bus, subscribers = noted["bus"], noted["subscribers"]
    node = store_script.open_node(NAME, accounts=(A, B))
    owner, team = Team(node, A, noted["roles"][0]), Team(node, B, noted["roles"][1])
    equal(contents(owner, team, bus, subscribers), noted["contents"])

    equal(int(owner.publish(bus, [7])[0]["SequenceNumber"]), 8)
    team.expect(url(team, "live"), [7])
    # The paused subscriber has held the log beyond its one day.
    team.events.update_subscriber(SubscriberArn=subscribers["paused"], State="RUNNING", ResumePosition="LAST_PROCESSED")
    team.expect(url(team, "paused.fifo"), [0, 1, 2, 3, 4, 5, 7])
    equal(team.sqs.receive_message(QueueUrl=url(team, "revoked")).get("Messages", []), [])
    node.stop()


store_script.run(make, compare)
