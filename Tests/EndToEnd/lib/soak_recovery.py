"""The soak test's action `recovery`: whatever has changed in an installation, a recovery works if its rehearsal has passed."""

import functools
import itertools
import os
import shutil
import signal
import sys
import time
import traceback
import urllib.error
import urllib.request
from datetime import UTC, datetime

import buckets
import namespaces
import soak_checks as checks
import soak_plan
from harness import check, equal
from installed_hosts import WORK
from recovery_scene import refused
from soak_audit import try_key
from soak_installation import ROOTS, TENANTS, Installation
from soak_offsite import Front
from soak_operator import Operator


def try_token(machine, token):
    request = urllib.request.Request("http://127.0.0.1:9090/cell", headers={"Authorization": f"Bearer {token}"})
    try:
        with machine.place, urllib.request.urlopen(request, timeout=20):
            return "accepted"
    except OSError as failure:
        return "refused" if isinstance(failure, urllib.error.HTTPError) and failure.code == 401 else str(failure)


class Changes:
    """A method for each kind in `soak_plan.CHANGES`. No kit is written anew, unless the change is about that."""

    def __init__(self, world, bucket):
        self.world, self.audit, self.kits = world, world.audit, {site: WORK / f"{site}.kit" for site in TENANTS}
        front = Front(bucket).settings
        self.access = f"--endpoint {front['endpoint']} --roots {front['roots']} --access-key-id {buckets.KEY_ID} --secret-file {bucket.folder}/bucket.secret"
        self.token = (world.at("hub").etc / "busbar/hub.admin.token").read_text().strip()
        for site in TENANTS:
            if site != "hub":
                world.at(site).run(f"busbar kit write {self.kits[site]}")
            world.at(site).run(f"busbar backup enable s3://backups/{site} {self.access}")

    def setting(self, site):
        """The second one needs a new leader."""
        number = self.world.number()
        network = f"[10.{number % 99}.0.0/16]"
        grant = f"{{accounts: [o-soak], networks: {network}, publicHosts: []}}"
        for name, value in {"maximumHops": str(5 + number % 4), "endpoints.allowedNetworks": network, "networks.soak": grant}.items():
            self.world.sites[site][-1].run(f"busbar config set {name} '{value}'")
            self.world.settings[site][name] = value

    def tenant(self, site):
        self.world.add_tenant(site, self.world.new_account())

    def label(self, edge):
        self.world.labels["shift"] = f"s{self.world.number()}"
        self.world.at("hub").run(f"busbar edge label {edge} shift={self.world.labels['shift']}")

    def revoke(self, what):
        world = self.world
        if what == "edge":
            machine = world.enroll_edge()
            world.at("hub").run(f"busbar edge revoke {machine.cell}")
            world.is_revoked(machine)
        else:
            world.add_tenant("hub", account := world.new_account())
            self.remove(account)

    def remove(self, account):
        world, key = self.world, self.world.keys.pop(account)
        equal(try_key(world.at("hub"), key, **world.address("hub")), "accepted")
        world.at("hub").run(f"busbar tenant remove {account} --yes --purge")
        del world.hosts[account]
        world.revoked[f"the key of {account}"] = lambda: try_key(world.at("hub"), key, **world.address("hub"))

    def join_again(self, site):
        hub, machine = self.world.at("hub"), self.world.sites[site][-1]
        former = Operator.copies(*machine.identity)
        if site == "shop":
            # Until the former edge CA is revoked, the command warns.
            self.await_rotations()
            hub.run("busbar edge revoke shop")
        token = hub.run("busbar edge invite --name shop" if site == "shop" else f"busbar cell invite {site}/{machine.name} --again").strip()
        machine.run(f"busbar join {token} --start")
        self.world.is_revoked(machine, former)
        if site == "shop":
            # The revocation has ended the credential of its kit.
            self.replace_kit(site)

    def rotate(self, subject):
        """The rotation of an intermediate CA goes on during the next steps."""
        hub, kit = self.world.at("hub"), self.kits["hub"]
        self.await_rotations()
        if subject == "root-key":
            hub.run("busbar rotate root-key --yes")
        elif subject == "admin-token":
            former, self.token = self.token, hub.run("busbar rotate admin-token --yes").strip()
            self.world.revoked[f"the admin token {former}"] = lambda: try_token(self.world.at("hub"), former)
        elif subject == "root-ca":
            self.rotate_root()
        else:
            hub.run(f"busbar rotate {subject} --kit {kit} --yes --no-wait")

    def rotate_root(self):
        hub, former = self.world.at("hub"), self.kits["hub"]
        self.kits["hub"] = WORK / f"hub-{self.world.number()}.kit"
        # The first stage lasts 90 s after all have followed.
        hub.run(f"busbar rotate root-ca --kit {former} --new-kit {self.kits['hub']} --yes", seconds=300)
        (WORK / "roots.new").write_text(ROOTS.read_text() + hub.run("busbar rotate show roots"))
        (WORK / "roots.new").rename(ROOTS)
        hub.run("busbar rotate root-ca --clients-ready --no-wait")
        self.await_rotations()
        # What the former root has signed is unknown now, and no longer revoked.
        for what, attempt in self.world.revoked.items():
            self.world.revoked[what] = lambda attempt=attempt: "refused" if "UNKNOWN_CA" in (outcome := attempt()) else outcome

    def await_rotations(self):
        def problems():
            status = "".join(self.world.at("hub").attempt("busbar rotate status")[1:])
            return [] if "No rotation is unfinished" in status else time.sleep(5) or [status]

        self.audit.wait(problems)

    def replace_kit(self, site):
        former, self.kits[site] = self.kits[site], WORK / f"{site}-{self.world.number()}.kit"
        self.await_rotations()
        self.world.at(site).run(f"busbar kit replace {self.kits[site]} --yes" + (f" --from {former}" if site == "hub" else ""))
        self.world.await_upload(site)
        refused(self.world.new_machine(site), f"busbar recover s3://backups/{site} --kit {former} {self.access} --rehearse", "kit was replaced")

    def replace_machine(self, site):
        """The leader's machine is lost."""
        world, lost = self.world, self.world.leader(site)
        world.sites[site].remove(lost)
        lost.kill()
        world.leader(site).run(f"busbar cell remove {lost.name}\nbusbar cell revoke {lost.name}")
        world.is_revoked(lost)
        world.grow()


