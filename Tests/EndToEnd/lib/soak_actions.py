"""What the operator and the tenants do in the soak test, as the manual describes it. Each action checks its own effect."""

import json
import re
import secrets
import shutil
import time
import urllib.error

import cluster
import session_tools as tools
import soak_checks as checks
import soak_faults as faults
import soak_flows as flows
import soak_retained as retained
from harness import check, equal, fails, receive
from root_key_scene import new_key
from soak_load import FAILURES
from soak_machines import CERTS, WORK, succeeded, wait
from soak_plan import EDGES
from soak_world import ACCOUNTS, Client

ROVER, NOMAD, GUEST = ACCOUNTS["rover"], ACCOUNTS["nomad"], "999999999999"
BACKUP = WORK / "backup"
# Long enough for every flow to send during a condition.
SECONDS_OF_TRAFFIC = 5
ACTIONS = {}


def action(kind, *variants):
    """Registers a function for some variants of a kind, or for all."""

    def register(function):
        ACTIONS.update({(kind, variant): function for variant in variants or [None]})
        return function

    return register


def perform(operator, step):
    operator.step = step
    (ACTIONS.get((step.kind, step.variant)) or ACTIONS[step.kind, None])(operator, step)
    operator.saboteur.finish()


def other(cell):
    return "east" if cell == "west" else "west"


@action("fault")
def only_fault(operator, _):
    operator.disturb()


@action("move")
def move(operator, step):
    account = ACCOUNTS[step.variant]
    operator.move(account, other(operator.world.hosts[account]))


@action("subscriber")
def pause_subscribers(operator, step):
    operator.disturb()
    retained.pause(operator.load, SECONDS_OF_TRAFFIC, rewinds=step.variant == "rewind")


@action("subscriber", "stuck")
def stick_groups(operator, step):
    operator.disturb()
    retained.get_stuck(operator.load)


@action("add-twice")
def add_twice(operator, step):
    """The command must refuse. If it does not, the account has two hosts."""
    operator.disturb()
    operator.at(step.variant).ask("tenant", "add", ACCOUNTS[other(step.variant)])


@action("differ")
def move_to_other_settings(operator, step):
    """The move is refused, or everything works in the new cell. It must succeed once the setting is corrected."""
    world, north, home = operator.world, operator.at("north"), operator.world.hosts[ROVER]
    operator.disturb()
    north.stop()
    north.wipe(operator.at("east").ring.read_text())
    lacking = {"networks": {"endpoints": None}, "regions": {"regions": ["eu-west-1"]}, "encryption": {"encryption": None}}
    north.extra = world.settings(north) | lacking[step.variant]
    north._write_configuration()
    north.add_tenant(ACCOUNTS["north"])
    north.start()
    operator.await_gossip()
    result = operator.host_of(ROVER).ask("account", "move", ROVER, "--to", "north")
    if result.returncode:
        check(step.variant[:7].lower() in (result.stdout + result.stderr).lower(), "the refusal does not name the setting:", result)
        operator.audit.traffic(step.member)
        north.stop()
        north.extra = world.settings(north)
        north.start()
        operator.await_gossip()
        if step.variant == "encryption":
            north.run("encryption", "enable")
        operator.move(ROVER, "north")
    world.hosts[ROVER] = "north"
    state = json.loads(north.ask("encryption", "status", "--json").stdout)["state"]
    equal(state, "on", "the move exits with 0; the encryption of the account's new store")
    operator.audit.traffic(step.member)
    operator.move(ROVER, home)


@action("maintain", "backup")
def back_up(operator, step):
    shutil.rmtree(BACKUP, ignore_errors=True)
    machine = operator.at(step.cell)

    def is_done():
        if not BACKUP.exists() or machine.attempt("backup", "verify", BACKUP).returncode:
            shutil.rmtree(BACKUP, ignore_errors=True)
        return BACKUP.exists()

    operator.command(machine, "backup", BACKUP, is_done=is_done)
    machine.run("backup", "verify", BACKUP)


def create_key(operator, account):
    printed = operator.host_of(account).run("key", "create", "--principal", account)
    return tuple(re.findall(r"(?m)^aws_\w+ = (\S+)$", printed))


