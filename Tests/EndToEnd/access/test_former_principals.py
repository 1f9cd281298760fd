"""A role that is removed becomes no placeholder, and a user with a deleted user's name gets none of its grants."""

import json
from pathlib import Path

import pytest
from cluster import BUSBAR, Node, issue
from console_scene import Tenant
from harness import A, B, fails, queue_arn, until
from operator_commands import busbar
from prerequisites import last_release
from session_tools import allow, policy

ALICE = f"arn:aws:iam::{A}:user/alice"
ROLE = f"arn:aws:iam::{A}:role/only"
TRUST = policy({"Action": "sts:AssumeRole", "Principal": {"Service": "events.amazonaws.com"}})


def declare(node, **principals):
    keys = [{"id": f"AKIATEST{A}", "secret": f"a-secret-of-forty-characters-{A}"}]
    node.extra["accounts"] = [{"id": A, "keys": keys, **principals}]


def give_role(node, role=ROLE):
    events = node.service("events")
    events.put_rule(Name="r", EventPattern='{"source": ["s"]}')
    events.put_targets(Rule="r", Targets=[{"Id": "t", "Arn": queue_arn(A, "q"), "RoleArn": role}])


def assert_no_placeholder(node):
    assert node.get(f"/iam/{A}")["placeholderRoles"] == []
    fails("ValidationException", "no such role", lambda: give_role(node))


def grant(owner):
    document = policy({"Action": "sqs:SendMessage", "Resource": "*", "Principal": {"AWS": ALICE}})
    owner("sqs:SetQueueAttributes", QueueUrl="q", Attributes={"Policy": document})


def send(user, owner, **options):
    user("sqs:SendMessage", QueueUrl=f"{user.origin}/{owner.account}/q", MessageBody="m", **options)


def await_end_of_grant(owner):
    shown = lambda: owner("sqs:GetQueueAttributes", QueueUrl="q", AttributeNames=["Policy"])["Attributes"]["Policy"]
    until("the grant ends", lambda: "user/deleted:" in shown())


@pytest.mark.parametrize("earlier", [False, pytest.param(True, marks=pytest.mark.former_release)])
def test_a_role_that_is_removed_while_the_node_is_stopped(workspace, earlier):
    node = Node("main", "main-1", [A])
    issue([node])
    node.program = last_release() if earlier else BUSBAR
    declare(node, roles=[{"name": "only", "trust": {"document": TRUST}}])
    give_role(node.start())
    node.stop()
    node.program = BUSBAR
    declare(node)
    assert_no_placeholder(node.start())
    node.kill()
    assert_no_placeholder(node.start())


def test_a_removed_role_stays_removed_through_a_failover(cell):
    leader = cell.await_whole()
    give_role(leader)
    busbar(leader, "principal", "put", ROLE)
    busbar(leader, "principal", "remove", ROLE)
    assert_no_placeholder(leader)
    leader.kill()
    assert_no_placeholder(cell.await_active(cell.others(leader)))


def recreate(home, user):
    iam = home.client("iam")
    iam.delete_access_key(UserName="alice", AccessKeyId=user.key[0])
    iam.delete_user_policy(UserName="alice", PolicyName="p")
    iam.delete_user(UserName="alice")
    return home.user("alice", allow())


@pytest.mark.former_release
def test_a_cell_of_the_last_release_ends_the_grant_after_its_upgrade(workspace):
    east = Node("east", "east-1", [B])
    west = Node("west", "west-1", [A], cells=[east.as_cell])
    issue([west, east])
    east.program = last_release()
    home, owner = Tenant(west.start(), A), Tenant(east.start(), B)
    owner.queue("q")
    first = home.user("alice", allow())
    grant(owner)
    second = recreate(home, first)
    east.stop()
    east.program = BUSBAR
    east.start()
    await_end_of_grant(owner)
    grant(owner)
    until("the new grant holds", lambda: succeeds(lambda: send(second, owner)))


def test_a_namesake_in_another_cell(cluster):
    west, east = cluster
    home, owner = Tenant(west, A), Tenant(east, B)
    owner.queue("q")
    first = home.user("alice", allow())
    grant(owner)
    send(first, owner)

    second = recreate(home, first)
    send(second, owner, error="not authorized")
    grant(owner)
    send(second, owner)

    east.stop()
    third = recreate(home, second)
    send(third, owner, error="has the name of a former user")
    west.kill()
    west.start()
    east.start()
    await_end_of_grant(owner)
    grant(owner)
    until("the new grant holds", lambda: succeeds(lambda: send(third, owner)))


def succeeds(call):
    try:
        call()
    except AssertionError:
        return False
    return True


def test_a_user_that_is_replaced_while_the_node_is_stopped(workspace):
    node = Node("main", "main-1", [A, B])
    key = Path(node.directory, "identities.key")
    key.write_text("ab" * 32)
    node.extra["identities"] = {"file": f"{node.directory}/identities.json", "sealingKeyFile": str(key)}
    issue([node])
    owner = Tenant(node.start(), B)
    owner.queue("q")
    busbar(node, "principal", "put", ALICE)
    grant(owner)
    node.stop()
    node.start()
    assert ALICE in json.dumps(owner("sqs:GetQueueAttributes", QueueUrl="q", AttributeNames=["Policy"]))
    node.stop()
    for verb in ("remove", "put"):
        busbar(None, "principal", verb, ALICE, "--config", node._write_configuration())
    node.start()
    await_end_of_grant(owner)
