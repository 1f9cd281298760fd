"""Generates the command reference from the program's own help.

    busbar --experimental-dump-help | python3 deploy/lib/cli_reference.py > docs/reference/cli.md
"""

import collections
import json
import sys
from collections.abc import Iterator
from typing import Any

Record = dict[str, Any]
# An option that this many commands have with the same description is listed once.
SHARED_FROM: int = 5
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


def shared_rows(everything: list[tuple[str, Record]]) -> list[str]:
    """The most frequent row of each option that many commands have."""
    options = (a for _, command in everything for a in arguments(command) if a["kind"] != "positional")
    counts = collections.Counter((option["preferredName"]["name"], row(option)) for option in options)
    rows: dict[str, str] = {}
    for (name, text), count in counts.most_common():
        if count >= SHARED_FROM:
            rows.setdefault(name, text)
    return sorted(rows.values())


def section(name: str, command: Record, shared: list[str]) -> Iterator[str]:
    yield f"{'#' * len(name.split())} {name}"
    yield command.get("abstract", "")
    yield command.get("discussion", "")
    if own := [row(a) for a in arguments(command) if row(a) not in shared]:
        yield TABLE_HEAD + "\n".join(own)
    if common := [f"`--{a['preferredName']['name']}`" for a in arguments(command) if row(a) in shared]:
        yield f"[Shared options](#shared-options): {', '.join(common)}."


def main() -> None:
    everything = sorted(commands(json.load(sys.stdin)["command"]), key=lambda item: item[0])[1:]
    shared = shared_rows(everything)
    blocks = [
        "# Commands",
        "`deploy/lib/cli_reference.py` generates this page from `busbar --help`.",
        "## Shared options",
        TABLE_HEAD + "\n".join(shared),
    ]
    for name, command in everything:
        blocks += section(name, command, shared)
    print("\n\n".join(filter(None, blocks)))


if __name__ == "__main__":
    main()
