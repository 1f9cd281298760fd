"""Drains a machine of a group of three machines and two cells, and removes one."""

import json
import socket
import threading

import installed_group
from harness import A, B, check, equal, part
from installed_group import client, eventually, leader, status

CELLS = installed_group.cell_names(2)
first, second, third = installed_group.install(machines=3, cells=2)


def fails(host, command, text):
    code, printed, error = host.attempt(f"busbar {command}")
    check(code == 1 and text in error, command, code, printed, error)


def accepts(host, port=443):
    with socket.socket() as probe:
        return probe.connect_ex((host.place.host, port)) == 0


def leaders():
    return [leader(third, cell) for cell in CELLS]


def await_health():
    eventually("each cell is led by its machine", lambda: leaders() != ["hub-1", "hub-2"] and leaders(), 300)
    eventually("every cell can lose a member", lambda: third.attempt("busbar cell status")[0])


def call():
    while not ending.wait(0.1):
        for sts in clients:
            try:
                sts.get_caller_identity()
            except Exception as error:  # noqa: BLE001 - the main thread reports every failure
                failures.append(error)


await_health()
tenants = installed_group.tenants(first.run(f"busbar tenant add {A} {B} --json"))
clients, failures, ending = [client("sts", tenant, first, attempts=10) for tenant in tenants.values()], [], threading.Event()
caller = threading.Thread(target=call, daemon=True)
caller.start()

part("a drained machine leads nothing, and refuses clients at the common port")
fails(third, "cell remove hub-2", "hub-2 leads hub-b")
check("The machine may stop" in first.run("busbar drain --machine"))
check("hub-1" not in leaders(), leaders())
equal((accepts(first), accepts(first, 7403), accepts(second)), (False, True, True))

part("a second machine cannot be drained")
fails(second, "drain --machine", "would lose its quorum")
check(accepts(second))

part("the drain outlasts a restart")
first.run("systemctl restart busbar@hub busbar@hub-b")


def causes():
    return [[problem["cause"] for problem in status(third, cell)["members"][0].get("unfit", [])] for cell in CELLS]


eventually("the machine is back", lambda: third.attempt("busbar cell status")[0] or causes() != [["drained"]] * 2 and causes())
check(not accepts(first) and "hub-1" not in leaders())
first.run("busbar drain --node")

part("after the undo, clients and the leadership return, and no call has failed")
first.run("busbar drain --machine --cancel")
for tenant in tenants.values():
    client("sts", tenant, first, f"https://{first.place.host}", attempts=10).get_caller_identity()
await_health()
ending.set()
caller.join()
equal(failures, [])

part("a machine hands over what it leads, and gets it back")
second.run("busbar cell hand-over")
check("hub-2" not in leaders())
eventually("hub-2 leads again", lambda: first.attempt("busbar cell hand-over hub-2")[0])
equal(leaders(), ["hub-1", "hub-2"])

part("while a machine is lost, no other is drained; one command removes it from all cells, and one revokes it")
third.kill()
eventually("the loss is noticed", lambda: [cell for cell in CELLS if status(first, cell).get("spareMembers") != 0])
fails(second, "drain --machine", "would lose its quorum")
first.run("busbar cell remove hub-3 --config /etc/busbar/hub-b.yaml")
findings = json.loads(first.attempt("busbar doctor --json")[1])["findings"]
check(any(finding["problem"] == "this machine is no member of hub-b" for finding in findings), findings)
first.run("busbar cell remove hub-3 && busbar cell revoke hub-3")
equal([len(status(first, cell)["members"]) for cell in CELLS], [2, 2])
entries = json.loads(first.run("busbar cell registry --json"))["entries"]
equal([[node["name"] for node in entry["nodes"] if node["isRevoked"]] for entry in entries], [["hub-3"], ["hub-3"]])
