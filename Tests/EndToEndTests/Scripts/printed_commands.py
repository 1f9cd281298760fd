"""The aws commands that `busbar dev`, deploy/run and the quickstart tell users to type, as they are and in a shell.

    printed_commands.py TEXT PROGRAM WORD...

TEXT is what `busbar dev` has printed, and PROGRAM is `busbar`. The words run the tool that is `aws` in the shell. A command runs
only if it names the node, because old versions of the tool ignore every other setting of the endpoint, and would call AWS.
"""

import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys

import harness
from harness import B, check, equal, part, until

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
    values = {**os.environ, "PATH": f"{PROGRAMS}:{os.environ['PATH']}", "BUSBAR_AWS": os.path.join(PROGRAMS, "aws")}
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


def has_payment(name):
    """Whether a file of the shell contains the event that the quickstart puts."""
    file = pathlib.Path(PLACE, name)
    return file.exists() and '"amount":120' in file.read_text()


def follow_quickstart(text):
    """Types lines into one shell, and the `cat` once the function and the webhook have the event; returns what the lines print."""
    before, cat, after = text.partition("\ncat ")
    pipe = subprocess.PIPE
    with subprocess.Popen(["bash", "-e"], cwd=PLACE, env=environment(), stdin=pipe, stdout=pipe, text=True) as shell:
        try:
            # Whatever ends the shell, also the end of this script, ends what the shell runs in the background.
            shell.stdin.write(f"trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n{before}\n")
            shell.stdin.flush()
            files = ("receipts.json", "webhook.txt")
            until(f"the event in {files}", lambda: shell.poll() is not None or all(map(has_payment, files)), 80)
            # The shell waits until `kill` has ended both.
            printed, _ = shell.communicate(f"{cat}{after}\nwait\n", timeout=20)
        finally:
            shell.terminate()
    equal(shell.returncode, 0, f"status of the shell that printed {printed}")
    return printed


def replace(text, old, new):
    """Replaces what a text has once."""
    equal(text.count(old), 1, f"{old} in {text}")
    return text.replace(old, new)


# A process that a test starts has most signals blocked, and so would the programs that `kill` is to end.
signal.pthread_sigmask(signal.SIG_SETMASK, ())
# The quickstart expects the data of the node in data/dev, and the rest where the source has it.
os.makedirs(os.path.join(PLACE, "data"))
os.symlink(os.path.join(harness.WORK, "data"), os.path.join(PLACE, "data/dev"))
shutil.copytree(os.path.join(ROOT, "deploy/examples"), os.path.join(PLACE, "deploy/examples"))
os.mkdir(PROGRAMS)
os.symlink(sys.argv[2], os.path.join(PROGRAMS, "busbar"))
with open(os.path.join(PROGRAMS, "aws"), "w", encoding="utf-8") as file:
    file.write(AWS)
os.chmod(file.name, 0o755)
harness.client("sqs", "b").create_queue(QueueName="seen")

part("busbar dev")
follow(sys.argv[1])

part("deploy/run")
show = '. "$1/deploy/lib/demonstration.sh"; data=$2 endpoint=$3 node_pid=1; show_instructions'
follow(run(show, ROOT, os.path.join(harness.WORK, "data"), harness.ENDPOINT))

part("the quickstart")
with open(os.path.join(ROOT, "docs/quickstart.md"), encoding="utf-8") as file:
    typed = "".join(re.findall(r"^```sh\n(.*?)^```$", file.read(), re.M | re.S))
typed = replace(typed, "http://127.0.0.1:8080", harness.ENDPOINT)
with socket.socket() as holder:
    # This keeps a port free for the webhook, which alone listens there.
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    port = holder.getsockname()[1]
    webhook = pathlib.Path(PLACE, "deploy/examples/webhook.py")
    webhook.write_text(replace(webhook.read_text(), '("127.0.0.1", 9000)', f'("127.0.0.1", {port})'))
    seen = follow_quickstart(replace(typed, "http://127.0.0.1:9000/", f"http://127.0.0.1:{port}/"))
check('\\"amount\\":120' in seen, "the event is missing in", seen)
