"""Messages pass from Mosquitto through sources to a queue, and through destinations back, in both versions of MQTT: `mqtt_faults.py FAULT`.

The broker repeats only what Busbar has not acknowledged, so a message that never arrives was acknowledged and lost.
"""

import by_hand  # noqa: F401

# isort: split
import contextlib
import itertools
import json
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster
import harness
import namespaces
import session_tools as tools
from cell_members import Cell
from harness import A, B, check, equal, part, until
from mosquitto import VERSIONS, Broker
from operator_commands import busbar
from source_scene import Tenant

BURST, LONGEST_STREAM = 200, 3_000


class Traffic:
    """Numbered messages, with a source, a destination and a subscriber for each version."""

    def __init__(self):
        self.broker = Broker(Path(harness.WORK, "broker"), tls=True, users={"busbar": "the-password"}).start()
        self.subscribers = {version: self.broker.subscribe(f"out/{version}") for version in VERSIONS}
        self.sent, self.first_new, self.received = 0, 0, {version: set() for version in VERSIONS}

    def grant(self, account):
        return {"brokers": [{"url": self.broker.url, "accounts": [account], "authorities": str(self.broker.authorities)}]}

    def command(self, *arguments):
        variables = tools.environment(self.tenant.url, AWS_ACCESS_KEY_ID=self.tenant.key[0], AWS_SECRET_ACCESS_KEY=self.tenant.key[1])
        return json.loads(busbar(None, *arguments, "--json", env=variables))

    def create(self, tenant):
        self.tenant, password = tenant, Path(harness.WORK, "password")
        password.write_text("the-password")
        self.queue = tenant.inbox("inbox", {"source": [{"prefix": "mqtt."}]})
        for version in VERSIONS:
            name, access = f"v{version}", ["--url", self.broker.url, "--protocol", version, "--username", "busbar", "--password-file", password]
            arn = self.command("destination", "create", name, *access, "--topic", f"out/{version}")["Arn"]
            tenant.events.put_rule(Name=name, EventPattern=json.dumps({"detail": {"topic": [f"in/{version}"]}}))
            targets = [{"Id": "t", "Arn": arn, "RoleArn": f"arn:aws:iam::{tenant.account}:role/mqtt", "InputPath": "$.detail.payload"}]
            equal(tenant.events.put_targets(Rule=name, Targets=targets)["FailedEntryCount"], 0)
            self.command("source", "create", name, "--kind", "mqtt", *access, "--topic", f"in/{version}")
            until(f"{name} has subscribed", lambda version=version: self.broker.subscriptions(f"in/{version}"), 60)

    def publish(self):
        for version in VERSIONS:
            self.broker.publish_lines(f"in/{version}", (json.dumps({"n": n}) for n in range(self.sent, self.sent + BURST)))
        self.first_new, self.sent = self.sent, self.sent + BURST

    @contextlib.contextmanager
    def streaming(self):
        """Publishes steadily during a `with` block, so that a fault in it is likely to meet messages at every stage."""
        commands = [["mosquitto_pub", *self.broker.client_options(), "-t", f"in/{version}", "-l"] for version in VERSIONS]
        publishers, ended = [subprocess.Popen(command, stdin=subprocess.PIPE, bufsize=0) for command in commands], threading.Event()
        self.first_new = self.sent

        def feed():
            while self.sent < self.first_new + LONGEST_STREAM and not ended.wait(0.002):
                for publisher in publishers:
                    publisher.stdin.write(b'{"n": %d}\n' % self.sent)
                self.sent += 1

        with ThreadPoolExecutor(1) as pool:
            feeder = pool.submit(feed)
            try:
                self.await_flow()
                yield
            finally:
                ended.set()
        feeder.result()
        for publisher in publishers:
            publisher.communicate(timeout=120)
            equal(publisher.returncode, 0, "status of mosquitto_pub")

    def await_flow(self):
        """Returns as soon as one of the latest messages is back."""
        until("messages flow", lambda: any(max(self.returned(version), default=-1) >= self.first_new for version in VERSIONS), 90)

    def returned(self, version):
        return {json.loads(payload)["n"] for _, payload in self.subscribers[version].messages()}

    def expect_all(self):
        def missing():
            for body in harness.drain(self.tenant.sqs, self.queue, wait=0):
                detail = json.loads(body)["detail"]
                self.received[detail["topic"].removeprefix("in/")].add(detail["payload"]["n"])
            places = {f"the queue, MQTT {v}": self.received[v] for v in VERSIONS} | {f"mosquitto_sub, MQTT {v}": self.returned(v) for v in VERSIONS}
            return {place: wrong[:20] for place, found in places.items() if (wrong := sorted(found ^ set(range(self.sent))))}

        try:
            until("all messages arrive", lambda: not missing(), 90)
        except AssertionError as failure:
            raise AssertionError(f"{failure}: {missing()}\n{self.broker.log()[-3000:]}") from None

    def problems(self):
        return [self.command("source", "show", f"v{version}")["Problems"] for version in VERSIONS]


