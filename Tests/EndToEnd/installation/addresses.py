"""An installation outlasts a lost seed, blocked UDP, new addresses and names, and the retirement of a cell."""

import atexit
import json
import re
import socket
import ssl
import subprocess
import sys
import time

import cluster
import harness
import installed_hosts
import namespaces
from harness import REGION, A, B, check, equal, part, until

NAME = "api.example.com"


class Host(installed_hosts.Host):
    def stop(self):
        """Lets the node leave gossip, so that nobody pings it."""
        if self.is_running:
            self.process.terminate()
            self.process.wait(120)

    def ip(self, arguments):
        with self.place:
            subprocess.run(["ip", *arguments.split()], check=True)

    def renumber(self, number):
        self.ip(f"addr del {self.place.host}/24 dev uplink")
        self.place.host = f"10.99.0.{number}"
        self.ip(f"addr add {self.place.host}/24 dev uplink")

    def certified(self):
        """The hosts in the certificate that the API shows."""
        context = ssl.create_default_context(cafile=authority)
        with until("the API listens", self._connect) as plain, context.wrap_socket(plain, server_hostname=self.place.host) as secure:
            return sorted(value for _, value in secure.getpeercert()["subjectAltName"])

    def _connect(self):
        """A leader that loses its role, as on a busy machine, opens its listeners anew."""
        log = self.log.read_text()
        check(self.is_running and "Fatal error" not in log, log[-5000:])
        try:
            return socket.create_connection((self.place.host, 443), timeout=30)
        except ConnectionRefusedError:
            return None

    def is_connected_to(self, address):
        with self.place:
            return bool(subprocess.run(["ss", "-Htn", "state", "established", "dst", address], capture_output=True, check=True).stdout)

    def has_logged(self, text):
        return text in self.log.read_text()


def eventually(host, command, accepts):
    deadline = time.monotonic() + 120 * harness.SLOWDOWN
    while not accepts("".join((result := host.attempt(command))[1:])):
        check(time.monotonic() < deadline, command, result, host.log.read_text()[-5000:])
        time.sleep(1)


def is_healthy(host):
    eventually(host, "busbar doctor", lambda text: "No problems found." in text)


def refused(host, command, says):
    status, out, err = host.attempt(command)
    check(status != 0 and says in err, command, out, err)


def client(host, service, account):
    return harness.patient_session(**keys[account], region_name=REGION).client(service, endpoint_url=f"https://{host.place.host}", verify=authority)


def expect_forwarding(number):
    (sent,) = harness.put(client(east, "events", A), harness.entry(number))
    equal(json.loads(harness.receive(client(west, "sqs", B), queue)["Body"])["id"], sent)


def edge_is_connected():
    eventually(hub, "busbar edge list", lambda text: re.search(r"^shop +.*\bconnected", text, re.MULTILINE))


@atexit.register
def show_logs():
    if hasattr(sys, "last_value"):
        for host in (hub, second, edge):
            print(f"== {host.log}", *host.log.read_text().splitlines()[-40:], sep="\n", file=sys.stderr)


