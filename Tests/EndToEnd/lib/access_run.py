"""Draws the steps of the test of access, and compares the nodes with the model after each."""

import contextlib
import os
import random
import shlex
from typing import NamedTuple

import harness
from access_model import Fact, Key, Model, Principal
from access_probes import ROLES, Credentials, Deliveries
from access_site import (
    ACTIONS,
    DECLARED,
    FILE_NETWORKS,
    FILED,
    FORMER,
    OWNER,
    PASSING,
    RESIDENT,
    Site,
    rights_policy,
    trust_policy,
)
from harness import check

# A run that needs more draws than this many for each action has one that is never possible.
DRAWS_PER_ACTION = 4
ACTIONS_TO_DRAW = []


class Action(NamedTuple):
    function: object
    arguments: tuple
    commands: tuple
    is_costly: bool

    def __str__(self):
        return ":".join([self.function.__name__, *self.arguments])

    @property
    def names(self):
        return {self.function.__name__, str(self)}


class Impossible(Exception):
    """The action has nothing to act on now. It must not have changed anything."""


def action(*commands, variants=((),), is_costly=False):
    """Registers a function with the commands that it runs. Each variant is drawn on its own, and has further arguments."""

    def register(function):
        ACTIONS_TO_DRAW.extend(Action(function, (each,) if isinstance(each, str) else each, commands, is_costly) for each in variants)
        return function

    return register


def require(condition):
    if not condition:
        raise Impossible


class Run:
    def __init__(self, seed):
        self.seed, self.random = seed, random.Random(seed)
        self.model = Model()
        self.site = Site(self.model, replicated="east" if seed % 2 else "west")
        self.steps, self.commands = [], set()
        # The backup of each cell that a restore may use, and what east's identity file has.
        self.backups, self.former_file = {}, set()
        self.credentials = self.deliveries = None
        # Further models by their classes, from their first use on. Each has `answers` like those of the credentials.
        self.parts = {}

    def play(self, actions):
        """Performs every action, in a random order. If none of the rest is possible, any other that is not costly comes between."""
        try:
            self._set_up()
            rest, cheap = self.shuffled(actions), [each for each in actions if not each.is_costly]
            for _ in range(DRAWS_PER_ACTION * len(actions)):
                done = next((each for each in rest + self.shuffled(cheap) if self._perform(each)), None)
                rest = [each for each in rest if each != done]
                if not rest:
                    break
            check(not rest, "never possible:", *rest)
        except BaseException as failure:
            variables = {name: os.environ[name] for name in ("BUSBAR_LONG", "BUSBAR_ACTIONS") if os.environ.get(name)}
            replay = shlex.join(f"{name}={value}" for name, value in {"BUSBAR_SEED": self.seed, **variables}.items())
            failure.add_note("\n".join([f"`env {replay}` repeats these steps:", *self.steps]))
            raise
        finally:
            self.site.close()

    def _perform(self, drawn):
        self.steps.append(str(drawn))
        position = len(self.steps)
        try:
            drawn.function(self, *drawn.arguments)
        except Impossible:
            check(len(self.steps) == position, drawn, "has given up after a change")
            self.steps.pop()
            return False
        self.compare()
        return True

    def compare(self):
        self.deliveries.publish()
        differences = self.credentials.differences(self.parts.values()) or self.deliveries.differences()
        check(not differences, "\n".join(["the nodes differ from the model:", *differences]))

    def _set_up(self):
        model, site = self.model, self.site
        model.homes = {OWNER: "west", DECLARED: "west", FILED: "west", RESIDENT: "east", FORMER: "east", PASSING: "east"}
        model.organizations = {DECLARED: "o-acme", FILED: "o-shop", FORMER: "o-shop"}
        site.anchors[OWNER] = Key(0, f"AKIATEST{OWNER}", f"a-secret-of-forty-characters-{OWNER}")

        def account(number, make_key):
            root, user = Principal(number), Principal(number, "user", "alice")
            facts = [make_key(root), make_key(user), Fact("principal", root), Fact("principal", user), Fact("right", user, "archives")]
            site.anchors[number] = facts[0].item
            return frozenset(facts)

        def with_role(facts, role):
            return facts | {Fact("principal", role), Fact("right", role, "send"), Fact("quota", Principal(role.account), 100)}

        model.load("accounts", with_role(account(DECLARED, site.declared_key), ROLES[0]))
        model.load("identities", with_role(account(FILED, lambda holder: site.sealed_key(holder, site.west)), ROLES[1]))
        model.load("settings", frozenset({Fact("network", Principal(OWNER), FILE_NETWORKS[0])}))
        self.former_file = {*account(FORMER, lambda holder: site.sealed_key(holder, site.east)), site.sealed_key(Principal(FORMER), site.east)}
        model.add(*self.former_file)
        self.write_files()
        site.write_former_file(self.former_file)
        site.start(site.west, site.east)

        self.steps.append("set-up")
        policies = ["--policy", site.scratch(rights_policy(ACTIONS)), "--trust", site.scratch(trust_policy(FORMER))]
        self.operator(site.east, "principal", "put", str(ROLES[2]), *policies)
        model.add(Fact("principal", ROLES[2]), *(Fact("right", ROLES[2], right) for right in ACTIONS))
        self.credentials, self.deliveries = Credentials(site, model), Deliveries(site, model)
        self.commands.clear()
        self.compare()

    # What the actions use

    def part(self, kind):
        if kind not in self.parts:
            self.parts[kind] = kind(self)
        return self.parts[kind]

    def shuffled(self, values):
        return self.random.sample(values, len(values))

    def pick(self, values):
        values = sorted(values)
        require(values)
        return self.random.choice(values)

    def some(self, values, least=1):
        values = sorted(values)
        require(len(values) >= least)
        return frozenset(self.random.sample(values, self.random.randint(least, len(values))))

    def note(self, text):
        self.steps.append(f"    {text}".replace(harness.WORK + os.sep, ""))

    def command(self, *words, account=None, succeeds=True):
        """Runs a command, which must succeed or fail as told. With None, it may do either."""
        result = self.site.busbar(*words, account=account)
        self.note(f"{account or 'operator'}$ busbar {shlex.join(map(str, words))}  # status {result.returncode}")
        is_expected = result.returncode >= 0 and succeeds in (None, result.returncode == 0)
        check(is_expected, f"the last command must {'fail' if succeeds is False else 'succeed'}:\n{result.stdout}{result.stderr}")
        self.commands.update(" ".join(words[:count]) for count in (1, 2, 3))
        return result

    def operator(self, node, *words, **options):
        return self.command(*words, "--config", str(node.file), **options)

    def call(self, account, operation, **fields):
        self.note(f"{account} calls {operation} {fields}")
        return self.site.call(account, operation, **fields)

    def write_files(self):
        self.site.write_files(**{name: file.present for name, file in self.model.files.items()})

    def restart(self, state, node):
        with self.node_is(state, node):
            pass

    @contextlib.contextmanager
    def node_is(self, state, node):
        """Runs a block while a node is `running`, `stopped` or `killed`."""
        if state == "running":
            yield
            return
        self.note(f"{node.cell} is {state}")
        node.kill() if state == "killed" else node.stop()
        yield
        self.note(f"{node.cell} starts")
        self.site.start(node)
