"""The aws commands that `busbar dev`, deploy/run and the quickstart tell users to type, as they are and in a shell.

    printed_commands.py TEXT PROGRAM WORD...

TEXT is what `busbar dev` has printed, and PROGRAM is `busbar`. The words run the tool that is `aws` in the shell. A command runs
only if it names the node, because old versions of the tool ignore every other setting of the endpoint, and would call AWS.
"""

import os
import shlex
import subprocess
import sys

import harness
import pages
from harness import B, check, part

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
PLACE = os.path.join(harness.WORK, "terminal")
PROGRAMS = os.path.join(PLACE, "bin")
AWS = f"""#!/bin/sh
case " $* " in
    *" --endpoint-url {harness.ENDPOINT} "*) exec {shlex.join(sys.argv[3:])} "$@" ;;
esac
echo "This command does not name the node, and could call AWS: aws $*" >&2
exit 1
"""


def environment():
    """The environment of a shell that has `aws` and `busbar` and knows nothing of the node."""
    values = {**os.environ, "PATH": f"{PROGRAMS}:{os.environ['PATH']}"}
    for name in ("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"):
        del values[name]
    return values


def run(text, *arguments):
    """Runs lines in a shell; returns what they print."""
    shell = ["bash", "-e", "-c", text, "bash", *arguments]
    result = subprocess.run(
        shell, cwd=PLACE, env=environment(), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=100, check=False
    )
    check(result.returncode == 0, text, result.stdout, result.stderr)
    return result.stdout


def follow(instructions):
    """Types the indented lines of instructions, and checks that they show a queue of account b and a bus of account a."""
    lines = instructions.partition("In another terminal:")[2].splitlines()
    seen = run("\n".join(line for line in lines if line.startswith("  ")))
    for text in (f'"{harness.ENDPOINT}/{B}/seen"', '"Name": "default"'):
        check(text in seen, text, "is missing in", seen, "after", instructions)


# `busbar env` finds the data of the node in data/dev.
os.makedirs(os.path.join(PLACE, "data"))
os.symlink(os.path.join(harness.WORK, "data"), os.path.join(PLACE, "data/dev"))
os.mkdir(PROGRAMS)
os.symlink(sys.argv[2], os.path.join(PROGRAMS, "busbar"))
with open(os.path.join(PROGRAMS, "aws"), "w", encoding="utf-8") as file:
    file.write(AWS)
os.chmod(file.name, 0o755)
harness.client("sqs", "b").create_queue(QueueName="seen")

part("busbar dev")
follow(sys.argv[1])

part("deploy/run")
show = '. "$1/deploy/lib/demonstration.sh"; data=$2 endpoint=$3 busbar=$4 node_pid=1; show_instructions'
follow(run(show, ROOT, os.path.join(harness.WORK, "data"), harness.ENDPOINT, sys.argv[2]))

part("the quickstart")
with pages.with_free_webhook_port(pages.read("docs/quickstart.md")) as text:
    pages.follow(pages.steps(pages.replace(text, "http://127.0.0.1:8080", harness.ENDPOINT)), PLACE, environment())
