"""Upgrades two cells on three machines, and an edge, as docs/operations/upgrades.md says. A tenant of hub-b and the edge exchange events meanwhile.

Access keys of the configuration, of the identity file and of IAM are in use all the time, and one of each kind is revoked.
"""

import itertools
import json
import os
import re
import sys
import threading
import time
import urllib.request

import cluster
import harness
import installed_group
import namespaces
import pages
from botocore.exceptions import BotoCoreError, ClientError
from harness import B, check, equal, part, until
from installed_group import Host, client, eventually
from installed_hosts import WORK

EDGE, CONFIGURED = "777788889999", "555566667777"
MANUAL = pages.read("docs/operations/upgrades.md")


def install(program):
    """Stands in for the package. Running nodes keep their program."""
    (WORK / "bin/busbar").unlink()
    (WORK / "bin/busbar").symlink_to(os.path.abspath(program))


def command(start):
    """The line of the manual that begins so."""
    return re.search(rf"^ *(?:\$ )?(sudo {start}.*)$", MANUAL, re.MULTILINE)[1]


class Side:
    """A tenant that sends numbered events to the other one, and collects those that it gets."""

    def __init__(self, account, other, key, place, url):
        self.place, self.account, self.acknowledged, self.received = place, account, set(), set()
        with place:
            self.events, self.sqs = (client(name, key, first, url, attempts=10) for name in ("events", "sqs"))
            own = {"StringEquals": {"aws:SourceAccount": account}}
            grant = {"Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage", "Condition": own}
            policy = {"Version": "2012-10-17", "Statement": [grant | {"Resource": harness.queue_arn(account, "inbox")}]}
            self.queue = self.sqs.create_queue(QueueName="inbox", Attributes={"Policy": json.dumps(policy)})["QueueUrl"]
            self.events.put_permission(Action="events:PutEvents", Principal=other, StatementId="other")
            cluster.route(self.events, account, "default", "in", harness.queue_arn(account, "inbox"), json.dumps({"source": [other]}))
            bus = f"arn:aws:events:{harness.REGION}:{other}:event-bus/default"
            cluster.route(self.events, account, "default", "out", bus, json.dumps({"source": [account]}))

    def begin(self):
        # A thread stays in the network in which it has started.
        with self.place:
            self.sender, receiver = (threading.Thread(target=work, daemon=True) for work in (self._send, self._receive))
            self.sender.start()
            receiver.start()

    def _send(self):
        for number in itertools.count():
            if is_over.wait(0.05):
                return
            try:
                response = self.events.put_events(Entries=[{"Source": self.account, "DetailType": "n", "Detail": json.dumps({"number": number})}])
            except (BotoCoreError, ClientError) as failure:
                print(f"event {number} of {self.account} is not acknowledged: {failure}")
                continue
            if response["FailedEntryCount"] == 0:
                self.acknowledged.add(number)

    def _receive(self):
        while True:
            try:
                messages = self.sqs.receive_message(QueueUrl=self.queue, MaxNumberOfMessages=10, WaitTimeSeconds=1).get("Messages", [])
                self.received.update(json.loads(message["Body"])["detail"]["number"] for message in messages)
                # One by one, a consumer on a busy machine would fall behind for good.
                if entries := [{"Id": str(index), "ReceiptHandle": one["ReceiptHandle"]} for index, one in enumerate(messages)]:
                    self.sqs.delete_message_batch(QueueUrl=self.queue, Entries=entries)
            except (BotoCoreError, ClientError) as failure:
                print(f"{self.account} cannot receive: {failure}")


class Keys:
    """Calls with keys that must work, and with keys that must not."""

    def __init__(self):
        self.valid, self.revoked, self.wrong, self.rounds = {}, {}, [], 0

    def add(self, kind, valid, revoked):
        with third.place:
            for keys, (key, secret) in ((self.valid, valid), (self.revoked, revoked)):
                keys[kind] = key, client("sts", {"accessKeyId": key, "secretAccessKey": secret}, first)

    @staticmethod
    def works(sts):
        """None if the call does not tell."""
        try:
            return bool(sts.get_caller_identity())
        except ClientError as failure:
            return False if failure.response["Error"]["Code"] == "InvalidClientTokenId" else None
        except BotoCoreError:
            return None

    def expect(self, keys, outcome):
        with third.place:
            for kind, (_, sts) in keys.items():
                until(f"the key of {kind} {'works' if outcome else 'is refused'}", lambda sts=sts: self.works(sts) is outcome, 60)

    def watch(self):
        while not is_over.wait(0.5):
            for keys, outcome in ((self.valid, False), (self.revoked, True)):
                self.wrong += [(kind, outcome) for kind, (_, sts) in keys.items() if self.works(sts) is outcome]
            self.rounds += 1


def declare(*names):
    """Gives the configurations of the first cell an account with these keys."""
    keys = [{"id": name, "secret": f"the-secret-of-{name}"} for name in names]
    for host in hosts:
        file = host.etc / "busbar/hub.yaml"
        text = re.sub(r"(?m)^accounts: .*\n", "", file.read_text())
        file.write_text(f"{text}accounts: {json.dumps([{'id': CONFIGURED, 'keys': keys}])}\n")
        host.run("busbar config reload --config /etc/busbar/hub.yaml")


