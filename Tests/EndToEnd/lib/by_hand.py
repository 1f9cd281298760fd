"""Lets the scripts of cells run by hand as well: `PYTHONPATH=lib python3 cells/cell.py --rounds 60`.

Import this before `harness`. Where the tests run a script, they have set all of this, and nothing happens here.
"""

import atexit
import os
import shutil
import subprocess
import sys
import tempfile

CELL, MEMBERS, ACCOUNT = "west", ["west-1", "west-2", "west-3"], "111122223333"

if "BUSBAR_WORK" not in os.environ:
    _root = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
    _work = tempfile.mkdtemp(prefix="busbar-cell-")
    _keep = "--keep" in sys.argv
    if _keep:
        sys.argv.remove("--keep")
        print(f"logs and data stay in {_work}", file=sys.stderr)
    else:
        atexit.register(shutil.rmtree, _work, ignore_errors=True)
    os.environ["BUSBAR_WORK"] = _work
    os.environ["BUSBAR_CERTS"] = os.path.join(_work, "certs")
    _binary = os.environ.get("BUSBAR_BINARY", os.path.join(_root, ".build/release/busbar"))
    os.environ["BUSBAR_BINARY"] = os.path.abspath(_binary)
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    subprocess.run(
        [os.path.join(_root, "certs/make-cluster-certs"), os.environ["BUSBAR_CERTS"]]
        + [f"{CELL}/{name}={ACCOUNT}" for name in MEMBERS],
        check=True, stdout=subprocess.DEVNULL,
    )
