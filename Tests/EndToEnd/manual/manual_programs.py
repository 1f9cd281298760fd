"""The Python tutorial, and the examples for boto3 and curl, in the terminal of `busbar env`: `manual_programs.py PROGRAM`."""

import os
import pathlib
import shlex
import sys

import harness
import pages
from harness import part

# `python3` and `aws` are those of the tests.
environment = {**os.environ, "PATH": f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}", "TMPDIR": harness.WORK, "no_proxy": "*"}
setup = (f'eval "$({shlex.quote(sys.argv[1])} env --data data)"', "")

part("the tutorial")
with pages.with_free_webhook_port(pages.read("docs/tutorials/python.md")) as text:
    pages.follow([setup, *pages.steps(text)], harness.WORK, environment)

part("connect your application")
pages.follow([setup, *pages.steps(pages.read("docs/guides/connect.md"))], harness.WORK, environment)
