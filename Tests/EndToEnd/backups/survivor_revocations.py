"""A survivor that has missed the last changes takes their revocations from the cell's bucket."""

import json
import pathlib
import subprocess
import time

from by_hand import ACCOUNT

# isort: split

import buckets
import cluster
import harness
from cell_members import Cell
from harness import check, equal, part, until

POLICY = pathlib.Path(harness.WORK, "policy.json")
POLICY.write_text(json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "sqs:PurgeQueue", "Resource": "*"}]}))


def has_all(member):
    view = leader.get("/cell")
    indexes = {one["name"]: one.get("lastIndex") for one in view["members"]}
    return indexes[member.name] == indexes[leader.name]


part("a member misses the removal of a guardrail and of a permission")
bucket, cell = buckets.Directory(), Cell()
for member in cell.members:
    member.extra["offsite"] = bucket.section(intervalSeconds=1)
leader = cell.start().await_active()
survivor = next(member for member in cell.members if member is not leader)
until("the leader serves", lambda: harness.page("/readyz", leader.admin_url)[0] == 200, 60)
leader.run("guardrail", "put", "removed", str(POLICY), "--attach", ACCOUNT)
leader.service("events").put_permission(Action="events:PutEvents", Principal="999988887777", StatementId="guest")
by_tag = {"Effect": "Allow", "Action": "sqs:*", "Resource": "*", "Condition": {"StringEquals": {"aws:ResourceTag/team": "a"}}}
leader.service("iam").create_policy(PolicyName="team", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [by_tag]}))
leader.service("sqs").create_queue(QueueName="tagged", tags={"team": "a"})
until("the survivor has that", lambda: has_all(survivor), 60)
survivor.kill()
stopped = time.time()
until("its log is behind by a second", lambda: time.time() > stopped + 2)
leader.run("guardrail", "remove", "removed")
leader.service("events").remove_permission(StatementId="guest")
leader.service("sqs").delete_queue(QueueUrl="tagged")
# Only a stop waits until the bucket has everything.
until("the backup is current", lambda: leader.get("/backup/offsite")["state"] == "current", 60)
leader.stop()
cell.kill()

part("it goes alone, after consent to the return of a deleted queue")
survivor.is_alone = True
command = [cluster.BUSBAR, "cell", "go-alone", "--config", survivor._write_configuration()]
result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)
check(result.returncode == 1 and "Gain: whoever a policy admits by the tag team=a" in result.stderr, result.stdout, result.stderr)
survivor.launch()
check(survivor.process.wait(120) != 0, "the node serves without consent")
result = subprocess.run([*command, "--yes"], capture_output=True, text=True, timeout=120, check=False)
check(result.returncode == 0 and f"carried forward from {bucket.url}" in result.stdout, result.stdout, result.stderr)
survivor.start()
until("it serves", lambda: harness.page("/readyz", survivor.admin_url)[0] == 200, 60)
equal(survivor.get("/guardrails")["guardrails"], [])
check("guest" not in survivor.service("events").describe_event_bus().get("Policy", ""))
