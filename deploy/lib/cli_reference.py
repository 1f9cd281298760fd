"""Generates the command reference from the program's own help.

    busbar --experimental-dump-help | python3 deploy/lib/cli_reference.py > docs/reference/cli.md
"""

import collections
import json
import re
import sys
from collections.abc import Iterator
from typing import Any

from help_dump import abstract_and_default

Record = dict[str, Any]
# Sets of options that are described once, at the top, in the words of MODEL_COMMAND.
SHARED: dict[str, tuple[str, ...]] = {
    "Admin options": ("admin", "config", "ca", "token-file", "cert", "key"),
    "Tenant options": ("endpoint", "profile", "region"),
}
MODEL_COMMAND: str = "busbar map"
# The paragraphs about scope that most commands repeat. The introduction makes the first one the default.
SCOPES: dict[str, str] = {
    "Scope: cell. It acts on the whole cell, through any member.": "",
    "Scope: node. It acts on one node, not on the other members of its cell.": "Scope: node.",
}
# Where the manual covers all of a command's long description, a link replaces it.
GUIDES: dict[str, str] = {
    "busbar account move": "[account moves](../operations/load-balancing.md#move-an-account)",
    "busbar backup make": "[making a backup](../operations/backup.md#make-a-backup)",
    "busbar cell go-alone": "[disaster recovery](../operations/disaster-recovery.md#when-two-machines-are-lost)",
    "busbar cell invite": "[join tokens](../reference/cells.md#the-token)",
    "busbar cluster grow": "[adding a cell](../operations/load-balancing.md#add-a-cell)",
    "busbar cluster balance": "[load balancing](../operations/load-balancing.md#balance-the-accounts)",
    "busbar dlq": "[dead letters](../guides/dead-letters.md)",
    "busbar dlq redrive": "[redriving](../guides/dead-letters.md#send-letters-to-their-targets-again)",
    "busbar doctor": "[its checks](../reference/alerts.md#checks-of-busbar-doctor)",
    "busbar edge list": "[its columns](../operations/edges.md#list-and-revoke)",
    "busbar encryption enable": "[the procedure, which cannot be undone](../operations/encryption.md#encrypt-an-existing-store)",
    "busbar encryption rotate": "[key rotation](../operations/encryption.md#move-the-root-key)",
    "busbar explain": "[missing events](../guides/explain.md)",
    "busbar function run": "[workers](../guides/functions.md#run-a-function-from-your-own-files)",
    "busbar iam key": "[IAM for operators](iam.md#for-operators)",
    "busbar join": "[joining a cell](../operations/high-availability.md#add-a-member)",
    "busbar key": "[access keys](../operations/tenants.md#revoke-an-access-key)",
    "busbar key token": "[CloudEvents](cloudevents.md#from-a-sender)",
    "busbar restore": "[restoring a backup](../operations/disaster-recovery.md#recover-from-a-directory)",
    "busbar rotate": "[rotating secrets](../operations/encryption.md#rotate-secrets)",
    "busbar serve": "[the configuration](configuration.md)",
    "busbar simulate": "[the simulator](../internals/simulator.md)",
    "busbar source": "[webhooks](../guides/webhooks.md)",
    "busbar tenant": "[tenants](../operations/tenants.md)",
}
INTRODUCTION: str = """`deploy/lib/cli_reference.py` generates this page from `busbar --help`.

Options that several subcommands share are listed under their parent command. Arguments in brackets are optional.
A command that contacts a node acts on its whole cell, through any member, unless it states another scope."""


def commands(command: Record, parent: str = "") -> Iterator[tuple[str, Record]]:
    """A command and all visible commands below it, with their full names."""
    name = f"{parent} {command['commandName']}".strip()
    yield name, command
    for child in command.get("subcommands", []):
        if child["shouldDisplay"] and child["commandName"] != "help":
            yield from commands(child, name)


def arguments(command: Record) -> list[Record]:
    return [a for a in command.get("arguments", []) if a["shouldDisplay"] and a["valueName"] not in ("help", "version")]


def spelling(argument: Record) -> str:
    names = ", ".join(("--" if name["kind"] == "long" else "-") + name["name"] for name in argument.get("names", []))
    value = "" if argument["kind"] == "flag" else argument["valueName"].upper()
    text = f"{names} {value}".strip() + ("..." if argument["isRepeating"] else "")
    return f"[{text}]" if argument["kind"] == "positional" and argument["isOptional"] else text


def entry(argument: Record) -> str:
    """An argument as an item of a list."""
    abstract, default = abstract_and_default(argument)
    parts = [abstract, argument.get("discussion", "")]
    if not set(argument.get("allValues", [])) <= set(re.findall(r"[\w-]+", parts[0])):
        parts.append(f"One of {code_list(argument['allValues'])}.")
    if default:
        parts.append(f"Default: `{default}`.")
    if not argument["isOptional"] and argument["kind"] == "option":
        parts.append("Required.")
    return f"- `{spelling(argument)}`: " + " ".join(" ".join(parts).split())


