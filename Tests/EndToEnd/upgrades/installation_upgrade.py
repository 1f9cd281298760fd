"""An installation that `init` and `join` of the earlier release have made is upgraded under load, apart from its edge, and is then recovered."""

import re
import shutil
import time
from datetime import datetime

import buckets
import namespaces
from harness import check, equal, part
from installed_hosts import USER, WORK
from recovery_scene import refused
from soak_installation import TENANTS, Installation

# A certificate is renewed after a third of this.
SECONDS = 120


def back_up(machine):
    """In the file of each member."""
    secret = machine.etc / "busbar/bucket.secret"
    shutil.copy(bucket.folder / "bucket.secret", secret)
    shutil.chown(secret, USER)
    with machine.file.open("a") as file:
        file.write(f"offsite:\n  url: s3://backups/{machine.cell}\n  endpoint: {bucket.endpoint}\n")
        file.write(f"  credentials: {{id: {buckets.KEY_ID}, secretFile: /etc/busbar/bucket.secret}}\n")


def upgrade(machine):
    part(f"{machine.name} is upgraded")
    machine.stop()
    machine.is_former = False
    machine.run(f"systemctl start busbar@{machine.cell}")
    world.await_health()
    audit.traffic()


def lead(member):
    """Commands run on the leader, so they are of its release."""
    if world.leader() is not member:
        member.run(f"busbar cell hand-over {member.name}")
    world.sites["hub"].sort(key=lambda machine: machine is not member)


def certificates():
    return {machine: machine.identity[0].read_text() for machine in world.machines.values()}


def await_renewals(before):
    audit.wait(lambda: [f"{machine.name} has not renewed" for machine, text in certificates().items() if text == before[machine]])


def operate(leader, invitation):
    """Redeems an edge's token that the former leader has printed, and returns one for the next."""
    part(f"{leader.name} leads, and renews, grants, enrolls and revokes")
    lead(leader)
    before = certificates()
    world.add_tenant("east", world.new_account())
    grants = leader.run("busbar tenant grants")
    equal(set(re.findall(r"^(\d{12}) +- +east", grants, re.MULTILINE)), {account for account, site in world.hosts.items() if site == "east"}, grants)
    # The command `join` is of the other release than the leader.
    kiosk = world.enroll_edge(invitation, is_former=not leader.is_former)
    leader.run(f"busbar edge revoke {kiosk.cell}")
    world.is_revoked(kiosk)
    await_renewals(before)
    audit.traffic()
    audit.wait(audit.revocations)
    check(world.leader() is leader, "the leader has changed meanwhile")
    return world.invite_edge()


def lose_and_recover(site):
    part(f"{site} is lost, and recovered with the kit of the earlier release")
    sqs = world.client(TENANTS[site], "sqs")
    sqs.send_message(QueueUrl=sqs.create_queue(QueueName="kept")["QueueUrl"], MessageBody="before the loss")
    world.await_upload(site)
    world.destroy(site)
    stop = time.monotonic()
    machine = world.new_machine(site, is_former=False)
    printed = machine.run(f"busbar recover s3://backups/{site} --kit {WORK}/{site}-former.kit --address {machine.place.host} --start --yes")
    point = datetime.fromisoformat(re.search(r"recovery point is (\S+)\.", printed)[1]).timestamp()
    world.load.ledger.excuse([TENANTS[site]], point - time.time() + time.monotonic(), stop)
    world.sites[site] = [machine]
    world.point_name()
    equal(world.client(TENANTS[site], "sqs").receive_message(QueueUrl="kept", WaitTimeSeconds=20)["Messages"][0]["Body"], "before the loss")
    audit.traffic()


part("the earlier release makes a hub of three, a further cell and an edge")
world = Installation(is_former=True)
audit, bucket = world.audit, buckets.MinIO(host=namespaces.HUB)
world.install(f"--certificate-seconds {SECONDS}", back_up)
first, second, third = world.sites["hub"]
first.run(f"busbar kit write {WORK}/hub-former.kit --from {WORK}/hub.kit")
world.at("east").run(f"busbar kit write {WORK}/east-former.kit")
world.begin_load()
audit.traffic()
lead(third)
invitation, cell_token = world.invite_edge(), third.run("busbar cell invite --new-cell north").strip()

upgrade(first)
invitation = operate(first, invitation)

part("the upgraded leader redeems a cell's token of the earlier release, and revokes that node")
north = world.new_machine("north")
north.run(f"busbar join {cell_token}")
first.run("busbar cell revoke north/north-1 --yes")
world.is_revoked(north)

# Once a majority is upgraded, the last member may be unfit to lead.
invitation = operate(third, invitation)
refused(world.new_machine("north"), f"busbar join {cell_token}", "token")

upgrade(second)
for machine in (third, world.at("east")):
    upgrade(machine)
part("the upgraded cell has what both leaders did")
kiosk = world.enroll_edge(invitation)
first.run(f"busbar edge revoke {kiosk.cell}")
world.is_revoked(kiosk)
audit.settle()
equal(audit.wrong_registry(), [])

lose_and_recover("east")
lose_and_recover("hub")
part("the recovered hub renews the edge of the earlier release, and what was revoked stays so")
await_renewals(certificates())
audit.traffic()
audit.check_hosts(None)
audit.wait(audit.revocations)
audit.wait(audit.wrong_registry)
print(dict(world.load.ledger.totals()))
world.end()
