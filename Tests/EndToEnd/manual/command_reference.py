"""docs/reference/cli.md is what its generator makes of the program's help."""

import os
import pathlib
import subprocess
import sys

from harness import check

ROOT = pathlib.Path(__file__).resolve().parents[3]
described = subprocess.check_output([os.environ["BUSBAR_BINARY"], "--experimental-dump-help"])
generated = subprocess.check_output([sys.executable, "-X", "utf8", ROOT / "deploy/lib/cli_reference.py"], input=described)
check(
    generated == (ROOT / "docs/reference/cli.md").read_bytes(),
    "run: busbar --experimental-dump-help | python3 deploy/lib/cli_reference.py > docs/reference/cli.md",
)
