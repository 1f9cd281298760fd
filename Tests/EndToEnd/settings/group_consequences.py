"""In a group of two cells on three machines, harmful changes stop before any cell has them, and `cell restart` keeps the quorum."""

import installed_group
import namespaces
from harness import A, B, check, equal, part
from installed_group import Host, client, eventually, own_url

CELLS = installed_group.cell_names(2)
EDGE = "777788889999"


def refused(host, command, *says):
    status, _, error = host.attempt(f"busbar {command}")
    check(status != 0 and all(text in error for text in says), command, status, error)


def settings():
    return [first.run(f"busbar config get --config /etc/busbar/{cell}.yaml") for cell in CELLS]


def processes(host):
    return [host.units[cell].pid for cell in host.units]


def await_health():
    eventually("every cell can lose a member", lambda: first.attempt("busbar cell status")[0])


part("a cell grows into a group")
first, second, third = hosts = installed_group.install(3, 1)
for address, token in installed_group.tokens(first.run("busbar cluster grow --cells 2 --start", 180)).items():
    next(host for host in hosts if host.place.host == address).run(f"busbar join {token} --start", 180)
await_health()
tenants = installed_group.tenants(first.run(f"busbar tenant add {A} --json --config /etc/busbar/hub.yaml"))
tenants |= installed_group.tenants(first.run(f"busbar tenant add {B} --json --config /etc/busbar/hub-b.yaml"))
client("sqs", tenants[B], first, own_url(first, "hub-b"), attempts=10).create_queue(QueueName="orders")

part("a harm in any cell changes none")
before = settings()
refused(first, "config set regions '[eu-west-1]'", f"lock account {B} out", "--yes")
refused(second, "config set peers.acceptGateways false", f"hub refuses most calls of account {A}", f"hub-b refuses most calls of account {B}")
refused(first, "config unset relay", "Outage: without `relay.enabled`")
refused(first, "config reload --overwrite", "Outage: without `gateway.enabled`", "Outage: without `relay.enabled`")
equal(settings(), before)
first.run("busbar config set quotas.queues 50 && busbar config reload")

part("the address of another machine is refused, and one that no machine has needs a confirmation")
files = [(first.etc / f"busbar/{cell}.yaml").read_text() for cell in CELLS]
refused(first, f"cell set-address {second.place.host} --restart --yes", "is the address of hub-2")
refused(first, "cell set-address 10.99.0.77 --restart", "Missing: 10.99.0.77 is no address of this machine", "--yes")
equal([(first.etc / f"busbar/{cell}.yaml").read_text() for cell in CELLS], files)

part("a restart checks all files first, and skips what is up to date")
third.run("busbar cell restart", 180)
running = processes(third)
equal(third.run("busbar cell restart").count("already runs"), 2)
file = third.etc / "busbar/hub-b.yaml"
text = file.read_text()
file.write_text(text + "stopTimeoutSeconds: soon\n")
refused(third, "cell restart --force", "stopTimeoutSeconds")
file.write_text(text + "regions: [eu-west-1]\n")
refused(third, "cell restart", f"lock account {B} out", "--yes")
equal(processes(third), running)
file.write_text(text + "stopTimeoutSeconds: 11\n")
equal(third.run("busbar cell restart").splitlines(), ["busbar@hub already runs this program and configuration.", "Restarted busbar@hub-b."])

part("it does not take the quorum, and starts a node that is stopped")
second.kill("hub")
running = processes(third)
refused(third, "cell restart --force --wait 2", "cannot spare hub-3")
equal(processes(third), running)
check("Restarted busbar@hub." in second.run("busbar cell restart", 180))

part("the doctor is quiet while a machine restarts")
await_health()
with (second.root / "doctor").open("w") as output:
    doctor = second.start("while [ ! -e done ]; do busbar doctor; done", stdout=output, stderr=output)
equal(first.run("busbar cell restart --force", 180).count("Restarted"), 2)
(second.home / "done").touch()
check(doctor.wait() == 0, (second.root / "doctor").read_text()[-3000:])

part("an edge restarts with the same command")
edge = Host(namespaces.Place(4))
edge.run(f"busbar join {first.run(f'busbar edge invite --account {EDGE} --name shop').strip()} --start")
check("already runs" in edge.run("busbar cell restart"))
check("Restarted" in edge.run("busbar cell restart --force"))

part("with a confirmation, all cells change")
first.run("busbar config set relay.enabled false --yes")
equal(first.run("busbar config get relay.enabled"), "false\n")
