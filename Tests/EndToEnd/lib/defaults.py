"""What a new installation has, like deploy/debian/main.yaml: encryption at rest, and an admin API that demands a token."""

import functools
import os
import secrets
import urllib.parse
import urllib.request
from pathlib import Path

import harness

# The nodes that demand the token, by name.
_guarded = {}


@functools.cache
def _secret_file(name):
    path = Path(harness.WORK, "defaults", name)
    if not path.exists():
        path.parent.mkdir(exist_ok=True)
        path.touch(0o600)
        path.write_text(secrets.token_hex(32))
    return path


def encryption(cell):
    """The section `encryption`. Each cell has a root key of its own."""
    return {"rootKey": {"file": str(_secret_file(f"{cell}.key"))}}


def admin_users():
    """The value of `admin.users`."""
    return [{"name": "admin", "role": "operator", "tokenFile": str(_secret_file("admin.token"))}]


def waived(configuration):
    """The configuration with the settings by which a node does without a root key, and without TLS beyond loopback.

    With None for `encryption`, it says nothing about that.
    """

    def plain(listener):
        is_exposed = "tls" not in listener and not listener.get("host", "127.").startswith(("127.", "::1", "localhost"))
        return {"plainHTTP": True} | listener if is_exposed else listener

    value = configuration | {name: plain(configuration[name]) for name in ("admin", "webhooks") if configuration.get(name)}
    if value.get("listeners"):
        value["listeners"] = [plain(listener) for listener in value["listeners"]]
    if value.setdefault("encryption", {"enabled": False}) is None:
        del value["encryption"]
    return value


def present_token_to(node):
    """From now on, commands and `urllib` send the admin token to this node."""
    _guarded[node.name] = node
    os.environ["BUSBAR_ADMIN_TOKEN_FILE"] = str(_secret_file("admin.token"))


def forget():
    """Begins anew, for another test in the same process."""
    _guarded.clear()
    _secret_file.cache_clear()


class _Bearer(urllib.request.BaseHandler):
    def http_request(self, request):
        origin = f"http://{urllib.parse.urlsplit(request.full_url).netloc}"
        if not request.has_header("Authorization") and any(node.admin_url == origin for node in list(_guarded.values())):
            request.add_unredirected_header("Authorization", f"Bearer {_secret_file('admin.token').read_text()}")
        return request


urllib.request.install_opener(urllib.request.build_opener(_Bearer))
