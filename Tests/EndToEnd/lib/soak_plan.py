"""The steps of a soak test. They follow from the seed and the kinds of action alone, never from what happens in the run."""

import random
from typing import NamedTuple

CELLS, EDGES, MEMBERS = ("west", "east"), ("shop", "mill"), ("west-1", "west-2", "west-3")
# Each kind of action with its variants. A round has every variant once.
KINDS = {
    "move": ("rover", "nomad"),
    "restore": ("moved", "leaked", "single"),
    "disaster": ("cell", "followed", "single"),
    "differ": ("networks", "regions", "encryption"),
    "add-twice": CELLS,
    "recreate": ("bus", "destination", "pipe", "mapping"),
    "slip": ("typo", "policy", "not-found", "expiry"),
    "rotate": ("root-key", "gossip-key", "access-key", "webhook-secret", "tenant-key"),
    "revoke": ("iam-key", "tenant", "certificate"),
    "suspend": ("nomad",),
    "subscriber": ("pause", "rewind", "stuck"),
    "replace": ("member", "member-data", "edge"),
    "rollout": ("change", "bad", "full-queue", "offline"),
    "maintain": ("hand-over", "restart", "backup"),
    "outage": ("cell", "edge", "quorum", "drain", "tenant-key"),
    "fault": ("kill", "freeze", "partition", "bad-link", "clock", "power"),
    "upgrade": (),
}
# These actions stop machines themselves, or expect an exact response. Faults during them hit only the edge `mill`.
DELICATE = {"restore", "disaster", "differ", "add-twice", "recreate", "slip", "replace", "restart", "certificate", "webhook-secret", "tenant-key", "bad", "full-queue", "offline"}
# The action `recovery` has an installation of its own. A round has each change and each recovery once.
CHANGES = {
    "setting": ("hub", "east"),
    "tenant": ("hub", "east"),
    "label": ("shop",),
    "revoke": ("edge", "tenant"),
    "join-again": ("hub", "east", "shop"),
    "rotate": ("root-key", "admin-token", "node-ca", "edge-ca", "root-ca"),
    "replace-kit": ("hub", "east"),
    "replace-machine": ("hub",),
}
RECOVERIES = {"bucket": ("hub", "east", "shop"), "directory": ("hub",), "until": ("hub",), "planned": ("hub",)}
VICTIMS = ("leader", "leader", "standby", "east", "door", *EDGES)


class Fault(NamedTuple):
    kind: str
    victim: str
    delay: float
    seconds: int

    def __str__(self):
        return f"{self.kind} of {self.victim} after {self.delay} s for {self.seconds} s"


class Step(NamedTuple):
    kind: str
    variant: str
    # Where the operator works: a cell if the action leaves a choice, and the member if that is `west`.
    cell: str
    member: str
    fault: Fault | None

    def __str__(self):
        return f"{self.kind}:{self.variant} ({self.cell}, {self.member})" + (f", with {self.fault}" if self.fault else "")


def _fault(dice, kinds, victims):
    kind = dice.choice(kinds)
    return Fault(kind, "west" if kind == "power" else dice.choice(victims), round(dice.uniform(0, 1.5), 1), dice.randint(3, 15))


def _step(dice, kind, variant):
    if kind == "fault":
        fault = _fault(dice, [variant], VICTIMS)
    elif kind in ("outage", "upgrade") or dice.random() < 0.3:
        fault = None
    elif DELICATE & {kind, variant}:
        fault = _fault(dice, ["kill", "freeze", "partition", "bad-link"], ["mill"])
    else:
        fault = _fault(dice, KINDS["fault"], VICTIMS)
    return Step(kind, variant, dice.choice(CELLS), dice.choice(MEMBERS), fault)


def steps(seed, kinds):
    """`kinds` has `KIND` or `KIND:VARIANT`. The steps are endless, unless `upgrade` is the only kind."""
    dice = random.Random(seed)
    if "upgrade" in kinds:
        # The last release has known faults, so the other actions wait for the upgrade. The manual puts cells before edges.
        for site in [*dice.sample([*CELLS, "door"], 3), *dice.sample(EDGES, 2)]:
            yield _step(dice, "upgrade", site)
            if site in CELLS and "move" in kinds:
                yield _step(dice, "move", dice.choice(KINDS["move"]))._replace(fault=None)
    cards = [(kind, variant) for kind, variants in KINDS.items() for variant in variants if {kind, f"{kind}:{variant}"} & set(kinds)]
    while cards:
        for card in dice.sample(cards, len(cards)):
            yield _step(dice, *card)


def recovery_steps(seed):
    """Endless steps, each a list of changes that ends with a recovery. All are written as `KIND:VARIANT`."""
    dice = random.Random(seed)
    changes, recoveries = ([f"{kind}:{variant}" for kind, variants in deck.items() for variant in variants] for deck in (CHANGES, RECOVERIES))
    while True:
        dice.shuffle(changes)
        dice.shuffle(recoveries)
        for number, recovery in enumerate(recoveries):
            yield [*changes[number::len(recoveries)], recovery]