class Recoveries(Changes):
    def perform(self, card):
        kind, variant = card.split(":")
        if kind in soak_plan.RECOVERIES:
            self.recover(kind, variant)
            self.settle()
        else:
            getattr(self, kind.replace("-", "_"))(variant)
            self.world.await_health()
            self.audit.traffic()

    def settle(self):
        self.audit.settle()
        self.audit.wait(self.audit.wrong_registry)
        equal(try_token(self.world.at("hub"), self.token), "accepted", "the present admin token")
        for site, settings in self.world.settings.items():
            equal({name: self.world.at(site).run(f"busbar config get {name}").strip() for name in settings}, settings, f"the settings of {site}")

    def note(self, site, text):
        """Leaves a message that no consumer takes."""
        sqs = self.world.client(TENANTS[site], "sqs")
        sqs.send_message(QueueUrl=sqs.create_queue(QueueName="notes")["QueueUrl"], MessageBody=text)

    def take_notes(self, site):
        sqs = self.world.client(TENANTS[site], "sqs")
        messages = sqs.receive_message(QueueUrl="notes", MaxNumberOfMessages=10, WaitTimeSeconds=20).get("Messages", [])
        for message in messages:
            sqs.delete_message(QueueUrl="notes", ReceiptHandle=message["ReceiptHandle"])
        return [message["Body"] for message in messages]

    def back_up(self, kind, site):
        """Returns the arguments of `recover` that name the backup, and the time before which it must lose nothing."""
        world, source = self.world, f"s3://backups/{site}"
        self.note(site, "in the backup")
        if kind == "until":
            world.add_tenant(site, account := world.new_account())
        world.wait("the kit is in force", lambda: world.at(site).ask("kit list").get("pending") == [])
        began = time.monotonic()
        if kind == "directory":
            leader, source = world.leader(site), WORK / f"backup-{world.number()}"
            leader.run(f"busbar backup /var/lib/busbar-backups/{site}/{source.name}")
            shutil.copytree(leader.root / f"lib/busbar-backups/{site}/{source.name}", source)
        world.await_upload(site)
        if kind == "until":
            source += f" --until {datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"
            world.await_upload(site)
            # Data goes back, and access does not.
            self.remove(account)
            self.revoke("edge")
        if kind in ("directory", "until"):
            self.note(site, "after the backup")
            # Labels do not go back: the other cell and the edge keep them.
            self.label("shop")
            world.await_upload(site)
        return source, began

    def recover(self, kind, site):
        world, lost = self.world, self.world.sites[site]
        source, began = self.back_up(kind, site)
        machine = world.new_machine(site)
        address = "" if site == "shop" else f"--address {machine.place.host}"
        command = f"exec 2>&1\nbusbar recover {source} --kit {self.kits[site]} {address} {'' if kind == 'directory' else self.access}"
        printed = machine.run(f"{command} --rehearse")
        check("The rehearsal has passed" in printed, printed)
        identities = {each: Operator.copies(*each.identity) for each in lost}
        if kind == "planned":
            machine.run(f"{command} --planned --start --yes")
            world.destroy(site)
        else:
            world.destroy(site)
            world.load.ledger.excuse([TENANTS[site]], began, time.monotonic())
            machine.run(f"{command} --start --yes")
        world.sites[site] = [machine]
        world.point_name()
        equal(self.take_notes(site), ["in the backup"])
        self.audit.traffic()
        for each, files in identities.items():
            world.is_revoked(each, files)
        world.grow()
        machine.run("busbar kit rehearsed")

    def finish(self):
        self.await_rotations()
        self.settle()
        for machine in self.audit.sites():
            self.audit.wait(functools.partial(self.diagnose, machine))

    def diagnose(self, machine):
        return time.sleep(2) or checks.wrong_diagnosis([], self.audit.findings([machine]))


