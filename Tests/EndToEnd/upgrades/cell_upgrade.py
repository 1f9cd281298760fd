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
from harness import equal, part, until
from operator_commands import busbar, diagnose, run

FORMER = sys.argv[1]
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


cell = Cell()
key = pathlib.Path(harness.WORK, "identities.key")
key.write_text("07" * 32)
for member in cell.members:
    member.program = FORMER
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
first.service("iam").create_user(UserName="ann")
hand_over(last)
equal([user["UserName"] for user in last.service("iam").list_users()["Users"]], ["ann"], "what the new leader wrote")
upgrade(second)
upgrade(last)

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