def add_tenant(node, account, sealing_key):
    """Returns its access key."""
    key = Path(node.directory, "identities.key")
    key.write_text(sealing_key)
    node.extra["identities"] = {"file": f"{node.directory}/identities.json", "sealingKeyFile": str(key)}
    Path(cluster.CERTS, f"{node.name}.pem").unlink(missing_ok=True)
    cluster._certificates("make-cluster-certs", f"{node.cell}/{node.name}=*")
    made = json.loads(busbar(None, "tenant", "add", account, "--json", "--endpoint", "http://127.0.0.1", "--config", node._write_configuration()))
    return made["accessKeyId"], made["secretAccessKey"]


def lone_node(traffic):
    node = cluster.Node("west", "west-1", [A], extra={"mqtt": traffic.grant(A)})
    traffic.create(Tenant(f"http://127.0.0.1:{node.start().ports['api']}"))
    return node


def kill():
    traffic = Traffic()
    node = lone_node(traffic)
    for _ in range(harness.rounds(1, long=10)):
        part("the node is killed with messages in flight, and again while it takes the backlog")
        with traffic.streaming():
            node.kill()
        traffic.publish()
        node.launch()
        traffic.await_flow()
        node.kill()
        node.start()
        traffic.expect_all()


def full_disk():
    obstacle = namespaces.enter()
    check(obstacle is None, obstacle)
    disk, traffic = namespaces.SmallDisk(f"{harness.WORK}/west-1/data", 200), Traffic()
    node = lone_node(traffic)
    for is_killed in (False, True):
        part("the disk fills up" + (", and the node is killed" if is_killed else ""))
        with traffic.streaming():
            disk.fill()
        until("the node knows", lambda: harness.page("/readyz", node.admin_url) == (503, "the disk is full\n"), 60)
        traffic.publish()
        until("both sources report it", lambda: all(traffic.problems()), 60)
        if is_killed:
            node.kill()
        disk.empty()
        if is_killed:
            node.start()
        until("the node is ready", lambda: harness.page("/readyz", node.admin_url)[0] == 200, 60)
        traffic.expect_all()
        until("the problems end", lambda: not any(traffic.problems()), 60)


def await_leader(cell, members):
    return cell._until("a member serves", lambda: next((m for m in members if m.view().get("serving")), None), 60)


def failover():
    traffic, cell = Traffic(), Cell()
    for member in cell.members:
        member.extra["mqtt"] = traffic.grant(A)
    leader = await_leader(cell, [cell.start().await_whole()])
    traffic.create(Tenant(leader.api_url))
    for is_killed in itertools.islice(itertools.cycle((True, False)), harness.rounds(2, long=6)):
        part("the leader is killed" if is_killed else "the leader hands over")
        cell.await_whole()
        former = await_leader(cell, cell.members)
        with traffic.streaming():
            if is_killed:
                former.kill()
            else:
                former.run("cell", "hand-over", cell.others(former)[0].name)
        traffic.publish()
        traffic.tenant = Tenant(await_leader(cell, cell.others(former)).api_url)
        traffic.expect_all()
        if is_killed:
            former.start()


def move():
    traffic = Traffic()
    east = cluster.Node("east", "east-1", ["100000000001"], gossip={}, extra={"mqtt": traffic.grant(B)})
    north = cluster.Node("north", "north-1", ["100000000002"], gossip={"seeds": [east.peer_address]})
    key = add_tenant(east, B, "ab" * 32)
    add_tenant(north, A, "cd" * 32)
    tenants = {node: Tenant(f"http://127.0.0.1:{node.start().ports['api']}", B, key) for node in (east, north)}
    until("the cells know each other", lambda: east.states().get("north-1") == north.states().get("east-1") == "alive", 60)
    traffic.create(tenants[east])

    part("a move to a cell without the grant is refused")
    refusal = busbar(east, "account", "move", B, "--to", "north", status=1)
    check("mqtt" in refusal and traffic.broker.url in refusal, refusal)
    north.extra["mqtt"] = traffic.grant(B)
    equal(north.ask_to_reload()[0], 0)

    for origin, destination in ((east, north), (north, east)):
        part(f"the account moves to {destination.cell}")
        with traffic.streaming():
            origin.run("account", "move", B, "--to", destination.cell)
        traffic.publish()
        traffic.tenant = tenants[destination]
        traffic.expect_all()


{"kill": kill, "full-disk": full_disk, "failover": failover, "move": move}[sys.argv[1]]()
