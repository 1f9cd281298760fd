"""An unfit member does not lead while a fitter one can, and costs no data if it has to."""

import json
import shutil
import signal
import subprocess
import time
import uuid
from pathlib import Path

from by_hand import ACCOUNT

# isort: split

import clock
import cluster
import harness
from cell_members import Cell
from harness import check, equal, part, until


def command(member, status, text, *arguments):
    line = [cluster.BUSBAR, *arguments, "--admin", member.admin_url]
    result = subprocess.run(line, capture_output=True, text=True, timeout=90, check=False)
    check(result.returncode == status and text in result.stdout + result.stderr, result)
    return result.stdout


def boot(*members):
    """Starts members as on separate machines that were just switched on."""
    for member in members:
        boot_id = Path(member.directory, "boot")
        boot_id.write_text(str(uuid.uuid4()), encoding="ascii")
        with harness.variables(CLOCK_BOOT=str(boot_id)):
            clocks[member].launch(member)
    for member in members:
        until(f"{member.name} lives", member._is_serving, 60)


def await_leader(*members):
    return cell._until("the expected member serves", lambda: next((m for m in members if m.view().get("serving")), None), 60)


def await_causes(observer, member, *expected):
    def causes():
        found = (m.get("unfit") for m in observer.view().get("members", []) if m["name"] == member.name)
        return [[problem["cause"] for problem in problems] for problems in found if problems is not None]

    cell._until(f"{member.name} has the causes {expected}", lambda: causes() == [list(expected)], 60)


def expect_messages(member):
    """All messages are there, and their times are not those of the wrong clock."""
    sqs, bodies = member.service("sqs"), {}
    while messages := sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=10, AttributeNames=["All"]).get("Messages"):
        bodies.update({message["Body"]: message["ReceiptHandle"] for message in messages})
        check(abs(int(messages[0]["Attributes"]["SentTimestamp"]) / 1000 - time.time()) < 1800, messages[0])
    equal(len(bodies), 20, "messages")
    for handle in bodies.values():
        sqs.change_message_visibility(QueueUrl=queue, ReceiptHandle=handle, VisibilityTimeout=0)


cell = Cell()
clocks = {member: clock.Own(f"clock-{member.name}") for member in cell.members}
boot(*cell.members)
first = await_leader(cell.await_whole())
second, third = cell.others(first)
client = first.service("sqs")
queue = client.create_queue(QueueName="q", Attributes={"MessageRetentionPeriod": "3600"})["QueueUrl"]
for number in range(20):
    client.send_message(QueueUrl=queue, MessageBody=str(number))

part("a standby that has just stopped is missed at once")
second.signal(signal.SIGSTOP)
command(first, 1, "The cell stops when one more node fails", "cell", "status")
second.signal(signal.SIGCONT)
cell.await_whole()
second.stop()
command(third, 1, f"{second.name} has", "cell", "hand-over", second.name)
command(first, 1, "The cell stops when one more node fails", "cell", "status")
boot(second)
cell.await_whole()

part("hand-over returns when the successor serves")
command(first, 0, f"{second.name} is now the leader", "cell", "hand-over", second.name)
check(second.view()["serving"], second.view())

part("a leader whose clock jumps hands over, and does not get the leadership back")
clocks[second].set_ahead(7200)
leader = await_leader(first, third)
cell._until("the former leader restarts", lambda: second.view().get("takeovers") == 0, 60)
await_causes(leader, second, "clock")
cell.await_whole()
command(leader, 1, f"{second.name} is unfit to lead (clock): its clock is", "cell", "status")
command(leader, 1, "unfit to lead", "cell", "hand-over", second.name)
equal(second.metrics()['busbar_cell_unfit{cause="clock"}'], 1)

part("it leads when the only other member has a full disk, and nothing expires")
[full] = cell.others(leader, second)
full.stop()
full.extra = {"store": {**full.configuration["store"], "minimumFreeMegabytes": shutil.disk_usage(full.data).total >> 20}}
boot(full)
await_causes(second, full, "disk")
leader.kill()
expect_messages(await_leader(second))
equal(full.said("the member serves as the leader"), 0, "takeovers of the full member")

part("nor after a power failure, from which its clock returns further ahead")
cell.kill()
clocks[second].set_ahead(14400)
boot(second, full)
expect_messages(await_leader(second))

part("a fit member that returns takes over")
boot(leader)
expect_messages(await_leader(leader))
clocks[second].set_ahead(0)
full.stop()
full.extra = {}
boot(full)
for one in (second, full):
    await_causes(leader, one)
leader = await_leader(cell.await_whole())
command(leader, 0, "The cell goes on when any one node fails.", "cell", "status")

part("a member knows that its certificate is revoked")
revoked = cell.others(leader)[0]
cluster.revoke(revoked)
await_causes(revoked, revoked, "certificate")
cell.kill()

part("a node that starts without an account keeps the events that wait for its function")
shutil.rmtree(leader.data)
leader.is_alone = True
leader.start()
events = leader.service("events")
cluster.route(events, ACCOUNT, "default", "r", f"arn:aws:lambda:{harness.REGION}:{ACCOUNT}:function:f")
event = events.put_events(Entries=[{"Source": "shop", "DetailType": "t", "Detail": "{}"}])["Entries"][0]["EventId"]
for accounts, reason in ((["444455556666"], "does not serve account"), ([ACCOUNT, "444455556666"], '"outcome": "waiting"')):
    leader.stop()
    leader.accounts = accounts
    cluster.renew([leader])
    leader.start()
    until("the node serves", lambda: harness.page("/readyz", leader.admin_url)[0] == 200, 60)
    if ACCOUNT not in accounts:
        leader.run("config", "reload", "--yes")
        leader.stop()
        leader.start()
        until("the node serves", lambda: harness.page("/readyz", leader.admin_url)[0] == 200, 60)
    until(reason, lambda reason=reason: reason in json.dumps(leader.get(f"/explain/{event}")), 60)
