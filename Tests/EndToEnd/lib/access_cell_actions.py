"""The actions of the test of access that change the members of a cell, its leader, its store and its secrets."""

import shutil
from pathlib import Path

import cluster
import free_ports
import harness
from access_file_actions import grant_and_revert, revoke_in_files
from access_recovery_actions import (
    CELLS,
    continuous_backup,
    key_of,
    next_second,
    revoke,
)
from access_run import action
from access_site import AUDITOR, Node
from harness import until
from wire_client import Connection, message


class Standby(Node):
    """A further member, with copies of the files that the first one has when it joins."""

    def __init__(self, first, number):
        super().__init__(first.cell, first.accounts[0], True, number)
        for name in ("identities", "sealing_key", "token_file", "ring"):
            shutil.copy(getattr(first, name), getattr(self, name))
        self.declared, self.variables, self.gossip = first.declared, first.variables, first.gossip
        self.extra = first.extra | {"identities": self.extra["identities"]}
        self.extra["cell"] = {"name": self.cell, "members": {each.name: each.peer_address for each in (first, self)}}
        if listeners := first.extra.get("listeners"):
            self.extra["listeners"] = [{"port": self.api_port}, listeners[1] | {"port": free_ports.reserve()}]
        if enrollment := first.extra.get("enrollment"):
            port = free_ports.reserve()
            self.extra["enrollment"] = enrollment | {"port": port, "addresses": enrollment["addresses"] | {self.name: f"127.0.0.1:{port}"}}
        cluster._certificates("make-cluster-certs", f"{self.cell}/{self.name}=*@*")
        self.write()

    def _is_serving(self):
        harness.check(self.process.poll() is None, Path(self.log_file).read_text())
        return any(line.get("message") == "serving health and metrics" for line in self.log())


def view(node):
    try:
        return node.get("/cell")
    except OSError:
        return {}


def add_standbys(run):
    """Calls and commands go on reaching the first member, which passes them to the leader."""
    first = run.site.member
    standbys = [Standby(first, 1 + next(run.site.numbers)) for _ in range(2)]
    cluster.start_all(standbys)
    for each in standbys:
        run.operator(first, "cell", "add", each.name, each.peer_address)
        until(f"{each.name} votes", lambda each=each: any(one["name"] == each.name and one["votes"] for one in view(first)["members"]))
    until("any member may fail", lambda: view(first).get("spareMembers"))
    return first, standbys


def await_leader(first):
    until("the cell serves", lambda: harness.page("/readyz", first.admin_url)[0] == 200)
    first.connection.close()


@action("cell add", "cell remove", is_costly=True)
def fail_over(run):
    """A leader with the files of an earlier step takes access away, and crashes at once."""
    key = key_of(run, run.site.member.cell)
    first, standbys = add_standbys(run)
    run.operator(first, "cell", "hand-over", standbys[0].name)
    await_leader(first)
    run.compare()
    revoke(run, key)
    if first.cell == "west":
        run.random.choice([revoke_in_files, grant_and_revert])(run, "reload")
    run.note(f"{standbys[0].name} is killed")
    standbys[0].kill()
    until("another member leads", lambda: any(view(each).get("role") == "active" for each in (first, standbys[1])))
    await_leader(first)
    run.compare()
    if view(first)["role"] != "active":
        run.operator(first, "cell", "hand-over", first.name)
    for each in standbys:
        run.operator(first, "cell", "remove", each.name)
    standbys[1].kill()
    run.site.start()


@action("cell go-alone", is_costly=True)
def go_alone(run):
    """The survivor has missed a revocation, which only the bucket has."""
    key = key_of(run, run.site.member.cell)
    with continuous_backup(run, run.site.member):
        first, standbys = add_standbys(run)
        with run.node_is("killed", first):
            leader = until("another member leads", lambda: next((each for each in standbys if view(each).get("serving") and view(each)["role"] == "active"), None))
            # A log tells its time only to the second.
            next_second(run)
            run.operator(leader, "key", "delete", key.item.access_key)
            run.model.remove(key)
            until("the backup is current", lambda: leader.get("/backup/offsite")["state"] == "current")
            # Only a stop waits until the bucket has everything.
            leader.stop()
            for each in standbys:
                each.kill()
            run.operator(first, "cell", "go-alone", "--revoke-others", "--yes")


@action("store repair")
def repair_store(run):
    """The revocations may be only in the journal."""
    node = next(each for each in run.site.nodes.values() if not each.is_member)
    key = key_of(run, node.cell)
    revoke(run, key)
    with run.node_is("killed", node):
        run.operator(node, "store", "repair")


@action("rotate root-key", "encryption rotate", variants=CELLS)
def rotate_root_key(run, cell):
    """An earlier directory is sealed to the former key."""
    node = run.site.nodes[cell]
    run.operator(node, "rotate", "root-key", "--yes")
    run.operator(node, "encryption", "rotate")
    run.restart("killed", node)
    run.backups.pop(cell, None)


@action("cluster keys rotate")
def rotate_gossip_key(run):
    run.command("cluster", "keys", "rotate", *(word for node in run.site.nodes.values() for word in ("--admin", node.admin_url)))


class AdminTokens:
    """Every token that the auditor has had, with its cell and whether it works."""

    def __init__(self, run):
        self.site = run.site
        self.tokens = {(cell, node.token_file.read_text()): True for cell, node in run.site.nodes.items()}

    def answers(self):
        for number, ((cell, token), works) in enumerate(self.tokens.items()):
            connection = Connection(self.site.nodes[cell].ports["admin"])
            connection.send(message(connection.port, ("GET", "/tenants", "", {"authorization": f"Bearer {token}"})))
            yield f"the status for admin token {number} of {cell}", 200 if works else 401, *connection.receive()
            connection.close()


@action("rotate admin-token", "rotate cancel", variants=("finish", "cancel"))
def rotate_admin_token(run, ending):
    """Both tokens work until the end, also after a crash."""
    node, tokens = run.site.nodes[run.pick(CELLS)], run.part(AdminTokens).tokens
    new = node.cell, run.operator(node, "rotate", "admin-token", AUDITOR, "--pause", "--yes").stdout.strip()
    tokens[new] = True
    run.restart("killed", node)
    run.compare()
    if ending == "cancel":
        run.operator(node, "rotate", "cancel", "admin-token", AUDITOR)
        tokens[new] = False
    else:
        run.operator(node, "rotate", "admin-token", AUDITOR, "--yes")
        tokens.update({each: each == new for each in tokens if each[0] == node.cell})
