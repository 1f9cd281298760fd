"""Which processes the Runtime API of a command serves: `function_clients.py PROGRAM`."""

import contextlib
import os
import pathlib
import subprocess
import sys

import harness
from harness import check, equal, part, until

WORK = pathlib.Path(harness.WORK)
ASK = 'curl -s --noproxy "*" -o /dev/null -w "%{http_code} " "$AWS_LAMBDA_RUNTIME_API/2018-06-01/runtime/absent"'
# A child asks, and then a process whose parent has ended.
PROGRAM = f"""
{ASK} > own
mkfifo orphaned
( (read -r _ < orphaned; {ASK} >> own; echo "$AWS_LAMBDA_RUNTIME_API" > address) & )
echo > orphaned
exec sleep 600
"""


def command(*options):
    return [sys.argv[1], "function", "run", "--name", "f", "--profile", "a", "--init-timeout", "600", *options]


@contextlib.contextmanager
def worker(name, *options):
    """Yields the status that this process, of the same user, gets."""
    folder = WORK / name
    folder.mkdir()
    with subprocess.Popen(command(*options, "--", "sh", "-c", PROGRAM), cwd=folder) as process:
        try:
            address = until("the program has asked", lambda: (folder / "address").exists() and (folder / "address").read_text().strip())
            equal((folder / "own").read_text(), "404 404 ")
            yield subprocess.check_output(ASK, shell=True, env=os.environ | {"AWS_LAMBDA_RUNTIME_API": address}, text=True)
        finally:
            process.terminate()


part("another process of the same user is refused")
with worker("default") as status:
    equal(status, "403 ")

part("a user can be allowed, for a container")
with worker("allowed", "--allow-user", str(os.getuid())) as status:
    equal(status, "404 ")

part("mistakes are named")
for options, text in [
    (["--allow-user", "no-such-user", "--", "true"], "no such user"),
    (["--allow-user", "0"], "needs a program"),
    (["--allow-port", "192.0.2.1:80"], "on loopback"),
    (["--allow-port", "80", "--", "true"], "only to deployed code"),
    (["--allow-port", "80", "--no-sandbox"], "excludes"),
]:
    result = subprocess.run(command(*options), capture_output=True, text=True, timeout=60, check=False)
    check(result.returncode != 0 and text in result.stderr, result)