@action("restore")
def restore(operator, step):
    """After the backup, an account moves away or a key leaks. The operator repeats that before the restored cell starts."""
    world, load = operator.world, operator.load
    cell = "east" if step.variant == "single" else "west"
    machine, leaked = operator.at(cell), None
    has_move = step.variant == "moved" or (step.variant == "single" and step.cell == "east")
    if has_move:
        operator.move(ROVER, cell)
    else:
        leaked = create_key(operator, ACCOUNTS[cell])
    load.consuming.clear()
    time.sleep(SECONDS_OF_TRAFFIC)
    began = time.monotonic()
    back_up(operator, step._replace(cell=cell))
    if has_move:
        operator.move(ROVER, other(cell))
    else:
        machine.run("key", "delete", leaked[0])
    ring = operator.at("door").ring.read_text()
    for member in world.site(cell):
        member.kill()
    load.ledger.excuse([account for account, site in world.hosts.items() if site == cell], began, time.monotonic())
    for member in world.site(cell):
        member.wipe(ring)
    restored = machine.run("restore", BACKUP, "--yes")
    machine.run("promote", "--yes")
    # The restore has repeated the change if the bucket had it already.
    if has_move:
        if f"and are not hosted: {ROVER}" not in restored:
            machine.run("tenant", "remove", ROVER, "--yes")
    elif leaked[0] in machine.run("key", "list"):
        machine.run("key", "delete", leaked[0])
    for member in world.site(cell):
        member.launch()
    load.consuming.set()
    operator.recover()
    if has_move:
        operator.audit.check_hosts(step.member)
        operator.audit.traffic(step.member)
        # The account cannot return to a cell that has earlier data of it.
        machine.run("tenant", "remove", ROVER, "--yes", "--purge")
    else:
        operator.key_is_revoked(leaked)


@action("disaster")
def lose_site(operator, step):
    """All machines of a cell are destroyed under load. It comes back at other addresses, and nobody else is told."""
    world, load, offsite = operator.world, operator.load, operator.world.offsite
    cell = "east" if step.variant == "single" else "west"
    operator.disturb()
    follower = offsite.follow(cell) if step.variant == "followed" else None
    load.consuming.clear()
    time.sleep(2 * SECONDS_OF_TRAFFIC)
    reported = offsite.recovery_point(cell)
    lost, stopped = time.time(), time.monotonic()
    offsite.destroy(cell)
    began = time.monotonic()
    point = offsite.promote(cell, follower)
    check(point >= reported, "the cell reported the recovery point", reported, "but its copy has", point)
    check(point <= time.time(), "the recovery point", point, "is in the future")
    load.ledger.excuse([account for account, site in world.hosts.items() if site == cell], stopped - (lost - point), began)
    promoted = time.monotonic()
    for machine in world.site(cell):
        machine.launch()
    wait(f"{cell} serves", lambda: world.at(cell).responds("/readyz"))
    print(f"  {lost - point:.1f} s are lost. Restore and promotion took {promoted - began:.1f} s, the start {time.monotonic() - promoted:.1f} s.")
    load.consuming.set()
    operator.recover()


@action("recreate", "bus")
def recreate_buses(operator, _):
    """In the order of Terraform, while other accounts forward to them."""
    operator.disturb()
    owners = {account: operator.world.client(account, "events") for account in (ACCOUNTS["west"], ACCOUNTS["east"], ROVER)}
    # A bus takes direct puts before it has its rule, and version 0.5.0 drops those for a missing bus.
    with operator.load.paused([operator.load.flow(flows.Put)]):
        for events in owners.values():
            events.remove_permission(EventBusName="in", RemoveAllPermissions=True)
            events.remove_targets(Rule="all", EventBusName="in", Ids=["t"])
            events.delete_rule(Name="all", EventBusName="in")
            events.delete_event_bus(Name="in")
        time.sleep(SECONDS_OF_TRAFFIC)
        for account, events in owners.items():
            flows.open_bus(events, account)


@action("recreate")
def recreate(operator, step):
    operator.disturb()
    flow = operator.load.flow({"destination": flows.Destination, "pipe": flows.Pipe, "mapping": flows.Mapping}[step.variant])
    flow.delete()
    time.sleep(SECONDS_OF_TRAFFIC)
    flow.create()


def await_health(flow):
    def has_letters():
        records = [problem.get("health", {}) for problem in flow.command("map")["problems"]]
        return any(record.get("letters") and record["rule"].endswith(f"/{flow.name}") for record in records)

    wait(f"the health record of {flow.name} shows its letters", has_letters)


