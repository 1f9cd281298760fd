"""The pytest fixture `busbar`: a node for your tests. See docs/guides/testing.md.

It starts the program that BUSBAR names, or `busbar` on the PATH. With BUSBAR_ENDPOINT, it uses a node that runs already, such as a container.
"""

# mypy: allow-untyped-decorators
import ctypes
import json
import os
import signal
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import boto3
import pytest

ACCOUNTS: dict[str, str] = {"shop": "777788889999", "billing": "222233334444"}
# A node that listens beyond loopback refuses the default, which everybody knows.
SECRET: str = os.environ.get("BUSBAR_SECRET", "secret-for-tests")
PR_SET_PDEATHSIG: int = 1


@dataclass(frozen=True)
class Busbar:
    endpoint: str

    def account(self, name: str) -> str:
        return ACCOUNTS[name]

    def client(self, service: str, name: str) -> Any:
        """A boto3 client of an account, whose key id is its name."""
        return boto3.client(service, endpoint_url=self.endpoint, region_name="us-east-1", aws_access_key_id=name, aws_secret_access_key=SECRET)


def stop_with_parent() -> None:
    """Linux then stops the node even if pytest is killed."""
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGTERM)


@pytest.fixture(scope="session")
def busbar() -> Iterator[Busbar]:
    """With the scope "function", every test gets an empty node."""
    if endpoint := os.environ.get("BUSBAR_ENDPOINT"):
        yield Busbar(endpoint)
        return
    command: list[str] = [os.environ.get("BUSBAR", "busbar"), "dev", "--temporary", "--port", "0", "--json", "--log", "warning"]
    for name, account in ACCOUNTS.items():
        command += ["--account", f"{name}={account}", "--key", f"{name}={name}:{SECRET}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, preexec_fn=stop_with_parent) as node:  # noqa: PLW1509
        try:
            assert node.stdout is not None
            line: str = node.stdout.readline()
            if not line:
                raise RuntimeError(f"busbar dev ended with status {node.wait()}; its standard error has the reason")
            yield Busbar(json.loads(line)["endpoint"])
        finally:
            node.terminate()
