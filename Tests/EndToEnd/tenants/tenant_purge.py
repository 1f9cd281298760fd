"""`busbar tenant remove --purge` deletes the data of an account on all members of a cell, and of no other account."""

import json
import pathlib
import secrets
import subprocess

from by_hand import ACCOUNT

# isort: split
import cluster
import harness
from cell_members import Cell
from harness import check, equal, part, until

PURGED, REMOVED = "222233334444", "333344445555"
FULL, EMPTY = [1, 1, 1], [0, 0, 0]


def tenant(member, *arguments, status=0):
    command = [cluster.BUSBAR, "tenant", *arguments, "--config", member._write_configuration()]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL, check=False)
    equal(result.returncode, status, f"{arguments}: {result.stdout} {result.stderr}")
    return result


def add(member, account):
    key = json.loads(tenant(member, "add", account, "--json").stdout)
    return harness.patient_session(key["accessKeyId"], key["secretAccessKey"], region_name=harness.REGION)


def clients(member, session):
    return [session.client(service, endpoint_url=member.api_url) for service in ("sqs", "events")]


def fill(member, session):
    sqs, events = clients(member, session)
    sqs.send_message(QueueUrl=sqs.create_queue(QueueName="q")["QueueUrl"], MessageBody="hello")
    events.create_archive(ArchiveName="a", EventSourceArn=events.create_event_bus(Name="b")["EventBusArn"])


def counts(member, session):
    """The numbers of queues, archives and custom buses."""
    sqs, events = clients(member, session)
    buses = events.list_event_buses(NamePrefix="b")["EventBuses"]
    return [len(sqs.list_queues().get("QueueUrls", [])), len(events.list_archives()["Archives"]), len(buses)]


def await_leader(members):
    member = cell.await_active(members)
    until("the leader serves", lambda: harness.page("/readyz", member.admin_url)[0] == 200, 60)
    return member


part("a cell with three tenants")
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
sessions = {account: add(first, account) for account in (ACCOUNT, PURGED, REMOVED)}
for each in sessions.values():
    fill(first, each)

part("nothing changes without confirmation")
warning = tenant(first, "remove", PURGED, "--purge", status=1).stderr
check("- queues: 1" in warning and "Nothing was changed" in warning, warning)
equal(counts(first, sessions[PURGED]), FULL)

part("a purge on a standby is audited, and can be repeated")
tenant(cell.others(first)[0], "remove", PURGED, "--purge", "--yes")
repeated = tenant(first, "remove", PURGED, "--purge", "--yes").stderr
check("queues" not in repeated and "had no resources" in repeated, repeated)
lines = pathlib.Path(first.directory, "data/audit/audit.jsonl").read_text(encoding="utf-8").splitlines()
purges = [record for record in map(json.loads, lines) if record["eventName"] == "POST /purges"]
equal([record["requestParameters"] for record in purges], [{"account": PURGED}] * 2)

part("an account that was removed earlier")
tenant(first, "remove", REMOVED, "--yes")
check("- queues: 1" in tenant(first, "remove", REMOVED, "--purge", "--yes").stderr)

part("the next leader has only the data of the remaining account")
first.kill()
check("running node" in tenant(first, "remove", PURGED, "--purge", "--yes", status=1).stderr)
second = await_leader(cell.others(first))
equal(counts(second, sessions[ACCOUNT]), FULL)
for gone in (PURGED, REMOVED):
    equal(counts(second, add(second, gone)), EMPTY, gone)
