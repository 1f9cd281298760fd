"""`busbar tenant usage` counts once in a cell whose leader hands over and crashes, and reports 600 tenants."""

import csv
import json
import pathlib
import secrets
import subprocess

import by_hand  # noqa: F401

# isort: split
import clock
import cluster
import harness
from cell_members import Cell
from harness import check, equal, part, queue_arn, until

SHOP, MANY = "000011112222", [str(500_000_000_000 + number) for number in range(600)]


def tenant(member, *arguments, status=0):
    command = [cluster.BUSBAR, "tenant", *arguments, "--config", member._write_configuration()]
    result = subprocess.run(command, capture_output=True, text=True, timeout=120, stdin=subprocess.DEVNULL, check=False)
    equal(result.returncode, status, f"{arguments}: {result.stdout} {result.stderr}")
    return result


def report(member, *arguments):
    return json.loads(tenant(member, "usage", "--json", *arguments).stdout)


def counts(member):
    [row] = report(member, SHOP)["accounts"]
    return [row[name] for name in ("events", "deliveries", "messages", "bytes")]


def await_leader(members):
    member = cell.await_active(members)
    until("the leader serves", lambda: harness.page("/readyz", member.admin_url)[0] == 200, 60)
    return member


def client(member, service):
    return session.client(service, endpoint_url=member.api_url)


clock.avoid_midnight()
cell = Cell()
sealing_key = secrets.token_hex(32)
for one in cell.members:
    sealing = pathlib.Path(one.directory, "sealing")
    sealing.touch(0o600)
    sealing.write_text(sealing_key, encoding="utf-8")
    one.accounts = []
    one.extra = {"identities": {"file": f"{one.directory}/data/identities.json", "sealingKeyFile": str(sealing)}}
cell.start()
first = await_leader(cell.members)
key = json.loads(tenant(first, "add", f"{SHOP}=007", "--json").stdout)
session = harness.patient_session(key["accessKeyId"], key["secretAccessKey"], region_name=harness.REGION)

part("a rule, a pipe and a sender are counted, and a standby reports them")
sqs, events = client(first, "sqs"), client(first, "events")
for name in ("routed", "source", "piped"):
    harness.make_queue(sqs, SHOP, name)
cluster.route(events, SHOP, "default", "all", queue_arn(SHOP, "routed"))
role = f"arn:aws:iam::{SHOP}:role/pipe"
client(first, "pipes").create_pipe(Name="p", RoleArn=role, Source=queue_arn(SHOP, "source"), Target=queue_arn(SHOP, "piped"))
harness.put(events, *[harness.entry(1)] * 5)
size = len(harness.receive(sqs, "routed")["Body"])
sqs.send_message(QueueUrl="source", MessageBody="hello")
until("all is delivered", lambda: counts(first)[1] == 6, 30)
equal(counts(cell.others(first)[0]), [5, 6, 1, 5 * size + 5])

part("a hand-over loses nothing, and a crash nothing that was reported")
harness.put(events, harness.entry(1, source="none"))
first.run("cell", "hand-over")
second = await_leader(cell.others(first))
equal(counts(second), [6, 6, 1, 6 * size + 5])
cell.await_whole()
harness.put(client(second, "events"), harness.entry(1, source="none"))
expected = counts(second)
second.kill()
third = await_leader(cell.others(second))
equal([counts(third), expected], [[7, 6, 1, 7 * size + 5]] * 2)
until("the waiting messages cost something", lambda: report(third, SHOP)["accounts"][0]["storedByteHours"] > 0, 30)

part("many tenants, and one that is purged")
tenant(third, "add", *MANY)
tenant(third, "remove", SHOP, "--purge", "--yes")
printed = tenant(third, "usage", "--csv")
check("has not ended" in printed.stderr, printed.stderr)
rows = list(csv.DictReader(printed.stdout.splitlines()))
equal([row["account"] for row in rows], ["'" + account for account in [SHOP, *MANY]])
equal([rows[0][name] for name in ("name", "events", "deliveries")], ["'007", "7", "6"])
equal(tenant(third, "usage").stdout.splitlines()[-1].split()[:4], ["total", "7", "6", "1"])
daily = report(third, SHOP, MANY[-1], "--daily")
equal([sum(day["events"] for day in row["days"]) for row in daily["accounts"]], [7, 0])

part("the report of another cell, and mistakes")
file = pathlib.Path(harness.WORK, "other.json")
file.write_text(json.dumps(daily), encoding="utf-8")
check("already" in tenant(third, "usage", "--add", str(file), status=1).stderr)
file.write_text(json.dumps(daily | {"cells": ["other"]}), encoding="utf-8")
check("limited to some accounts" in tenant(third, "usage", "--add", str(file), status=1).stderr)
equal(report(third, SHOP, "--add", str(file))["accounts"][0]["events"], 14)
check("has no usage for 2001-01" in tenant(third, "usage", "--month", "2001-01").stderr)
for mistake in (["--month", "2027-13"], ["--csv", "--json"], ["1234"]):
    equal(tenant(third, "usage", *mistake, status=64).stdout, "")
equal(harness.page("/usage?moth=2027-01", third.admin_url)[0], 400)
