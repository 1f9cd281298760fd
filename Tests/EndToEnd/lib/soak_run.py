"""The course of a soak test: the steps of the plan, the checks after each, and a calm end in which no restart hides a leak."""

import itertools
import os
import signal
import sys
import time
import traceback

import namespaces
import soak_actions
import soak_flows
import soak_plan
import soak_retained
from harness import check
from soak_audit import Audit
from soak_checks import MEGABYTE
from soak_load import Load
from soak_machines import WORK
from soak_operator import Operator
from soak_world import World, first_program

# The share of the time without actions, if that is long enough to judge growth.
CALM_SHARE, SHORTEST_CALM = 0.2, 660


def take_steps(options, operator, done):
    world, load, audit = operator.world, operator.load, operator.audit
    member = soak_plan.MEMBERS[0]
    load.add(soak_flows.all_flows(world))
    soak_retained.add_flows(world, load)
    soak_retained.add_pull_flows(world, load)
    audit.settle(member)
    began = time.monotonic()
    seconds = 60 * options.minutes if options.minutes else float("inf")
    calm = seconds * CALM_SHARE if options.minutes and seconds * CALM_SHARE >= SHORTEST_CALM else 0
    for step in itertools.islice(soak_plan.steps(options.seed, options.actions), options.steps):
        if time.monotonic() - began > seconds - calm:
            break
        done.append(step)
        print(f"{time.strftime('%T')} step {len(done)}: {step}")
        soak_actions.perform(operator, step)
        soak_retained.add_pull_flows(world, load)
        audit.settle(step.member)
    end = time.monotonic() + calm
    while time.monotonic() < end:
        time.sleep(20)
        audit.settle(member)


def run(options):
    """Returns whether the run is clean."""
    obstacle = namespaces.enter()
    check(not obstacle, "the soak test needs root and network namespaces:", obstacle)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print(f"Seed {options.seed}. The logs are in {WORK}.")
    began, done = time.monotonic(), []
    world = World(first_program(options.actions), options.bucket)
    load = Load(world)
    audit = Audit(world, load)
    try:
        world.start()
        take_steps(options, Operator(world, load, audit), done)
        judged = audit.growth()
    except (Exception, KeyboardInterrupt):  # noqa: BLE001 (whatever ends the run, the report must follow)
        traceback.print_exc()
        print(f"\nThe soak test failed with seed {options.seed}, in the last of these steps:", file=sys.stderr)
        print(*(f"  {number}. {step}" for number, step in enumerate(done, 1)), sep="\n", file=sys.stderr)
        limit = "" if options.actions == list(soak_plan.KINDS) else f" --actions {','.join(options.actions)}"
        print(f"Repeat it with: deploy/test --soak {options.minutes or 10} --seed {options.seed}{limit}", file=sys.stderr)
        print(f"The logs are in {WORK}: commands.log, clients.log, samples.log, and log-N of each machine.", file=sys.stderr)
        return False
    finally:
        load.end()
        world.end()
    seconds, peaks = time.monotonic() - began, audit.peaks()
    print(f"Clean: seed {options.seed}, {len(done)} steps with {sum(bool(step.fault) for step in done)} faults in {seconds / 60:.1f} minutes.")
    print(f"Acknowledged events of {len(load.flows)} flows:", ", ".join(f"{count} {outcome}" for outcome, count in load.ledger.totals().most_common()) + ".")
    print(f"Peaks of a node: {peaks['memory'] // MEGABYTE} MB of memory, {peaks['descriptors']} descriptors, {peaks['disk'] // MEGABYTE} MB of disk.")
    print(f"{judged} series of these figures were long enough to judge their growth. CPU use: {sum(os.times()[:4]) / seconds:.2f} cores.")
    return True
