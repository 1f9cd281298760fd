"""Generates the command reference from the program's own help.

    busbar --experimental-dump-help | python3 deploy/lib/cli_reference.py > docs/reference/cli.md
"""

import collections
import json
import sys
from collections.abc import Iterator
from typing import Any

Record = dict[str, Any]
# Sets of options that are described once, at the top, in the words of MODEL_COMMAND.
SHARED: dict[str, tuple[str, ...]] = {
    "Admin options": ("admin", "config", "ca", "token-file", "cert", "key"),
    "Tenant options": ("endpoint", "profile", "region"),
}
MODEL_COMMAND: str = "busbar map"
# The paragraphs about scope that most commands repeat. The introduction explains their short forms.
SCOPES: dict[str, str] = {
    "Scope: cell. It acts on the whole cell, through any member.": "Scope: cell.",
    "Scope: node. It acts on one node, not on the other members of its cell.": "Scope: node.",
}
INTRODUCTION: str = """`deploy/lib/cli_reference.py` generates this page from `busbar --help`.

A command with the scope *cell* acts on the whole cell, through any member. One with the scope *node* acts only on one node.
Options that several subcommands share are listed under their parent command."""
TABLE_HEAD: str = "| argument | meaning |\n|---|---|\n"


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
    return f"{names} {value}".strip() + ("..." if argument["isRepeating"] else "")


def row(argument: Record) -> str:
    parts = [argument.get("abstract", ""), argument.get("discussion", "")]
    if argument.get("allValues"):
        parts.append("One of " + ", ".join(f"`{value}`" for value in argument["allValues"]) + ".")
    if argument.get("defaultValue"):
        parts.append(f"Default: `{argument['defaultValue']}`.")
    if not argument["isOptional"] and argument["kind"] != "flag":
        parts.append("Required.")
    cells = (f"`{spelling(argument)}`", " ".join(" ".join(parts).split()))
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"


def options(command: Record) -> dict[str, str]:
    """The rows of a command's options, by name."""
    return {a["preferredName"]["name"]: row(a) for a in arguments(command) if a["kind"] != "positional"}


class Reference:
    """Describes each option once: at the top of the page, under a parent command, or under its only command."""

    def __init__(self, root: Record) -> None:
        self.commands: dict[str, Record] = dict(sorted(commands(root), key=lambda item: item[0])[1:])
        model = options(self.commands[MODEL_COMMAND])
        self.shared: dict[str, list[str]] = {title: [model[name] for name in names] for title, names in SHARED.items()}

    def shared_sets(self, name: str) -> list[str]:
        """The sets of which a command has all options, most of them with the same description."""
        own = options(self.commands[name])
        return [
            title
            for title, rows in self.shared.items()
            if own.keys() >= set(SHARED[title]) and 2 * len(set(rows) & set(own.values())) > len(rows)
        ]

    def shared_rows(self, name: str) -> set[str]:
        return {text for title in self.shared_sets(name) for text in self.shared[title]}

    def family_rows(self, parent: str) -> dict[tuple[str, ...], list[str]]:
        """The other options that several subcommands have in common, by these subcommands."""
        users: dict[str, list[str]] = collections.defaultdict(list)
        for name, command in self.commands.items():
            above, _, last = name.rpartition(" ")
            if above == parent and parent in self.commands:
                for text in options(command).values():
                    if text not in self.shared_rows(name):
                        users[text].append(last)
        rows: dict[tuple[str, ...], list[str]] = collections.defaultdict(list)
        for text, names in users.items():
            if len(names) > 1:
                rows[tuple(names)].append(text)
        return rows

    def section(self, name: str) -> Iterator[str]:
        command = self.commands[name]
        parent, _, last = name.rpartition(" ")
        inherited = {text for names, rows in self.family_rows(parent).items() if last in names for text in rows}
        paragraphs = command.get("discussion", "").split("\n\n")
        yield f"{'#' * len(name.split())} {name}"
        yield command.get("abstract", "")
        yield from (text for text in paragraphs if text not in SCOPES)
        if own := [text for text in map(row, arguments(command)) if text not in inherited | self.shared_rows(name)]:
            yield table(own)
        for names, rows in self.family_rows(name).items():
            yield f"Options of {', '.join(f'`{child}`' for child in names)}:"
            yield table(rows)
        notes = [SCOPES[text] for text in paragraphs if text in SCOPES]
        links = [link(f"`{parent.split()[-1]}` options", parent)] if inherited else []
        links += [link(title.lower(), title) for title in self.shared_sets(name)]
        yield " ".join([*notes, f"Takes {', '.join(links)}."] if links else notes)

    def blocks(self) -> Iterator[str]:
        yield from ("# Commands", INTRODUCTION)
        for title, rows in self.shared.items():
            yield from (f"## {title}", table(rows))
        for name in self.commands:
            yield from self.section(name)


def table(rows: list[str]) -> str:
    return TABLE_HEAD + "\n".join(rows)


def link(text: str, heading: str) -> str:
    return f"[{text}](#{heading.lower().replace(' ', '-')})"


def main() -> None:
    print("\n\n".join(filter(None, Reference(json.load(sys.stdin)["command"]).blocks())))


if __name__ == "__main__":
    main()
