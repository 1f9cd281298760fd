"""Writes manual pages from what the program says of its commands.

    busbar --experimental-dump-help | manual.py DIRECTORY SECONDS

There is a page for the program, and one for each command with its subcommands. SECONDS is the date of the pages.
"""

import datetime
import json
import os
import sys

from help_dump import abstract_and_default


def escape(text):
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq")
    return "\n".join("\\&" + line if line.startswith(".") else line for line in text.split("\n"))


def spelled(name):
    return ("--" if name["kind"] == "long" else "-") + name["name"]


def arguments(command, kinds):
    found = [a for a in command.get("arguments", []) if a["shouldDisplay"] and a["kind"] in kinds]
    return [a for a in found if a.get("valueName") not in ("help", "version")]


def synopsis(command, path):
    words = [f".B {escape(' '.join(path))}"]
    for argument in arguments(command, ("positional", "option", "flag")):
        value = f"\\fI{escape(argument['valueName'])}\\fR"
        if argument["kind"] != "positional":
            name = f"\\fB{escape(spelled(argument['preferredName']))}\\fR"
            value = name if argument["kind"] == "flag" else f"{name} {value}"
        if argument["isRepeating"]:
            value += " ..."
        words.append(f"[{value}]" if argument["isOptional"] else value)
    if command.get("subcommands"):
        words.append("\\fIcommand\\fR ...")
    return "\n".join(words)


def explained(argument):
    if argument["kind"] == "positional":
        head = f"\\fI{escape(argument['valueName'])}\\fR"
    else:
        head = ", ".join(f"\\fB{escape(spelled(name))}\\fR" for name in argument["names"])
        if argument["kind"] == "option":
            head += f" \\fI{escape(argument['valueName'])}\\fR"
    abstract, default = abstract_and_default(argument)
    text = escape(abstract)
    if default:
        text += f" The default is \\fB{escape(default)}\\fR."
    return f".TP\n{head}\n{text}"


def description(command):
    parts = [command.get("abstract", ""), command.get("discussion", "")]
    return "\n.PP\n".join(escape(part).replace("\n\n", "\n.PP\n") for part in parts if part)


def sections(command, path):
    """The synopsis, the description and the options of a command and all its subcommands."""
    yield command, path
    for inner in command.get("subcommands", []):
        if inner["commandName"] != "help":
            yield from sections(inner, path + [inner["commandName"]])


def page(command, path, date, version):
    title = "-".join(path)
    lines = [f'.TH {escape(title.upper())} 1 "{date}" "{escape(version)}" "Busbar"']
    lines += [".SH NAME", f"{escape(title)} \\- {escape(command.get('abstract', '').rstrip('.'))}"]
    parts = list(sections(command, path)) if len(path) > 1 else [(command, path)]
    lines.append(".SH SYNOPSIS")
    for inner, place in parts:
        lines += [".PP", synopsis(inner, place)]
    lines.append(".SH DESCRIPTION")
    for inner, place in parts:
        if len(parts) > 1:
            lines.append(f".SS {escape(' '.join(place))}")
        lines.append(description(inner))
        lines += [explained(argument) for argument in arguments(inner, ("positional", "option", "flag"))]
    return lines


def main():
    directory, seconds = sys.argv[1], int(sys.argv[2])
    date = datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).strftime("%Y-%m-%d")
    program = json.load(sys.stdin)["command"]
    name = program["commandName"]
    commands = [inner for inner in program["subcommands"] if inner["commandName"] != "help" and inner["shouldDisplay"]]
    pages = {name: page(program, [name], date, name)}
    pages[name].append(".SH COMMANDS")
    for inner in commands:
        title = f"{name}-{inner['commandName']}"
        pages[name].append(f".TP\n.BR {escape(title)} (1)\n{escape(inner.get('abstract', ''))}")
        pages[title] = page(inner, [name, inner["commandName"]], date, name) + [".SH SEE ALSO", f".BR {name} (1)"]
    pages[name] += [".SH SEE ALSO", "/usr/share/doc/busbar/html/index.html is the manual. /usr/share/doc/busbar/docs has it as text."]
    for title, lines in pages.items():
        with open(os.path.join(directory, f"{title}.1"), "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")


main()