def make_keys():
    keys = Keys()
    first.run(f"busbar tenant grant {CONFIGURED} --config /etc/busbar/hub.yaml")
    declare("AKIAKEPT", "AKIAGONE")
    declare("AKIAKEPT")
    keys.add("configuration", *((name, f"the-secret-of-{name}") for name in ("AKIAKEPT", "AKIAGONE")))
    user = f"arn:aws:iam::{B}:user/ann"
    first.run(f"busbar principal put {user}")
    made = [tuple(re.findall(r"= (\S+)", first.run(f"busbar key create --principal {user}"))) for _ in range(2)]
    first.run(f"busbar key deactivate {made[1][0]}\nbusbar config reload")
    keys.add("operator", *made)
    with third.place:
        iam = client("iam", key, first, attempts=10)
        iam.create_user(UserName="bob")
        made = [(one["AccessKeyId"], one["SecretAccessKey"]) for one in (iam.create_access_key(UserName="bob")["AccessKey"] for _ in range(2))]
    first.run(f"busbar iam key deactivate {made[1][0]}")
    keys.add("iam", *made)
    keys.expect(keys.valid, True)
    keys.expect(keys.revoked, False)
    return keys


def await_traffic():
    """Waits until events that are sent from now on have arrived in both directions."""
    for sender, receiver in ((tenant, shop), (shop, tenant)):
        last = max(sender.acknowledged.copy(), default=0)
        until(f"new events of {sender.account} arrive", lambda r=receiver, n=last: max(r.received.copy(), default=0) > n + 20, 120)


def record():
    token = first.run("busbar rotate show admin-token --config /etc/busbar/hub.yaml").strip()
    request = urllib.request.Request("http://127.0.0.1:9090/group", headers={"Authorization": f"Bearer {token}"})
    with first.place, urllib.request.urlopen(request, timeout=60) as response:
        return json.load(response).get("record")


part("the last release makes a group and an edge")
first, second, third = hosts = installed_group.prepare(3)
install(sys.argv[1])
first.run(f"busbar init --address {first.place.host} --name {installed_group.NAME} --cells 2 --start", 180)
for host in (second, third):
    host.run(f"busbar join {first.run('busbar cell invite').strip()} --start", 180)
eventually("every cell can lose a member", lambda: first.attempt("busbar cell status")[0])
key = installed_group.tenants(first.run(f"busbar tenant add {B} --json --config /etc/busbar/hub-b.yaml"))[B]
edge = Host(namespaces.Place(4))
enrolled = edge.run(f"busbar join {first.run(f'busbar edge invite --account {EDGE} --name shop').strip()} --start")
shop_key = dict(zip(("accessKeyId", "secretAccessKey"), re.findall(r"AWS_\w+=(\S+)", enrolled), strict=True))
is_over = threading.Event()
tenant = Side(B, EDGE, key, third.place, installed_group.URL)
shop = Side(EDGE, B, shop_key, edge.place, "http://127.0.0.1:8080")
keys = make_keys()
tenant.begin()
shop.begin()
with third.place:
    watcher = threading.Thread(target=keys.watch, daemon=True)
    watcher.start()
await_traffic()

install(cluster.BUSBAR)
for number, host in enumerate(hosts, 1):
    part(f"machine {number} is upgraded")
    equal(host.run(command("busbar cell restart"), 300).splitlines(), ["Restarted busbar@hub.", "Restarted busbar@hub-b."])
    equal(host.run(command("busbar cell restart")).count("already runs"), 2)
    await_traffic()

part("the edge is upgraded")
check("Restarted" in edge.run(command("busbar cell restart"), 300))
await_traffic()

part("one list has all keys")
listed = {one["id"]: (one["origin"], one["isActive"]) for one in json.loads(first.run("busbar key list --json"))["keys"]}
equal([listed[name] for name, _ in keys.valid.values()], [(kind, True) for kind in keys.valid])
equal([listed.get(name) for name, _ in keys.revoked.values()], [None, ("operator", False), ("iam", False)])
keys.expect(keys.valid, True)
equal(keys.wrong, [], f"wrong responses in {keys.rounds} rounds")

for source, cell in (("hub-b", "hub"), ("hub", "hub-b")):
    part(f"the tenant moves to {cell}, and the edge follows it")
    first.run(f"busbar account move {B} --to {cell} --config /etc/busbar/{source}.yaml", 180)
    moved = time.monotonic()
    await_traffic()
    print(f"events flow after {time.monotonic() - moved:.0f} s")

part("nothing is lost, and the group has its record")
is_over.set()
for sender, receiver in ((tenant, shop), (shop, tenant)):
    sender.sender.join()
    eventually(f"all events of {sender.account} arrive", lambda s=sender, r=receiver: sorted(s.acknowledged - r.received.copy()), 180)
    print(f"{sender.account}: {len(sender.acknowledged)} events")
watcher.join()
equal([kind for kind, has_worked in keys.wrong if has_worked], [], "revoked keys that have worked")
found = until("the group has its record", record, 120)
equal([(cell["name"], cell["state"]) for cell in found["cells"]], [("hub", "active"), ("hub-b", "active")])
equal([(machine["name"], machine["cells"]) for machine in found["machines"]], [(f"hub-{number}", ["hub", "hub-b"]) for number in (1, 2, 3)])
for host in (*hosts, edge):
    printed = host.run(command("busbar doctor"))
    check("No problems found." in printed, printed)

part("one command revokes each kind of key, also while its account moves")
move = first.start(f"busbar account move {B} --to hub")
for name, _ in reversed(keys.valid.values()):
    second.run(f"busbar key deactivate {name}")
equal(move.wait(180), 0)
for host in hosts:
    host.run("busbar config reload")
keys.expect(keys.valid | {f"{kind}, earlier": one for kind, one in keys.revoked.items()}, False)