def run(options):
    """Returns whether the run is clean."""
    world = Installation()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print(f"Seed {options.seed}. The logs are in {WORK}.")
    began, done = time.monotonic(), []
    try:
        bucket = buckets.KINDS[options.bucket[0]](*options.bucket[1:], host=namespaces.HUB)
        world.install()
        operator = Recoveries(world, bucket)
        world.begin_load()
        world.audit.traffic()
        for step in itertools.islice(soak_plan.recovery_steps(options.seed), options.steps):
            if done and options.minutes and time.monotonic() - began > 60 * options.minutes:
                break
            for card in step:
                done.append(card)
                print(f"{time.strftime('%T')} {card}")
                operator.perform(card)
        operator.finish()
        world.check_deaths()
        # It writes into the directory that a clean run removes.
        world.end()
        bucket.stop()
    except (Exception, KeyboardInterrupt):  # noqa: BLE001 (whatever ends the run, the report must follow)
        traceback.print_exc()
        for death in world.deaths():
            print(f"\nBefore that, {death}", file=sys.stderr)
        print(f"\nThe soak test failed with seed {options.seed}, in the last of these: {' '.join(done)}", file=sys.stderr)
        print(f"Repeat it with: deploy/test --soak {options.minutes or 10} --seed {options.seed} --actions recovery", file=sys.stderr)
        print(f"The logs are in {WORK}: commands.log, clients.log, and node.log of each machine.", file=sys.stderr)
        return False
    finally:
        world.end()
    seconds = time.monotonic() - began
    print(f"Clean: seed {options.seed}, {len(done)} changes and recoveries in {seconds / 60:.1f} minutes. CPU use: {sum(os.times()[:4]) / seconds:.2f} cores.")
    print("Acknowledged events:", ", ".join(f"{count} {outcome}" for outcome, count in world.load.ledger.totals().most_common()) + ".")
    return True