installed_hosts.prepare(f"10.99.0.1 {NAME}\n")
hub, east, west, edge, second = (Host(namespaces.Place(number)) for number in range(1, 6))
authority = str(hub.etc / "busbar/hub.ca.pem")
hub.run(f"busbar init --address 10.99.0.1 --name {NAME} --start")
keys = {}
for host, cell, account in ((east, "east", A), (west, "west", B)):
    host.run(f"busbar join {hub.run(f'busbar cell invite --new-cell {cell}').strip()} --start")
    keys[account] = dict(re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", host.run(f"busbar tenant add {account}")))
edge.run(f"busbar join {hub.run('busbar edge invite --account 777788889999 --name shop').strip()} --start")
queue = harness.make_queue(client(west, "sqs", B), B, "orders", f"arn:aws:events:{REGION}:{A}:rule/orders")
cluster.route(client(east, "events", A), A, "default", "orders", harness.queue_arn(B, "orders"))
expect_forwarding(1)
until("the edge knows the cell's name", lambda: edge.has_logged(NAME))

part("a cell that restarts while the hub is down reaches the other one")
hub.stop()
for host in (west, east):
    host.stop()
for host, cell in ((west, "west"), (east, "east")):
    host.run(f"systemctl start busbar@{cell}")
eventually(east, "busbar cell status", lambda text: "active" in text)
eventually(east, "busbar cluster members", lambda text: re.search(r"west-1 .*alive", text))
expect_forwarding(2)

part("blocked UDP is named")
east.ip(f"rule add ipproto udp to {west.place.host} blackhole")
west.ip(f"rule add ipproto udp to {east.place.host} blackhole")
until("the log names UDP", lambda: east.has_logged("allow UDP"))
check(f"UDP {west.place.host}:7402" in east.attempt("busbar doctor")[1])
expect_forwarding(3)
east.ip(f"rule del ipproto udp to {west.place.host} blackhole")
west.ip(f"rule del ipproto udp to {east.place.host} blackhole")

part("a single node gets another address, its peers follow, and it grows")
hub.renumber(11)
(edge.etc / "hosts").write_text(f"10.99.0.11 {NAME}\n")
file = hub.etc / "busbar/hub.yaml"
before, mode = file.read_text(), file.stat()
refused(hub, "busbar cell set-address 10.99.0.11:7401", "without a port")
refused(hub, "busbar cell set-address 10.99.0.11 --member hub-2=10.99.0.12", "not another member")
refused(edge, "busbar cell set-address 10.99.0.14", "uplink.seeds")
equal(file.read_text(), before)
refused(hub, "busbar cell set-address 10.99.0.11", "Restart the node")
hub.run("systemctl start busbar@hub")
for _ in range(2):
    check("hub-1 is at 10.99.0.11" in hub.run("busbar cell set-address 10.99.0.11"))
equal((file.read_text(), file.stat().st_uid, file.stat().st_mode), (before.replace('"10.99.0.1', '"10.99.0.11'), mode.st_uid, mode.st_mode))
equal(hub.certified(), ["10.99.0.11", NAME])
edge_is_connected()
# Its pending request for a renewal must time out at the former address first.
until("east asks the hub for renewals at the new address", lambda: east.is_connected_to("10.99.0.11:7410"), 60)
east.run("busbar tenant add 121212121212")
check("hub-2 has caught up" in second.run(f"busbar join {hub.run('busbar cell invite').strip()} --start"))

part("a member gets another address, although its cell has no quorum without it")
second.renumber(15)
second.run("busbar cell set-address 10.99.0.15 --restart")
check("10.99.0.15:7401" in hub.attempt("busbar cell status")[1])
equal(second.certified(), ["10.99.0.15", NAME])

part("all members get other addresses at once")
hub.kill()
hub.renumber(21)
second.renumber(25)
(edge.etc / "hosts").write_text(f"10.99.0.21 {NAME}\n10.99.0.25 {NAME}\n")
refused(second, "busbar cell set-address 10.99.0.25 --member hub-1=10.99.0.21 --restart --timeout 1", "Run the command again")
hub.run("busbar cell set-address 10.99.0.21 --restart")
second.run("busbar cell set-address 10.99.0.25")
equal((hub.certified(), second.certified()), (["10.99.0.21", NAME], ["10.99.0.25", NAME]))
edge_is_connected()
# Until then, it cannot get the certificate for a later grant.
until("east asks for renewals at a new address", lambda: any(east.is_connected_to(f"10.99.0.{number}:7410") for number in (21, 25)), 60)

part("the cell's names change on all members")
refused(second, f"busbar cell set-address --remove-name {NAME}", "--yes")
refused(second, "busbar cell set-address --remove-name 10.99.0.21 --yes", "is the address of hub-1")
refused(second, f"busbar cell set-address --add-name {A}.account.busbar.internal", "not a host name")
second.run(f"busbar cell set-address --add-name events.example.com --remove-name {NAME} --yes")
equal((hub.certified(), second.certified()), (["10.99.0.21", "events.example.com"], ["10.99.0.25", "events.example.com"]))
until("the edge knows the new name", lambda: edge.has_logged("events.example.com"))

part("a cell is retired")
eventually(hub, "busbar cluster members", lambda text: re.search(r"west-1 .*alive", text))
refused(hub, "busbar cell retire west --yes", "--force")
refused(hub, "busbar cell retire hub --yes", "itself")
refused(hub, "busbar cell retire north --yes", "north")
refused(east, "busbar cell retire west --yes", "issuing cell")
west.stop()
refused(hub, "busbar cell retire west", "cannot be undone")
for _ in range(2):
    check("is retired" in second.run("busbar cell retire west --yes"))
refused(hub, "busbar cell invite --new-cell west", "retired")
hub.run(f"busbar tenant grant {B} --to east")
east.run(f"busbar tenant add {B}")
west.run("systemctl start busbar@west")
eventually(west, "busbar doctor", lambda text: "revoked" in text)
check("west" not in hub.run("busbar cluster members"))
for host in (east, edge):
    is_healthy(host)
# A cell of two members cannot lose one, and the kit is older than the changes.
eventually(hub, "busbar doctor --json 2>/dev/null", lambda text: {one["check"] for one in json.loads(text)["findings"]} <= {"quorum", "kit"})