def await_letter(operator, flow):
    """A slip lasts until `busbar dlq` shows an event that it has hit."""
    began = time.monotonic()
    operator.disturb()
    time.sleep(SECONDS_OF_TRAFFIC)
    operator.recover()

    def is_shown():
        operator.audit.letters.read(operator.host_of(flow.origin))
        return operator.load.ledger.has_letter(flow, began)

    wait(f"{flow.name} has a kept letter", is_shown)
    await_health(flow)
    findings = json.loads(operator.host_of(flow.origin).ask("doctor", "--json").stdout)["findings"]
    check(any(finding["check"] == "keptLetters" for finding in findings), "doctor does not report the kept letters:", findings)


@action("slip", "typo")
def mistype_queue(operator, _):
    """The account moves with its letters before the target is corrected."""
    flow = operator.load.flow(flows.Bare)
    flow.put_target(Arn=f"{flow.target()}x")
    await_letter(operator, flow)
    operator.move(flow.origin, other(operator.world.hosts[flow.origin]))
    await_health(flow)
    flow.put_target()


@action("slip", "policy")
def withdraw_policy(operator, _):
    flow = operator.load.flow(flows.Guarded)
    sqs, url = operator.world.client(flow.destination, "sqs"), f"/{flow.destination}/{flow.sink}"
    attributes = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["Policy"])["Attributes"]
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": attributes["Policy"].replace(flow.origin, GUEST)})
    await_letter(operator, flow)
    sqs.set_queue_attributes(QueueUrl=url, Attributes=attributes)


@action("slip", "not-found", "expiry")
def break_endpoint(operator, step):
    flow = operator.load.flow(flows.Poisoned)
    flow.put_target(RetryPolicy={"MaximumEventAgeInSeconds": 60})
    operator.load.statuses[flow.origin, flow.sink] = 404 if step.variant == "not-found" else 503
    await_letter(operator, flow)
    flow.put_target()
    operator.load.statuses.clear()


@action("rotate", "root-key")
def rotate_root_key(operator, step):
    machines, key = operator.world.site(step.cell), new_key(f"root-{secrets.token_hex(4)}.key")
    for machine in machines:
        machine.extra["encryption"] = {"rootKey": key, "previousRootKeys": [machine.extra["encryption"]["rootKey"]]}
        machine._write_configuration()
    operator.command(operator.at(step.cell), "encryption", "rotate")
    operator.recover()
    for machine in machines:
        machine.extra["encryption"] = {"rootKey": key}
        machine._write_configuration()
    operator.at(step.cell).run("encryption", "status")


@action("rotate", "gossip-key")
def rotate_gossip_key(operator, _):
    """By hand, because each admin API is on the loopback of its machine."""
    machines = [operator.at(site) for site in ("west", "east", "north", "door")]
    old, new = machines[1].ring.read_text().split()[-1], secrets.token_hex(32)
    before = machines[0].run("cluster", "keys", "list")
    for ring in ([old, new], [new, old], [new]):
        for machine in machines:
            machine.ring.write_text("\n".join(ring) + "\n")
            operator.command(machine, "config", "reload")
    operator.recover()
    after = {machine.run("cluster", "keys", "list") for machine in machines}
    check(len(after) == 1 and before not in after, "the gossip keys were", before, "and are", after)


@action("rotate", "access-key")
def rotate_access_key(operator, _):
    old, machine = operator.world.keys[ROVER], operator.host_of(ROVER)
    operator.world.keys[ROVER] = create_key(operator, ROVER)
    operator.command(machine, "key", "delete", old[0], is_done=lambda: old[0] not in machine.run("key", "list"))
    operator.key_is_revoked(old)


@action("rotate", "webhook-secret")
def rotate_webhook_secret(operator, _):
    operator.disturb()
    flow = operator.load.flow(flows.Source)
    old = flow.secret
    flow.secret = flow.command("source", "rotate", "hook", "--overlap-seconds", "0")["Secret"]

    def attempt():
        try:
            flow.send("with a revoked secret", old)
        except FAILURES as failure:
            return "refused" if isinstance(failure, urllib.error.HTTPError) and failure.code == 401 else str(failure)
        return "accepted"

    operator.world.revoked["the last secret of the webhook source"] = attempt


@action("rotate", "tenant-key")
def rotate_tenant_key(operator, _):
    operator.disturb()
    flow = operator.load.flow(flows.Encrypted)
    kms = flow.client("kms")
    before = kms.generate_data_key(KeyId=flow.key, KeySpec="AES_256")
    kms.rotate_key_on_demand(KeyId=flow.key)
    equal(kms.decrypt(CiphertextBlob=before["CiphertextBlob"])["Plaintext"], before["Plaintext"], "an earlier data key")


