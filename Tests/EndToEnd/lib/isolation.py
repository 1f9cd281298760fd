"""Separates a test from the machine's network and from its user's credentials."""

import contextlib
import ctypes
import os
import shutil
import subprocess

_NEW_NETWORK = 0x40000000
_libc = ctypes.CDLL(None, use_errno=True)
PROXIES = {name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")}


def clean_environment():
    nodes = ("BUSBAR_ADMIN", "BUSBAR_CONFIG", "BUSBAR_ENDPOINT")
    for name in list(os.environ):
        if name.startswith(("AWS_", *nodes)) or name.startswith("BUSBAR_") and not os.environ[name]:
            del os.environ[name]
    os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_PAGER="cat")


@contextlib.contextmanager
def only_loopback():
    """Puts this thread, and what it starts, into an empty network namespace, if it has the privilege."""
    with open("/proc/thread-self/ns/net", "rb") as former:
        if not shutil.which("ip") or _libc.setns(former.fileno(), _NEW_NETWORK) != 0 or _libc.unshare(_NEW_NETWORK) != 0:
            yield
            return
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            if _libc.setns(former.fileno(), _NEW_NETWORK) != 0:
                raise OSError(ctypes.get_errno(), "setns")
