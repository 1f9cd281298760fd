"""The manual pages that the packages contain name every command and every option of the program."""

import json
import os
import subprocess
import sys

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
PLACE = os.path.join(os.environ["BUSBAR_WORK"], "man")

os.mkdir(PLACE)
described = subprocess.run([os.environ["BUSBAR_BINARY"], "--experimental-dump-help"], capture_output=True, check=True).stdout
subprocess.run([sys.executable, os.path.join(ROOT, "deploy/lib/manual.py"), PLACE, "0"], input=described, check=True)


def text(name):
    with open(os.path.join(PLACE, name + ".1"), encoding="utf-8") as file:
        return file.read().replace("\\-", "-")


def check(command, path, page):
    assert " ".join(path) in page, f"no page has 'busbar {' '.join(path)}'"
    for argument in command.get("arguments", []):
        if argument["shouldDisplay"] and argument["kind"] != "positional":
            name = argument["preferredName"]["name"]
            assert name in ("help", "version") or f"--{name}" in page or f"-{name}" in page, f"{path} lacks --{name}"
    for inner in command.get("subcommands", []):
        if inner["commandName"] != "help":
            check(inner, path + [inner["commandName"]], page)


overview = text("busbar")
for command in json.loads(described)["command"]["subcommands"]:
    name = command["commandName"]
    if name != "help" and command["shouldDisplay"]:
        assert f"busbar-{name}" in overview, f"the page of busbar does not name {name}"
        check(command, ["busbar", name], text("busbar-" + name))