def reaches_cell(world, cell):
    """After a partition, the gateway's connection can stay stalled for seconds longer than gossip does."""
    try:
        world.client(ACCOUNTS[cell], "events").list_rules()
    except FAILURES:
        return False
    return True


@action("suspend")
def suspend_tenant(operator, step):
    """The flows from and to the account stand still, and the audit after the step finds every acknowledged event."""
    account = ACCOUNTS[step.variant]
    operator.command(operator.host_of(account), "tenant", "suspend", account, "--reason", "soak test")
    operator.recover()
    operator.step = step._replace(fault=None)
    operator.await_gossip()
    wait("the gateway reaches the account's cell", lambda: reaches_cell(operator.world, operator.world.hosts[account]))
    fails("AccessDeniedException", "is suspended: soak test", operator.world.client(account, "events").list_rules)
    time.sleep(SECONDS_OF_TRAFFIC)
    operator.command(operator.host_of(account), "tenant", "resume", account)


@action("revoke", "iam-key")
def revoke_iam_key(operator, _):
    made = tools.make_user(operator.world.client(NOMAD, "iam"), f"user-{secrets.token_hex(4)}", "*")
    key = made["AccessKeyId"], made["SecretAccessKey"]
    operator.world.client(NOMAD, "sts", key).get_caller_identity()
    operator.command(operator.host_of(NOMAD), "iam", "key", "deactivate", key[0])
    operator.key_is_revoked(key)


@action("revoke", "tenant")
def purge_tenant(operator, step):
    """The same account returns in each round, and must find nothing of its earlier life."""
    machine = operator.at(step.cell)
    key = machine.add_tenant(GUEST)
    sqs = Client(machine, "sqs", key)
    equal(sqs.list_queues().get("QueueUrls", []), [], "the queues of a new tenant")
    sqs.send_message(QueueUrl=sqs.create_queue(QueueName="kept")["QueueUrl"], MessageBody="purge this")
    operator.command(machine, "tenant", "remove", GUEST, "--yes", "--purge")
    operator.key_is_revoked(key)


def replace_certificate(operator, machine):
    """Revokes the certificate of a stopped machine, and issues one for a new key. Returns copies of the former files."""
    files = [CERTS / f"{machine.name}.{suffix}" for suffix in ("pem", "key")]
    former = operator.copies(*files)
    cluster.revoke(machine)
    for file in files:
        file.unlink()
    operator.world.issue(machine)
    return former


@action("revoke", "certificate")
def revoke_certificate(operator, step):
    operator.disturb()
    machine = operator.at(step.cell)
    machine.stop()
    former = replace_certificate(operator, machine)
    machine.start()
    operator.certificate_is_revoked(machine.name, former)


@action("replace", "member", "member-data")
def replace_member(operator, step):
    world, lost = operator.world, operator.at("west")
    operator.disturb()
    lost.kill()
    lost.wipe()
    leader = world.leader()
    wait("the leader serves", lambda: leader.responds("/readyz"))
    leader.run("cell", "remove", lost.name)
    if step.variant == "member":
        former = replace_certificate(operator, lost)
        folder = WORK / f"joined-{secrets.token_hex(4)}"
        folder.mkdir()
        files = ["--certificate", CERTS / f"{lost.name}.pem", "--key", CERTS / f"{lost.name}.key", "--roots", CERTS / "ca.pem"]
        token = leader.run("cell", "invite").strip()
        succeeded(lost.attempt("join", token, "--config", folder / "west.yaml", "--data", lost.data, *files))
        lost.start()
        operator.certificate_is_revoked(lost.name, former)
    else:
        lost.start()
        leader.run("cell", "add", lost.name, lost.peer_address)


@action("replace", "edge")
def replace_edge(operator, _):
    """The edge is drained first, so nothing may be lost."""
    world, edge, account = operator.world, operator.at("shop"), ACCOUNTS["shop"]
    operator.disturb()
    own = [flow for flow in operator.load.flows if flow.origin == account]
    with operator.load.paused(own):
        edge.run("drain", "--wait", "300")
        sqs, names = world.client(account, "sqs"), ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
        for queue in ("inbox", "fleet"):
            options = {"QueueUrl": f"/{account}/{queue}", "AttributeNames": names}
            wait(f"{queue} is empty", lambda options=options: set(sqs.get_queue_attributes(**options)["Attributes"].values()) == {"0"})
        edge.kill()
        former = operator.copies(edge.data / "node.pem", edge.data / "node.key")
        operator.at("west").run("edge", "revoke", edge.name)
        world.keys[account] = edge.enroll(operator.at("west"), account)
        world.await_health()
        flows.furnish(world, account)
        for flow in own:
            flow.create()
    operator.certificate_is_revoked(edge.name, former)


