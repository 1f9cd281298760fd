"""A cell of three is upgraded under load, from the program that the argument names. Each version leads the other, and nothing is lost."""

import os
import pathlib
import re
import sys

import boto3
import cluster
import harness
import session_tools as tools
from cell_load import Load
from cell_members import Cell
from harness import equal, fails, part, until
from operator_commands import busbar, diagnose, run
from root_key_scene import await_encrypted, command, new_key, use

FORMER = sys.argv[1]
IS_FIRST_RELEASE = cluster.is_first_release(FORMER)
TENANT = harness.B


def verify():
    until("cell status succeeds", lambda: run(first, "cell", "status").returncode == 0)
    load.await_more()
    sts = boto3.client("sts", endpoint_url=first.api_url, region_name=harness.REGION, **credentials)
    equal(sts.get_caller_identity()["Account"], TENANT, "the tenant of the identity file")


def upgrade(member):
    part(f"{member.name} is upgraded")
    member.stop()
    load.await_more()
    member.program = cluster.BUSBAR
    member.start()
    verify()


def hand_over(member):
    part(f"{member.name} leads")
    busbar(member, "cell", "hand-over", member.name)
    cell.await_active([member])
    verify()


def refuse_iam(leader):
    part("IAM refuses changes while a member cannot read them")
    iam, refusal = leader.service("iam"), ("ServiceFailure", "upgrade all members")
    fails(*refusal, iam.create_user, UserName="ann")
    fails(*refusal, lambda: tools.make_role(iam, "job", harness.A))
    fails(*refusal, iam.create_policy, PolicyName="all", PolicyDocument=tools.allow())
    fails(*refusal, iam.create_open_id_connect_provider, Url="https://issuer.invalid")
    pipe = {"Source": harness.queue_arn(harness.A, "a"), "Target": harness.queue_arn(harness.A, "b"), "RoleArn": f"arn:aws:iam::{harness.A}:role/r"}
    fails("InternalException", refusal[1], leader.service("pipes").create_pipe, Name="p", **pipe)
    equal(iam.list_users()["Users"] + iam.list_roles()["Roles"] + iam.list_policies(Scope="Local")["Policies"], [])
    equal(leader.get(f"/iam/{harness.A}")["placeholderRoles"], "any")


def refuse_encryption(member, reason):
    part("encryption is refused while a member cannot read it")
    use(member, root_key)
    command(member, 1, reason, "encryption", "enable")
    verify()


root_key = new_key("root.key")
cell = Cell()
key = pathlib.Path(harness.WORK, "identities.key")
key.write_text("07" * 32)
for member in cell.members:
    member.program, member.has_root_key, member.has_admin_token = FORMER, not IS_FIRST_RELEASE, not IS_FIRST_RELEASE
    member.extra = {"identities": {"file": os.path.join(member.data, "identities.json"), "sealingKeyFile": str(key)}}
last = cell.start().await_active()
first, second = cell.others(last)
load = Load(cell.members)
output = busbar(last, "tenant", "add", TENANT, "--config", last._write_configuration(), executable=FORMER)
credentials = dict(re.findall(r"^(aws_\w+) = (.*)", output, re.MULTILINE))
verify()

upgrade(first)
diagnose(first)
busbar(first, "drain", says="Scope: node")
load.await_more()
busbar(first, "drain", "--cancel")
hand_over(first)
if IS_FIRST_RELEASE:
    refuse_iam(first)
    refuse_encryption(first, f"{last.name}: upgrade it first")
    equal(first.get("/encryption")["state"], "off")
    hand_over(last)
    refuse_encryption(first, "upgrade")
else:
    first.service("iam").create_user(UserName="ann")
    hand_over(last)
    equal([user["UserName"] for user in last.service("iam").list_users()["Users"]], ["ann"], "what the new leader wrote")
upgrade(second)
upgrade(last)

part("the upgraded cell is encrypted under load")
if IS_FIRST_RELEASE:
    for member in cell.members:
        use(member, root_key)
    busbar(first, "encryption", "enable", "--no-wait")
await_encrypted(cell.await_active())

part("the upgraded cell survives a crash")
leader = cell.await_active()
session = tools.assume(leader.service("sts"), tools.make_role(leader.service("iam"), "job", harness.A))
leader.kill()
load.await_more()
leader.start()
verify()
tools.client("events", first.api_url, session).list_rules()
equal(len(diagnose(first)["nodes"]), 3, "examined members")
print("figures", load.finish())
