"""Sessions across cells, through a gateway, and through a move and a failover."""

import by_hand  # noqa: F401

# isort: split
import json
from pathlib import Path

import cluster
import harness
import session_tools as tools
from cell_members import Cell
from harness import A, B, bus_arn, check, entry, equal, fails, part, put, until
from oidc_issuer import Issuer
from operator_commands import busbar
from session_tools import WORK, allow, assume, assume_with, client, make_role, make_user

issuer = Issuer()


def prepare(node, sealing_key, scope):
    key = Path(node.directory, "identities.key")
    key.write_text(sealing_key)
    node.extra["identities"] = {"file": f"{node.directory}/identities.json", "sealingKeyFile": str(key)}
    node.extra |= {"audit": {"events": True}, "issuers": [{"url": issuer.url, "keys": issuer.key_set()}]}
    Path(cluster.CERTS, f"{node.name}.pem").unlink(missing_ok=True)
    cluster._certificates("make-cluster-certs", f"{node.cell}/{node.name}={scope}")


east = cluster.Node("east", "east-1", ["100000000001"], gossip={})
prepare(east, "cd" * 32, "*")
tenant = json.loads(busbar(None, "tenant", "add", B, "--json", "--endpoint", "http://127.0.0.1", "--config", east._write_configuration()))
root = {"AccessKeyId": tenant["accessKeyId"], "SecretAccessKey": tenant["secretAccessKey"]}
east_url = f"http://127.0.0.1:{east.start().ports['api']}"
cell = Cell()
for member in cell.members:
    prepare(member, "ab" * 32, "*+gateway")
    ring = Path(member.directory, "gossip.keys")
    ring.write_text("07" * 32)
    member.extra["gossip"] = {"port": 0, "preset": "local", "keyRing": str(ring), "seeds": [east.peer_address]}
    member.extra["gateway"] = {"enabled": True}
leader = cell.start().await_whole()
until("the cells know each other", lambda: east.states().get(leader.name) == "alive" == leader.states().get("east-1"), 60)
gateway = cell.others(leader)[0].api_url

part("a user assumes a role of another cell")
iam, east_iam, ALICE = leader.service("iam"), client("iam", east_url, root), f"arn:aws:iam::{A}:user/alice"
team = [{"Key": "team", "Value": "shop"}]
key = make_user(iam, "alice", Tags=team)
alice = client("sts", gateway, key)
trust = {"Principal": {"AWS": ALICE}, "Condition": {"StringEquals": {"sts:ExternalId": "x-1", "aws:PrincipalTag/team": "shop"}}}
role = make_role(east_iam, "partner", trust, issuer.register(east_iam), Tags=team)
fails("AccessDenied", "identity-based", lambda: assume(alice, role, ExternalId="x-1"))
iam.put_user_policy(UserName="alice", PolicyName="own", PolicyDocument=allow("sts:*"))
fails("AccessDenied", "not authorized", lambda: assume(alice, role))
fails("AccessDenied", "not authorized", lambda: assume(client("sts", east_url, root), role.replace(B, "999999999999")))
session = assume(alice, role, ExternalId="x-1", Tags=[{"Key": "job", "Value": "7"}], TransitiveTagKeys=["job"])
limited = assume(alice, role, ExternalId="x-1", Policy=allow("sqs:*"))
for node in (east, leader):
    equal(tools.audit(node, "AssumeRole")[-1]["userIdentity"]["arn"], ALICE)
deny = allow(Effect="Deny", Condition={"StringEquals": {"aws:ResourceTag/team": "shop"}})
iam.put_user_policy(UserName="alice", PolicyName="deny", PolicyDocument=deny)
fails("AccessDenied", "explicit deny", lambda: assume(alice, role, ExternalId="x-1"))

part("a recreated user is not trusted")
for name in ("own", "deny"):
    iam.delete_user_policy(UserName="alice", PolicyName=name)
iam.delete_access_key(UserName="alice", AccessKeyId=key["AccessKeyId"])
iam.delete_user(UserName="alice")
namesake = client("sts", gateway, make_user(iam, "alice", "sts:*", Tags=team))
fails("AccessDenied", "not authorized", lambda: assume(namesake, role, ExternalId="x-1"))

part("sessions and web identities pass a gateway")
pod = assume_with(alice, role, issuer.token())
for each in (session, pod):
    equal(client("sts", gateway, each).get_caller_identity()["Account"], B)
back = make_role(iam, "back", role, MaxSessionDuration=7_200)
chained = assume(client("sts", gateway, session), back, Policy=allow(Condition={"StringEquals": {"aws:PrincipalTag/job": "7"}}))
fails("ValidationError", "role chaining", lambda: assume(client("sts", gateway, session), back, DurationSeconds=7_200))

part("a session reaches a bus and a queue of another cell, within its policy")
bus = bus_arn(A, "default")
grant = {"Sid": "partner", "Principal": {"AWS": role}}
client("events", gateway, chained).put_permission(Policy=allow("events:PutEvents", Resource=bus, **grant))
sent = put(client("events", east_url, session), entry(1, bus))[0]
check(f"assumed by {ALICE}" in busbar(east, "explain", sent))
fails("AccessDeniedException", "session policy", client("events", east_url, limited).put_events, Entries=[entry(2, bus)])
queue = harness.make_queue(leader.service("sqs"), A, "shared", policy=False, Policy=allow("sqs:SendMessage", **grant))
client("sqs", east_url, limited).send_message(QueueUrl=queue, MessageBody="hello")
narrow = alice.assume_role_with_web_identity(RoleArn=role, RoleSessionName="pod", WebIdentityToken=issuer.token(), Policy=allow("events:*"))
fails("AccessDenied", "session policy", client("sqs", east_url, narrow["Credentials"]).send_message, QueueUrl=queue, MessageBody="no")

part("sessions survive a move and a failover, and a worker renews its session at another member")
east.run("account", "move", B, "--to", "west")
fails("InvalidClientTokenId", "", client("sts", east_url, session).get_caller_identity)
leader = cell.await_whole()
(WORK / "token").write_text(issuer.token(**{"https://aws.amazon.com/session_duration": 8}))
tools.start_worker(tools.environment(leader.api_url, AWS_ROLE_ARN=role, AWS_WEB_IDENTITY_TOKEN_FILE=str(WORK / "token")))
tools.expect_echo(client("lambda", gateway, session))
leader.kill()
leader = cell.await_active()
until("the worker renews its session", lambda: tools.audit(leader, "AssumeRoleWithWebIdentity"), 60)
tools.expect_echo(client("lambda", leader.api_url, pod))
client("events", leader.api_url, chained).list_rules()
tools.delete_role(client("iam", leader.api_url, root), "partner")
fails("InvalidClientTokenId", "", client("sts", leader.api_url, session).get_caller_identity)