@action("rollout", "change")
def roll_out(operator, _):
    fleet = operator.world.fleet
    operator.command(operator.at("west"), *fleet.next_revision(), "--no-wait")
    operator.recover()
    fleet.await_current()


@action("rollout", "offline")
def roll_out_to_absent_edge(operator, _):
    fleet = operator.world.fleet
    operator.disturb()
    with faults.killed(operator.at("shop")):
        operator.at("west").run(*fleet.next_revision(), "--no-wait")
        operator.saboteur.finish()
        fleet.await_current("mill")
    fleet.await_current()


@action("rollout", "bad")
def roll_out_bad_template(operator, _):
    """It fails only on an edge, and would delete the resources of the flows if it went on."""
    fleet, west = operator.world.fleet, operator.at("west")
    operator.disturb()
    west.run(*fleet.bad_revision(), "--no-wait")
    wait("the rollout stops", lambda: fleet.status().get("phase") == "stopped")
    check([edge["state"] for edge in fleet.status()["edges"]].count("failed") == 1, "more than the canary got it:", fleet.status())
    time.sleep(SECONDS_OF_TRAFFIC)
    west.run("fleet", "rollback", "edges", "--yes", "--no-wait")
    operator.recover()
    fleet.await_current()


@action("rollout", "full-queue")
def roll_out_without_a_full_queue(operator, _):
    fleet, sqs = operator.world.fleet, operator.world.client(ACCOUNTS["shop"], "sqs")
    operator.disturb()
    url = f"/{ACCOUNTS['shop']}/{fleet.spare_queue}"
    sqs.send_message(QueueUrl=url, MessageBody="keep this")
    operator.at("west").run(*fleet.next_revision(), "--no-wait")
    operator.recover()
    fleet.await_current()
    equal(receive(sqs, url)["Body"], "keep this")


@action("maintain", "hand-over")
def hand_over(operator, _):
    members = operator.world.members
    heir = members[members.index(operator.world.leader()) - 1]
    operator.command(operator.at("west"), "cell", "hand-over", heir.name, is_done=lambda: operator.world.leader() is heir)
    # A fault may depose the heir at once.
    check(operator.step.fault or operator.world.leader() is heir, heir.name, "does not lead")


@action("maintain", "restart")
@action("upgrade")
def restart(operator, step):
    """One machine at a time, the leader last."""
    world, site = operator.world, step.variant if step.kind == "upgrade" else step.cell
    operator.disturb()
    leader = world.leader()
    for machine in sorted(world.site(site), key=lambda machine: machine is leader):
        machine.program = cluster.BUSBAR
        succeeded(machine.attempt("config", "check", machine.file))
        if site == "west":
            machine.run("drain", "--node")
        machine.stop()
        machine.start()
        operator.recover()
    if step.kind == "upgrade" and site == "door":
        function = operator.load.flow(flows.Function)
        function.worker.terminate()
        function.worker.wait()
        function.start_worker()


@action("outage")
def outage(operator, step):
    """Traffic stalls until the doctor says so, on a machine that is not the cause."""
    world, audit = operator.world, operator.audit
    witness = operator.host_of(NOMAD) if step.variant == "tenant-key" else operator.at("west")
    if step.variant == "cell":
        cause = faults.partitioned(world.machines["east"])
    elif step.variant == "edge":
        cause = faults.frozen(world.machines[EDGES[step.cell == "east"]])
    elif step.variant == "quorum":
        cause = faults.killed(*(member for member in world.members if member is not witness))
    elif step.variant == "drain":
        cause = faults.drained(witness)
    else:
        cause = faults.disabled_key(operator.load.flow(flows.Encrypted))
    with cause:
        began = time.monotonic()
        time.sleep(SECONDS_OF_TRAFFIC)
        check(audit.ledger.stalled(began), "the outage stalls no flow")
        if step.variant == "tenant-key":
            log = operator.load.flow(flows.Log)
            fails("AccessDeniedException", log.encrypted.key, log.client("logs").filter_log_events, logGroupName=log.name)
        audit.wait(lambda: checks.wrong_diagnosis(audit.ledger.stalled(began), audit.findings([witness])))
