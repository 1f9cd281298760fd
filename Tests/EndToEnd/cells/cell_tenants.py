"""Accounts and keys follow the cell: what commands change on any member counts after a failover."""

import json
import os
import secrets
import subprocess
from concurrent.futures import ThreadPoolExecutor, as_completed

from by_hand import ACCOUNT

import boto3
import botocore.exceptions
import cluster
import harness
from admin_client import AdminClient, addition
from cell_members import Cell
from harness import check, equal, part, until

MANAGED, UNUSED = "600000000001", "600000000002"


def command(*arguments, status=0):
    """Runs a busbar command; returns what it prints, and what it remarks."""
    result = subprocess.run(
        [cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL,
    )
    equal(result.returncode, status, f"{arguments}: {result.stdout} {result.stderr} {cell.describe()}")
    return result.stdout, result.stderr


def tenant(member, *arguments, status=0):
    return command("tenant", *arguments, "--config", member._write_configuration(), status=status)


def queues(member, key):
    """The queues that a client with this key sees at the address of a member."""
    sqs = boto3.client(
        "sqs", endpoint_url=member.api_url, region_name=harness.REGION, aws_access_key_id=key[0],
        aws_secret_access_key=key[1],
    )
    return [url.rpartition("/")[2] for url in sqs.list_queues().get("QueueUrls", [])], sqs


def keys(member):
    """The ids of the tenant's keys, as a command on the machine of a member sees them."""
    return [key["id"] for key in json.loads(at(member, "key", "list", ACCOUNT, "--json"))["keys"]]


def at(member, *arguments):
    return command(*arguments, "--config", member._write_configuration())[0]


def write(member, value):
    """Replaces the identity file of a member, as configuration management does."""
    with open(member.file, "w", encoding="utf-8") as file:
        json.dump(value, file)


def reload(member, *options):
    """Reloads, whether or not something is refused."""
    words = [cluster.BUSBAR, "config", "reload", *options, "--config", member._write_configuration()]
    result = subprocess.run(words, capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)
    check(result.returncode in (0, 1), result.stdout, result.stderr)


def accounts():
    return {one["account"] for one in admin.call("/tenants")["tenants"]}


def is_refused(member, key):
    try:
        queues(member, key)
        return False
    except botocore.exceptions.ClientError as failure:
        return failure.response["Error"]["Code"] in ("InvalidClientTokenId", "UnrecognizedClientException")


part("a cell whose members have a sealing key, and no account yet")
cell = Cell()
sealing = secrets.token_hex(32)
for one in cell.members:
    one.accounts = []
    one.file, one.sealing = os.path.join(one.directory, "data/identities.json"), os.path.join(one.directory, "sealing")
    one.extra = {"identities": {"file": one.file, "sealingKeyFile": one.sealing}}
    with open(one.sealing, "w", encoding="utf-8") as text:
        text.write(sealing)
    os.chmod(one.sealing, 0o600)
cell.start()
first = cell.await_active()
until("the active member serves", lambda: harness.page("/readyz", first.admin_url)[0] == 200, 60)

part("a standby adds a tenant")
standby = cell.others(first)[0]
until("the standby has the state", lambda: standby.get("/cell/state")["revision"])
answer = json.loads(tenant(standby, "add", ACCOUNT, "--json")[0])
old = answer["accessKeyId"], answer["secretAccessKey"]
queues(standby, old)[1].create_queue(QueueName="kept")

part("a key that is deactivated on a standby stops working, and another standby activates it")
for one, verb in zip(cell.others(first), ["deactivate", "activate"]):
    at(one, "key", verb, old[0])
    at(first, "config", "reload")
    equal(is_refused(first, old), verb == "deactivate", verb)

part("a field changes alone")
admin = AdminClient(standby.admin_url)
at(standby, "account", "put", ACCOUNT, "--organization", "o-a1b2c3", "--quota", "connections=50")
at(first, "account", "put", ACCOUNT, "--quota", "queues=7")
equal([admin.call(f"/tenants/{ACCOUNT}")[field] for field in ("organization", "quotas")], ["o-a1b2c3", {"connections": 50, "queues": 7}])

part("an identity file that is written again removes no tenant of a command")
source = ["--identities", os.path.join(harness.WORK, "source.json")]
for account in (MANAGED, UNUSED):
    command("account", "put", account, *source)
made = [json.loads(command("key", "create", "--principal", MANAGED, "--json", *source, "--sealing-key-file", first.sealing)[0]) for _ in range(2)]
deleted, deactivated = ((key["accessKeyId"], key["secretAccessKey"]) for key in made)
with open(source[1], encoding="utf-8") as text:
    last_week = json.load(text)
for one in (standby, standby, *cell.others(standby)):
    write(one, last_week)
    at(one, "config", "reload")
    equal(accounts(), {ACCOUNT, MANAGED, UNUSED})
check(not is_refused(first, deleted) and not is_refused(first, deactivated))

part("no file brings back a revoked key")
at(standby, "key", "deactivate", deactivated[0])
command("key", "delete", deleted[0], *source)
command("account", "remove", UNUSED, *source)
with open(source[1], encoding="utf-8") as text:
    this_week = json.load(text)
for value, options in ((this_week, []), (last_week, []), (last_week, ["--overwrite", "--yes"]), (this_week, ["--yes"])):
    write(first, value)
    reload(first, *options)
    check(is_refused(standby, deleted) and is_refused(standby, deactivated), options)
equal(accounts(), {ACCOUNT, MANAGED})

part("all members start, although two of them have the file with the removed tenant")
cell.kill()
first = cell.start().await_active()
standby = cell.others(first)[0]
admin = AdminClient(standby.admin_url)
equal(accounts(), {ACCOUNT, MANAGED})
check(is_refused(standby, deleted) and is_refused(standby, deactivated))

part("the leader is killed while a program adds tenants through a standby, and each gets one key")
guests = [f"{700_000_000_000 + number}" for number in range(harness.rounds(4, long=16))]
with ThreadPoolExecutor(len(guests)) as pool:
    requests = [pool.submit(admin.call, "/tenants", addition(account)) for account in guests]
    next(as_completed(requests))
    first.kill()
    added = [request.result() for request in requests]
second = cell.await_active(cell.others(first))
[third] = cell.others(first, second)

part("after the active member was killed, the tenant's key works at another address")
equal(queues(third, old)[0], ["kept"], "queues")
check(ACCOUNT in tenant(second, "list")[0], second.name)

part("a stopped member does not take a revocation that the others would miss")
check("Run the command there" in command("key", "delete", old[0], "--config", first._write_configuration(), status=1)[1])

part("a key that was replaced does not come back with the former member")
first.start()
cell.await_whole()
reload(first)
for account, one in zip(guests, added):
    again = admin.call("/tenants", addition(account))
    equal((again["changed"], again["secretAccessKey"], again["tenant"]["keys"]), (False, one["secretAccessKey"], 1), account)
    check(admin.call("/tenants/remove", {"account": account})["changed"], account)
printed = at(second, "key", "create", "--principal", ACCOUNT)
at(second, "key", "delete", old[0])
check(is_refused(second, old), "the deleted key is in use")
second.run("cell", "hand-over", first.name)
until(f"{first.name} is active", lambda: first.is_active, 60)
until("the deleted key is refused", lambda: is_refused(third, old), 60)
[new] = keys(second)
check(new in printed and new != old[0], printed)

part("a member that was never active goes alone, and has the accounts of the cell")
cell.kill()
os.remove(third.file)
third.is_alone = True
command("cell", "go-alone", "--config", third._write_configuration())
equal(keys(third), [new], "keys")
third.start()
until("the lone node serves", lambda: harness.page("/readyz", third.admin_url)[0] == 200, 60)
check(is_refused(third, old), "the deleted key is in use")
