"""Users and keys of an identity file, replaced while the node serves."""

import json
import re
import signal

import defaults
from cluster import BUSBAR
from harness import REGION, A
from prerequisites import AWS

USER = f"arn:aws:iam::{A}:user/alice"
POLICY = '{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"events:List*","Resource":"*"}}'


def test_a_key_is_replaced_without_a_pause(workspace):
    def edit(*arguments):
        return workspace.busbar(*arguments, "--identities", "identities.json").succeeds().output

    def make_key():
        lines = edit("key", "create", "--principal", USER, "--sealing-key-file", "sealing.key").strip().splitlines()
        return {"AWS_ACCESS_KEY_ID": lines[0].split()[-1], "AWS_SECRET_ACCESS_KEY": lines[-1].split()[-1]}

    def call(key, *arguments):
        variables = {"AWS_DEFAULT_REGION": REGION, "AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null"}
        return workspace.run(AWS, "--endpoint-url", f"http://{address}", "events", *arguments, **variables, **key).transcript

    (workspace.path / "list.json").write_text(POLICY)
    edit("account", "put", A)
    edit("principal", "put", USER, "--policy", "list.json")
    first = make_key()
    configuration = {
        "data": f"{workspace.path}/data", "listeners": [{"port": 0}], "admin": {"port": 0},
        "identities": {"file": "identities.json", "sealingKeyFile": "sealing.key"}, "encryption": defaults.encryption("main"),
    }
    (workspace.path / "node.yaml").write_text(json.dumps(configuration))
    node = workspace.start(BUSBAR, "serve", "--config", "node.yaml")
    node.await_log("serving health")
    address = node.until("it listens", lambda: re.search(r"(?m)^(?=.*serving the API).*address=(\S+)", node.errors))[1]
    assert "event-bus/default" in call(first, "list-event-buses")
    assert "because no identity-based policy allows the events:CreateEventBus action" in call(first, "create-event-bus", "--name", "x")

    second = make_key()
    node.signal(signal.SIGHUP).await_log("are read again")
    for key in (first, second):
        assert "event-bus/default" in call(key, "list-event-buses")

    edit("key", "deactivate", first["AWS_ACCESS_KEY_ID"])
    node.signal(signal.SIGHUP).await_log("are read again", times=2)
    assert "UnrecognizedClientException" in call(first, "list-event-buses")
    assert "event-bus/default" in call(second, "list-event-buses")
    assert f"{first['AWS_ACCESS_KEY_ID']} inactive" in edit("key", "list")

    (workspace.path / "identities.json").write_text("nonsense")
    node.signal(signal.SIGHUP).await_log("nothing of this file changes")
    assert "event-bus/default" in call(second, "list-event-buses")
    node.signal(signal.SIGTERM).succeeds()
