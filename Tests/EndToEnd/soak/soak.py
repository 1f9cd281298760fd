"""The soak test, as docs/internals/testing.md describes it: `deploy/test --soak MINUTES`."""

import argparse
import importlib
import os
import secrets
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))

import soak_plan


def parse():
    parser = argparse.ArgumentParser(description=__doc__)
    length = parser.add_mutually_exclusive_group(required=True)
    length.add_argument("--minutes", type=int)
    length.add_argument("--steps", type=int, help="end after so many steps instead")
    parser.add_argument("--seed", type=int, default=secrets.randbelow(1_000_000))
    parser.add_argument("--actions", type=lambda text: text.split(","), default=list(soak_plan.KINDS))
    parser.add_argument("--bucket", nargs="+", default=["fake"], metavar="KIND", help="fake, minio [PROGRAM] or seaweedfs [PROGRAM]")
    options = parser.parse_args()
    known = ["recovery", *soak_plan.KINDS, *(f"{kind}:{variant}" for kind, variants in soak_plan.KINDS.items() for variant in variants)]
    if unknown := set(options.actions) - set(known):
        parser.error(f"unknown action {', '.join(sorted(unknown))}; choose from: {', '.join(known)}")
    if "recovery" in options.actions and len(options.actions) > 1:
        parser.error("the action recovery has an installation of its own, so it goes with no other")
    if "upgrade" in options.actions and not os.environ.get("BUSBAR_FORMER_BINARY"):
        parser.error("the action upgrade needs the program of the last release in BUSBAR_FORMER_BINARY")
    return options


def main():
    options = parse()
    work = tempfile.mkdtemp(prefix=f"busbar-soak-{options.seed}-")
    program = os.environ.get("BUSBAR_BINARY", Path(__file__).resolve().parents[3] / ".build/debug/busbar")
    # A build during the run must not change the program.
    program = shutil.copy(program, f"{work}/busbar")
    os.environ.update(BUSBAR_WORK=work, BUSBAR_CERTS=f"{work}/certs", BUSBAR_BINARY=program, AWS_EC2_METADATA_DISABLED="true")
    # Requests to a machine that a fault has cut off must give up soon. The waits of the soak test have their own patience.
    os.environ["BUSBAR_TIMING"] = "1"
    # The other modules read these variables when they are imported.
    is_clean = importlib.import_module("soak_recovery" if options.actions == ["recovery"] else "soak_run").run(options)
    if is_clean:
        shutil.rmtree(work)
    return 0 if is_clean else 1


if __name__ == "__main__":
    sys.exit(main())
