"""What all scripts share that make the kept store of a single node, and compare it.

    PYTHONPATH=../lib python3 SCRIPT make PROGRAM

makes the store with the `busbar` program PROGRAM: `stores/fixtures/NAME.tar.xz`, the data directory of a node, and `stores/fixtures/NAME.json`, the
expected answers. It does not replace a store that exists. Without arguments, the script opens the store and compares the answers.

Import this module before all others of this directory, because they read the environment.
"""

import os
import shutil
import subprocess
import sys
import tempfile

_ARGUMENTS = sys.argv[1:]
if _ARGUMENTS:
    if len(_ARGUMENTS) != 2 or _ARGUMENTS[0] != "make":
        sys.exit(__doc__)
    _WORK = tempfile.mkdtemp(prefix="busbar-store-")
    os.environ.update(
        BUSBAR_BINARY=os.path.abspath(_ARGUMENTS[1]), BUSBAR_WORK=_WORK, BUSBAR_CERTS=os.path.join(_WORK, "certs"),
        AWS_EC2_METADATA_DISABLED="true",
    )

# These read the environment.
import cluster  # noqa: E402
import kept_store  # noqa: E402
from harness import A  # noqa: E402


def issue(nodes):
    """Makes certificates for nodes such as `home/home-1=ACCOUNT`."""
    make = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../certs/make-cluster-certs")
    subprocess.run([make, cluster.CERTS, *nodes], check=True, stdout=subprocess.DEVNULL)


def make_node(accounts=(A,), **extra):
    """A node whose store has the default settings."""
    issue([f"home/home-1={','.join(accounts)}"])
    node = cluster.Node("home", "home-1", list(accounts), extra={"store": {}, **extra})
    # A kept store could not be opened again with a random key.
    node.has_root_key = False
    return node


def open_node(name, **extra):
    """A running node with the kept store."""
    node = make_node(**extra)
    kept_store.unpack(name, node.directory)
    return node.start()


def run(make, compare):
    """Makes the store, or compares it."""
    if not _ARGUMENTS:
        return compare()
    try:
        make()
    finally:
        shutil.rmtree(_WORK, ignore_errors=True)
