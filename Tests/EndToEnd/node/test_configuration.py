"""`busbar config check`, `busbar serve` and the systemd unit."""

import json
import re
import signal

import defaults
import pytest
from cluster import BUSBAR
from harness import A, B
from prerequisites import ROOT, need

SECRET = "an-account-a-secret-of-forty-characters!"
VARIABLES = {"TEST_SECRET_B": "an-account-b-secret-of-forty-characters!"}
UNIT = ROOT / "deploy/systemd/busbar@.service"
MISTAKES = {
    "key": ("cell: test", "cel: test", "cel is not a known key; did you mean 'cell'?"),
    "inner-key": ("rulesPerBus: 3", "rulesPerBuss: 3", "limits.rulesPerBuss is not a known key; did you mean 'rulesPerBus'?"),
    "number": ("rulesPerBus: 3", "rulesPerBus: lots", "limits.rulesPerBus must be a whole number from 1 to 1000000"),
    "choice": ("format: json", "format: jsn", "log.format must be one of text, json; did you mean 'json'?"),
    "duplicate": (B, A, f"names account {A} twice"),
    "account": (f'"{B}"', "12", "accounts[1].id must be an account's twelve digits, in quotes"),
    "variable": ("TEST_SECRET_B", "TEST_SECRET_X", "names a variable that is not set: TEST_SECRET_X"),
    "file": ("a.secret", "b.secret", "names a file that cannot be read"),
    "missing": ("data:", "#data:", "data is missing"),
    "tag": ("cell: test", "cell: !env CELL", "line 1 has a tag"),
    "plain": ("- host: 127.0.0.1", "- host: 0.0.0.0", "line 5: listeners[0].tls is missing"),
    "syntax": ("listeners:", "listeners: [}", "is not YAML"),
}


@pytest.fixture
def text(workspace):
    """A node of two accounts, whose keys come from a file and from the environment."""
    (workspace.path / "a.secret").write_text(SECRET)
    return f"""\
cell: test
node: test-1
data: {workspace.path}/data
listeners:
  - host: 127.0.0.1
    port: 0
admin:
  host: 127.0.0.1
  port: 0
accounts:
  - id: "{A}"
    keys:
      - id: AKIATESTACCOUNTA
        secretFile: {workspace.path}/a.secret
  - id: "{B}"
    keys:
      - id: AKIATESTACCOUNTB
        secretEnvironment: TEST_SECRET_B
encryption: {json.dumps(defaults.encryption("test"))}
limits:
  rulesPerBus: 3
store:
  minimumFreeMegabytes: 16
log:
  format: json
"""


def check(workspace, text):
    file = workspace.path / "busbar.yaml"
    file.write_text(text)
    return workspace.busbar("config", "check", file, **VARIABLES)


def test_good_file_is_good(workspace, text):
    assert "2 accounts, 1 listeners" in check(workspace, text).succeeds().output


def test_a_certificate_for_too_many_accounts_is_refused(workspace, text):
    """The node would start with it, but no other node would learn of it."""
    accounts = [A, B, *(str(100_000_000_000 + number) for number in range(300))]
    folder = workspace.folder()
    workspace.run(ROOT / "certs/make-cluster-certs", folder, "test/test-1=" + ",".join(accounts)).succeeds()
    (folder / "gossip.keys").write_text("0123456789abcdef" * 4)
    peers = f"""\
trustDomain: busbar.local
peers: {{port: 0, certificate: {folder}/test-1.pem, key: {folder}/test-1.key, roots: {folder}/ca.pem}}
gossip: {{port: 7946, keyRing: {folder}/gossip.keys, seeds: ["127.0.0.1:7443"]}}
"""
    result = check(workspace, text + peers)
    assert result.status != 0
    assert "and gossip takes at most 8192" in result.transcript


@pytest.mark.parametrize("mistake", MISTAKES)
def test_bad_file_is_refused(workspace, text, mistake):
    part, replacement, complaint = MISTAKES[mistake]
    result = check(workspace, text.replace(part, replacement))
    assert result.status != 0
    assert complaint in result.transcript


def test_only_a_new_store_needs_a_decision_about_encryption(workspace, text):
    file, silent = workspace.path / "busbar.yaml", "".join(line for line in text.splitlines(keepends=True) if "encryption" not in line)
    assert "a new store needs a root key" in check(workspace, silent).succeeds().output
    for _ in range(2):
        result = workspace.busbar("serve", "--config", file, **VARIABLES)
        assert result.status != 0
        assert "encryption: {enabled: false}" in result.transcript
    for content in (silent + "encryption: {enabled: false}\n", silent):
        file.write_text(content)
        node = workspace.start(BUSBAR, "serve", "--config", file, **VARIABLES)
        node.until("it serves", lambda node=node: "the node serves" in node.transcript)
        node.process.kill()
        node.process.wait()


def test_serves_two_accounts_with_an_admin_address(workspace, text):
    check(workspace, text).succeeds()
    node = workspace.start(BUSBAR, "serve", "--config", workspace.path / "busbar.yaml", **VARIABLES)
    api = node.address("serving the API")
    admin = node.address("serving health and metrics")
    workspace.script("served.py", BUSBAR_ENDPOINT=api, BUSBAR_ADMIN=admin, BUSBAR_WORK=workspace.path)
    node.signal(signal.SIGTERM).succeeds()


def unit_arguments(key, file):
    """What the unit passes to `busbar`, with the test's configuration. A hyphen tells systemd to go on after a failure."""
    program, *words = re.search(rf"^{key}=-*(.*)", UNIT.read_text(), re.MULTILINE)[1].split()
    assert program == "/usr/local/bin/busbar"
    assert "/etc/busbar/%i.yaml" in words
    return [file if word == "/etc/busbar/%i.yaml" else word for word in words]


def test_what_the_systemd_unit_runs_is_understood(workspace, text):
    file = workspace.folder() / "busbar.yaml"
    text = text.replace(f"secretFile: {workspace.path}/a.secret", f"secret: {SECRET}")
    text = text.replace(f"data: {workspace.path}/data", "data: kept-store")
    assert SECRET in text
    file.write_text(text)
    workspace.busbar(*unit_arguments("ExecStartPre", file), **VARIABLES).succeeds()
    node = workspace.start(BUSBAR, *unit_arguments("ExecStart", file), **VARIABLES)
    # The log tells where the store is that a relative path names.
    store = f'"{file.parent}/kept-store"'
    node.until("it serves", lambda: any("the node serves" in line and store in line for line in node.errors.splitlines()))
    # As ExecReload does.
    node.signal(signal.SIGHUP).await_log("are read again")
    # The log names the line of a mistake, and never has the text of the file.
    file.write_text(text + "cell: test\n")
    node.signal(signal.SIGHUP).await_log(f"line {len(text.splitlines()) + 1}: cell stands twice")
    assert SECRET not in node.signal(signal.SIGTERM).succeeds().transcript


def test_systemd_accepts_the_unit(workspace):
    copy = workspace.path / UNIT.name
    copy.write_text(UNIT.read_text().replace("/usr/local/bin/busbar", BUSBAR))
    assert "busbar" not in workspace.run(need("systemd-analyze"), "verify", "--man=no", copy).succeeds().transcript
