"""Commands about the shared settings, for scenarios."""

import json
import os
import pathlib
import subprocess
from typing import Any

import buckets
import cluster
import harness


def busbar(*arguments: str, status: int = 0, says: str = "") -> str:
    """Runs a command, which must end with a status and print a text. Returns its standard output."""
    result = subprocess.run([cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=180, check=False)
    printed = result.stdout + result.stderr
    harness.check(result.returncode == status and says in printed, arguments, result.returncode, printed)
    return result.stdout


def ask(node: Any, *arguments: str, status: int = 0, says: str = "") -> str:
    return busbar(*arguments, "--admin", node.admin_url, status=status, says=says)


def history(node: Any, name: str) -> list[list[str]]:
    """The author and the new value of each change of a setting."""
    changes = json.loads(ask(node, "config", "history", name, "--json"))["changes"]
    return [[change["author"], change.get("after")] for change in changes]


def credentials(bucket: Any) -> list[str]:
    secret = str(bucket.folder / "bucket.secret")
    return ["--endpoint", bucket.endpoint, "--access-key-id", buckets.KEY_ID, "--secret-file", secret]


def sealing() -> dict[str, str]:
    """A section `endpoints` with a sealing key."""
    key = pathlib.Path(harness.WORK, "sealing.key")
    key.touch(0o600)
    key.write_text("ab" * 32)
    return {"sealingKeyFile": str(key)}


def offsite(node: Any) -> dict[str, Any]:
    """The status of the backup; empty while the node has none."""
    try:
        return dict(node.get("/backup/offsite"))
    except OSError:
        return {}


def has_text(directory: str, text: str) -> list[str]:
    """The files that contain a text."""
    paths = [pathlib.Path(folder, name) for folder, _, names in os.walk(directory) for name in names]
    return [str(path) for path in paths if path.is_file() and text.encode() in path.read_bytes()]
