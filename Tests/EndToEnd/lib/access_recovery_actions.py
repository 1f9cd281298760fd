"""The actions of the test of access that take a cell back in time, from a directory or from a bucket."""

import contextlib
import json
import math
import os
import time
from typing import NamedTuple

import buckets
import harness
from access_operator_actions import change_key, keys
from access_probes import CLASSIC_BUS
from access_run import action, require
from access_site import OWNER
from access_tenant_actions import disallow
from harness import until

CELLS = ("west", "east")


class Past(NamedTuple):
    """What goes back in time of the model. `source` is a directory, or the options that name a time in a bucket."""

    source: object
    grants: dict
    loans: set


def present(run, source):
    return Past(source, dict(run.model.grants), set(run.model.all("loan")))


def new_path(run, name):
    return os.path.join(harness.WORK, f"{name}-{next(run.site.numbers)}")


@action("backup make", variants=CELLS)
def back_up(run, cell):
    require(cell not in run.backups)
    directory = new_path(run, "backup")
    run.operator(run.site.nodes[cell], "backup", "make", directory)
    run.backups[cell] = present(run, directory)


def bus_policies(run):
    """The texts of the retained and the classic bus, or None."""
    site = run.site
    status, text = site.attempt(site.west, site.anchors[OWNER], "retained:GetResourcePolicy", ResourceArn=run.deliveries.retained_bus)
    harness.check(status == 200 or "has no policy" in text, text)
    retained = json.loads(text)["PolicyDocument"] if status == 200 else None
    return retained, site.call(OWNER, "events:DescribeEventBus", Name=CLASSIC_BUS).get("Policy")


def put_bus_policies(run, retained, classic):
    had_retained, had_classic = bus_policies(run)
    if retained:
        run.call(OWNER, "retained:PutResourcePolicy", ResourceArn=run.deliveries.retained_bus, PolicyDocument=retained)
    elif had_retained:
        run.call(OWNER, "retained:DeleteResourcePolicy", ResourceArn=run.deliveries.retained_bus)
    if classic:
        run.call(OWNER, "events:PutPermission", EventBusName="news", Policy=classic)
    elif had_classic:
        run.call(OWNER, "events:RemovePermission", EventBusName="news", RemoveAllPermissions=True)


def key_of(run, cell):
    return run.pick(fact for fact in keys(run) if run.model.homes[fact.holder.account] == cell)


def revoke(run, key):
    """Takes away a key, and in the owner's cell also a grant."""
    change_key(run, run.pick(["deactivate", "delete"]), key)
    if run.model.homes[key.holder.account] == "west" and any(grants.allowed for grants in run.model.grants.values()):
        disallow(run)


@contextlib.contextmanager
def going_back(run, cell, past):
    """Stops the node for a block that restores it. Afterwards the owner puts its policies again, which ends the Denies of the past."""
    model, policies = run.model, bus_policies(run)
    with run.node_is(run.pick(["stopped", "killed"]), run.site.nodes[cell]):
        yield run.site.nodes[cell]
    run.deliveries.forget_waiting(cell)
    if cell != "west":
        return
    latest = model.grants
    model.grants = {kind: latest[kind].restored(past.grants[kind]) for kind in latest}
    model.remove(*set(model.all("loan")) - past.loans)
    run.compare()
    put_bus_policies(run, *policies)
    model.grants = latest


@action("restore", "backup make", variants=CELLS)
def restore(run, cell):
    """Something is revoked after the backup."""
    key = key_of(run, cell)
    if cell not in run.backups:
        back_up(run, cell)
    revoke(run, key)
    past = run.backups.pop(cell)
    with going_back(run, cell, past) as node:
        run.operator(node, "restore", past.source)


@contextlib.contextmanager
def continuous_backup(run, node):
    """Yields the URL. An earlier directory is of no use afterwards, because the cell may have been promoted."""
    url = buckets.Directory().url
    run.operator(node, "backup", "enable", url, "--interval-seconds", "1")
    yield url
    run.operator(node, "backup", "disable", "--yes")
    run.backups.pop(node.cell, None)


def next_second(run):
    """A time of a bucket that has all changes so far, and none of the next ones."""
    moment = math.ceil(time.time())
    until("the recovery point is over", lambda: time.time() > moment + 1.1)
    return present(run, ["--until", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment))])


@action("recover", "kit write", "kit replace", variants=[(cell, verb) for cell in CELLS for verb in ("write", "replace")], is_costly=True)
def recover_until(run, cell, verb):
    key, kit = key_of(run, cell), new_path(run, "kit")
    with continuous_backup(run, run.site.nodes[cell]) as url:
        run.operator(run.site.nodes[cell], "kit", verb, kit, *["--yes"] * (verb == "replace"))
        past = next_second(run)
        revoke(run, key)
        with going_back(run, cell, past) as node:
            run.operator(node, "recover", url, "--kit", kit, "--address", "127.0.0.1", "--set-aside", "--yes", *past.source)


@action("restore", "promote", "kit restore", variants=CELLS, is_costly=True)
def promote_earlier_copy(run, cell):
    key, kit = key_of(run, cell), new_path(run, "kit")
    with continuous_backup(run, run.site.nodes[cell]) as url:
        run.operator(run.site.nodes[cell], "kit", "write", kit)
        past = next_second(run)
        revoke(run, key)
        with going_back(run, cell, past) as node:
            run.command("kit", "restore", kit, "--replace")
            run.operator(node, "restore", url, *past.source)
            run.operator(node, "promote")
