"""A group goes back to before two accounts have moved. One returns to its data, and the plan says why the other does not."""

import datetime
import math
import re
import time

import installed_group
import pages
from group_recovery_scene import (
    MOVED,
    C,
    add,
    await_uploads,
    bucket,
    client,
    first,
    hosted,
    keep,
    kept,
    options,
    recover,
    second,
    tenants,
)
from guardrail_scene import policy
from harness import A, B, check, equal, fails, part, until
from installed_hosts import WORK
from recovery_scene import output

CELLS = installed_group.cell_names(2)


def plan(printed):
    return re.findall(r"^ *((?:Outage: |Loss: |Missing: |The later move ).*)", re.sub(r"\d+ (s|minutes) ago", "", printed), re.MULTILINE)


first.run(f"busbar init --address {first.place.host} --name {installed_group.NAME} --cells 2 --kit {WORK}/hub.kit --start")
first.run(f"busbar backup enable {bucket.url} {options}")
for account in (A, MOVED):
    add(account, "hub")
add(C, "hub", "--organization o-acme")
(WORK / "guardrail.json").write_text(policy(Action="sqs:PurgeQueue"))
first.run(f"busbar guardrail put no-purge {WORK}/guardrail.json --attach o-acme")
await_uploads(first)
second_of_moment = math.ceil(time.time())
moment = datetime.datetime.fromtimestamp(second_of_moment, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
until("the recovery point is over", lambda: time.time() > second_of_moment + 1.1)

part("two accounts move, one of them changes its IAM, and a third is added")
for account in (MOVED, C):
    first.run(f"busbar account move {account} --to hub-b")
keep(first, MOVED, "hub-b", "after the move")
client("iam", C, first, "hub-b").create_user(UserName="later")
add(B, "hub-b")
await_uploads(first)
first.kill()

part("the rehearsal and the recovery say so before anything changes")
rehearsed = plan(second.run(recover(second, f"--until {moment} --rehearse"), 300))
for text in (f"The later move of account {MOVED} to hub-b is undone", f"hub-b suspends account {C}:", f"hub-b serves account {B} without"):
    check(any(text in line for line in rehearsed), text, rehearsed)
status, _, asked = second.attempt(recover(second, f"--until {moment} --start"), 180)
equal((status, plan(asked), [*(second.etc / "busbar").glob("hub*")]), (64, rehearsed, []))

part("an interrupted recovery has the same plan for the accounts")
check(second.attempt(recover(second, f"--until {moment} --yes"), 300)[0] == 1)
printed = second.run(recover(second, f"--until {moment} --start --yes 2>&1"), 400)
equal([line for line in plan(printed) if "account" in line], [line for line in rehearsed if "account" in line])
equal(hosted(second, CELLS), {"hub": {A, MOVED}, "hub-b": {B, C}})
equal([kept(second, account, "hub") for account in (A, MOVED)], [{"early"}] * 2)
check(re.search(rf"{MOVED} .* hub +covered", grants := second.run("busbar tenant grants")), grants)

part("the cell that lacks an account's data acknowledges none of its events")
for account in (MOVED, C):
    check(re.search(f"suspended here, because another cell has their data.*{account}", printed), printed)
entry = {"EventBusName": "orders", "Source": "shop", "DetailType": "t", "Detail": "{}"}
fails("AccessDeniedException", "is in cell hub", client("events", C, second, "hub-b").put_events, Entries=[entry])

part("a later move is not undone by a repeated command")
second.run(f"busbar account move {MOVED} --to hub-b")
keep(second, MOVED, "hub-b", "after the second move")
check("is back in" not in output(second, recover(second, f"--until {moment} --start")))
equal(hosted(second, CELLS), {"hub": {A}, "hub-b": {B, C, MOVED}})

part("the manual's steps serve the data of the other account")
steps = re.search(r"^```sh\n(.*?)^```", pages.sections("docs/reference/recovery.md")["Accounts that have moved"], re.MULTILINE | re.DOTALL)[1]
*preparation, addition = steps.replace("111122223333", C).splitlines()
for line in preparation:
    second.run(line)
status, _, refusal = second.attempt(addition.replace("--organization o-acme", ""))
check(status == 1 and "--organization o-acme" in refusal, refusal)
tenants.update(installed_group.tenants(second.run(f"{addition} --json")))
equal(kept(second, C, "hub"), {"early"})
fails("AccessDenied", "guardrail no-purge", client("sqs", C, second, "hub").purge_queue, QueueUrl="kept")