def options(command: Record) -> dict[str, str]:
    """The entries of a command's options, by name."""
    return {a["preferredName"]["name"]: entry(a) for a in arguments(command) if a["kind"] != "positional"}


def description(name: str, command: Record) -> Iterator[str]:
    yield command.get("abstract", "") + (f" See {GUIDES[name]}." if name in GUIDES else "")
    for text in command.get("discussion", "").split("\n\n"):
        if name not in GUIDES or text.startswith("Scope: "):
            for scope, short in SCOPES.items():
                text = text.replace(scope, short).strip() if text.startswith(scope) else text
            yield text


class Reference:
    """Describes each option once: at the top of the page, under a parent command, or under its only command."""

    def __init__(self, root: Record) -> None:
        self.commands: dict[str, Record] = dict(sorted(commands(root), key=lambda item: item[0])[1:])
        model = options(self.commands[MODEL_COMMAND])
        self.shared: dict[str, list[str]] = {title: [model[name] for name in names] for title, names in SHARED.items()}

    def leaves(self, family: str) -> list[str]:
        """The runnable commands at or below a top-level command."""
        return [
            name
            for name, command in self.commands.items()
            if family_of(name) == family and not command.get("subcommands")
        ]

    def takes(self, name: str, title: str) -> bool:
        """Whether a command has all options of a shared set, most of them with the same description."""
        own, entries = options(self.commands[name]), self.shared[title]
        return own.keys() >= set(SHARED[title]) and 2 * len(set(entries) & set(own.values())) > len(entries)

    def entries(self, name: str) -> list[str]:
        """The arguments of a command, except those of its shared sets."""
        shared = {text for title, entries in self.shared.items() if self.takes(name, title) for text in entries}
        return [text for text in map(entry, arguments(self.commands[name])) if text not in shared]

    def family_entries(self, family: str) -> dict[tuple[str, ...], list[str]]:
        """The options that several subcommands have in common, by these subcommands."""
        users: dict[str, list[str]] = collections.defaultdict(list)
        for name in self.leaves(family):
            for text in self.entries(name):
                if text in options(self.commands[name]).values():
                    users[text].append(name)
        entries: dict[tuple[str, ...], list[str]] = collections.defaultdict(list)
        for text, names in users.items():
            if len(names) > 1:
                entries[tuple(names)].append(text)
        return entries

    def subject(self, family: str, names: tuple[str, ...]) -> str:
        """The start of a sentence about the options that some commands of a family take."""
        if names == (family,):
            return "Takes"
        others = [name.removeprefix(f"{family} ") for name in self.leaves(family) if name not in names]
        if not others:
            return "All subcommands take"
        if len(others) == 1 and len(names) > 3:
            return f"All subcommands except `{others[0]}` take"
        *first, last = (name.removeprefix(f"{family} ") for name in names)
        return f"{code_list(first)} and `{last}` take" if first else f"`{last}` takes"

    def common_options(self, family: str) -> Iterator[str]:
        links: dict[tuple[str, ...], list[str]] = collections.defaultdict(list)
        for title in self.shared:
            if names := tuple(name for name in self.leaves(family) if self.takes(name, title)):
                links[names].append(link(title))
        common = self.family_entries(family)
        for names in links | common:
            sets, entries = " and ".join(links.get(names, [])), common.get(names, [])
            ending = f" {sets}." if not entries else f" {sets}, with:" if sets else ":"
            yield from (self.subject(family, names) + ending, "\n".join(entries))

    def section(self, name: str) -> Iterator[str]:
        family = family_of(name)
        inherited = {text for entries in self.family_entries(family).values() for text in entries}
        yield f"{'#' * len(name.split())} {name}"
        yield from description(name, self.commands[name])
        yield "\n".join(text for text in self.entries(name) if text not in inherited)
        if name == family:
            yield from self.common_options(family)

    def blocks(self) -> Iterator[str]:
        yield from ("# Commands", INTRODUCTION)
        for title, entries in self.shared.items():
            yield from (f"## {title}", "\n".join(entries))
        for name in self.commands:
            yield from self.section(name)


def family_of(name: str) -> str:
    """The top-level command of a full name: `busbar cell` for `busbar cell add`."""
    return " ".join(name.split()[:2])


def code_list(names: list[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def link(heading: str) -> str:
    return f"[{heading.lower()}](#{heading.lower().replace(' ', '-')})"


def main() -> None:
    print("\n\n".join(filter(None, Reference(json.load(sys.stdin)["command"]).blocks())))


if __name__ == "__main__":
    main()
