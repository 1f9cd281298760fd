"""`busbar env` beside a development node: `terminal.py PROGRAM`. `aws` is a stand-in that prints its arguments."""

import os
import pathlib
import shutil
import subprocess
import sys

import harness
from harness import ENDPOINT, check, equal, part

PROGRAM = pathlib.Path(sys.argv[1]).resolve()
WORK = pathlib.Path(harness.WORK).resolve()
(WORK / "bin").mkdir()
(WORK / "bin/aws").write_text('#!/bin/sh\necho aws "$@"\n')
(WORK / "bin/aws").chmod(0o700)
PATH = f"{WORK}/bin:/usr/bin:/bin"
HOME = WORK / "it's my [home] *"
HOME.mkdir(0o700)
WRAPPER = HOME / ".local/state/busbar/bin/aws"
CALL = f"aws --endpoint-url {ENDPOINT} sqs list-queues\n"


def run(commands, *options, shell="bash", before="", **variables):
    """What commands print in a shell that has run `busbar env`."""
    script = f'{before}\neval "$("$0" env "$@")"\n{commands}'
    return subprocess.check_output([shell, "-ec", script, PROGRAM, *options], cwd=WORK, env={"PATH": PATH, "HOME": str(HOME), **variables}, encoding="utf-8")


def refused(text, *options):
    result = subprocess.run([PROGRAM, "env", *options], cwd=WORK, capture_output=True, encoding="utf-8", check=False)
    check(result.returncode != 0 and text in result.stderr and not result.stdout, result)


def copy_profiles(directory, endpoint, time=1):
    config = shutil.copytree(WORK / "data/aws", WORK / directory / "aws") / "config"
    config.write_text(config.read_text().replace(ENDPOINT, endpoint))
    os.utime(config, (time, time))


part("every call of aws names the node, also in a script, and after a second run")
AGAIN = 'first=$PATH; eval "$(busbar env --data data)"; test "$PATH" = "$first"'
callers = ["aws sqs list-queues", "sh -c 'aws sqs list-queues'", "echo sqs list-queues | xargs aws", f"{AGAIN}; env aws sqs list-queues"]
for shell in filter(shutil.which, ("bash", "sh", "zsh")):
    equal(run("\n".join(callers), "--data", "data", shell=shell, before="aws >/dev/null\naws() { false; }"), CALL * len(callers), shell)
equal(run("command -v aws", "--data", "data"), f"{WRAPPER}\n")
equal([path.stat().st_mode & 0o077 for path in (WRAPPER, WRAPPER.parent)], [0, 0])
equal(run("aws", "--data", "data", before="shopt -s expand_aliases\nalias aws=false"), f"aws --endpoint-url {ENDPOINT}\n")
equal(run("unset AWS_ENDPOINT_URL; (aws) 2>/dev/null || echo refused", "--data", "data"), "refused\n")
for option in ("--endpoint-url http://127.0.0.1:1", "--endpoint-url=http://127.0.0.1:1"):
    equal(run(f"aws sqs {option}; unset AWS_ENDPOINT_URL; aws sqs {option}", "--data", "data"), f"aws sqs {option}\n" * 2)

part("the wrapper calls neither itself nor a second one in a circle")
(WORK / "shims").mkdir()
(WORK / "shims/aws").write_text(f'#!/bin/sh\nPATH=$(echo "$PATH" | sed "s|{WORK}/shims:||") exec aws "$@"\n')
(WORK / "shims/aws").chmod(0o700)
equal(run("timeout 60 aws sqs list-queues", "--data", "data", PATH=f"{WORK}/shims:{PATH}"), CALL)
other = f'eval "$(XDG_STATE_HOME={WORK}/state busbar env --data data)"; eval "$(busbar env --data data)"'
equal(run(f"{other}; timeout 60 aws sqs list-queues", "--data", "data"), CALL)
equal(run('PATH=${PATH%%:*}; aws 2>&1 || echo $?', "--data", "data"), "aws: the command is not installed\n127\n")

part("the wrapper is never where other users can write")
for name, mode in (("open", 0o777), ("group", 0o770), ("sticky/busbar/bin", 0o1777)):
    (WORK / name).mkdir(parents=True)
    (WORK / name).chmod(mode)
for state in (WORK / "open", WORK / "group", WORK / "sticky", WORK / "a:b", "relative"):
    equal(run("command -v aws", "--data", "data", XDG_STATE_HOME=str(state)), f"{WRAPPER}\n", state)
equal([*(WORK / "open").iterdir(), *(WORK / "sticky/busbar/bin").iterdir()], [])

part("another node gets only the wrapper")
equal(run('aws; echo "$AWS_PROFILE"', "--endpoint", "https://127.0.0.1:1", AWS_PROFILE="own"), "aws --endpoint-url https://127.0.0.1:1\nown\n")
refused("takes a URL", "--endpoint", "127.0.0.1")
refused("exclude each other", "--endpoint", ENDPOINT, "--data", "data")

part("earlier settings are gone")
earlier = ("AWS_ACCESS_KEY_ID", "AWS_SESSION_TOKEN", "AWS_PROFILE", "AWS_REGION", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_SQS", "BUSBAR_ADMIN")
variables = run("env", "--data", "data", **dict.fromkeys(earlier, "earlier"))
check("=earlier" not in variables and "AWS_PROFILE=a\n" in variables, variables)

part("busbar and the examples are found from any directory")
commands = 'cd /; test -f "$BUSBAR_EXAMPLES/webhook.py"; busbar map > /dev/null; busbar map --profile b > /dev/null; command -v busbar'
equal(run(commands, "--data", "data"), f"{PROGRAM}\n")

part("a development node says that it has no shared settings")
check("`busbar dev` has no shared settings" in run("! busbar network list 2>&1", "--data", "data"))

part("paths are quoted")
odd = "it's $(touch injected) `touch injected` '\u0301 \\"
copy_profiles(odd, ENDPOINT)
equal(run('printf %s "$AWS_CONFIG_FILE"', "--data", odd), f"{WORK}/{odd}/aws/config")
check(not (WORK / "injected").exists())
copy_profiles("two\nlines", ENDPOINT)
refused("control character", "--data", "two\nlines")

part("the default is the node that was started last")
refused("Start 'busbar dev' first")
refused("are in nowhere", "--data", "nowhere")
copy_profiles(".busbar-dev", "http://127.0.0.1:1", time=100)
equal(run('echo "$AWS_ENDPOINT_URL"'), "http://127.0.0.1:1\n")
copy_profiles("data/dev", "http://127.0.0.1:2", time=200)
equal(run('echo "$AWS_ENDPOINT_URL"'), "http://127.0.0.1:2\n")
os.utime(WORK / ".busbar-dev/aws/config", (300, 300))
equal(run('echo "$AWS_ENDPOINT_URL"'), "http://127.0.0.1:1\n")
