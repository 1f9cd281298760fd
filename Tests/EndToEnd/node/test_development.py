"""`busbar dev` in a user's own tests."""

import json
import os
import secrets
import shutil
import signal
import socket
import sys
import urllib.error
import urllib.request
from pathlib import Path

import boto3
import harness
import pages
import pytest
from botocore.exceptions import ClientError
from cluster import BUSBAR
from prerequisites import ROOT

C = "777788889999"
SECRET = "secret-for-tests"
GUIDE = "docs/guides/testing.md"
KILLING_TEST = "test_kill.py"


def start(workspace, *options, **variables):
    """The process, and what it has reported."""
    node = workspace.start(BUSBAR, "dev", "--port", "0", "--json", *options, **variables)
    node.until("its report", lambda: node.output.endswith("\n"))
    return node, json.loads(node.output)


def client(service, report, key, secret):
    return boto3.client(service, endpoint_url=report["endpoint"], region_name=report["region"], aws_access_key_id=key, aws_secret_access_key=secret)


def account_of(report, key, secret):
    return client("sts", report, key, secret).get_caller_identity()["Account"]


def test_a_temporary_node_reports_its_accounts_and_leaves_nothing(workspace):
    temporary, here = workspace.folder(), workspace.folder()
    node, report = start(workspace, "--temporary", "--account", f"c={C}", "--key", f"a=fixed:{SECRET}", TMPDIR=temporary, cwd=here)
    assert {name: account["id"] for name, account in report["accounts"].items()} == {"a": harness.A, "b": harness.B, "c": C}
    for account in report["accounts"].values():
        assert account_of(report, account["accessKeyId"], account["secretAccessKey"]) == account["id"]
    assert account_of(report, "fixed", SECRET) == harness.A
    assert list(temporary.iterdir()) == [Path(report["data"])]
    assert f"AWS_ENDPOINT_URL={report['endpoint']}\n" in workspace.busbar("env", "--data", report["data"]).succeeds().output
    assert node.signal(signal.SIGTERM).succeeds().output.count("\n") == 1
    assert [*temporary.iterdir(), *here.iterdir()] == []


def test_a_temporary_node_leaves_nothing_when_its_terminal_closes(workspace):
    temporary = workspace.folder()
    start(workspace, "--temporary", TMPDIR=temporary)[0].signal(signal.SIGHUP).succeeds()
    assert list(temporary.iterdir()) == []


def test_accounts_and_keys_stay_for_later_starts(workspace):
    data = workspace.folder()
    node, first = start(workspace, "--data", data, "--account", f"c={C}", "--key", f"c=old:{SECRET}")
    client("sqs", first, "old", SECRET).create_queue(QueueName="kept")
    node.signal(signal.SIGTERM).succeeds()
    keys = (data / "keys.json").read_bytes()
    assert f"the node has c={C}" in workspace.busbar("dev", "--data", data, "--account", "c=000000000001").errors
    assert (data / "keys.json").read_bytes() == keys
    _, second = start(workspace, "--data", data, "--key", f"c=new:{SECRET}")
    assert second["accounts"]["a"]["secretAccessKey"] == first["accounts"]["a"]["secretAccessKey"]
    assert client("sqs", second, "new", SECRET).get_queue_url(QueueName="kept")["QueueUrl"].endswith(f"/{C}/kept")
    with pytest.raises(ClientError, match="InvalidClientTokenId"):
        account_of(second, "old", SECRET)


def test_bad_options_are_named_and_leave_nothing(workspace):
    place = workspace.folder()
    for options, message in [
        ("--account c=123", "twelve digits"),
        (f"--account c]={C}", "a name of letters"),
        (f"--account c={harness.A}", f"the node has a={harness.A}"),
        ("--key a=id:short", "16 to 128"),
        (f"--key c=id:{SECRET}", "--account c=ID"),
        (f"--key a=ASIA1:{SECRET}", "temporary credentials"),
        (f"--key a=one:{SECRET} --key a=two:{SECRET}", "twice"),
        (f"--key a=one:{SECRET} --key b=one:{SECRET}", "another profile"),
        ("--data folder", "exclude each other"),
        (f"--host 0.0.0.0 --key a=one:{SECRET}", "which everybody knows"),
        ("--host example", "an IP address"),
        ("--allow-network private", "192.168.0.0/16"),
    ]:
        result = workspace.busbar("dev", "--temporary", "--json", "--port", "0", *options.split(), TMPDIR=place, cwd=place)
        assert result.status != 0 and not result.output and message in result.errors and SECRET not in result.errors, result.transcript
    assert list(place.iterdir()) == []
    assert "Set TMPDIR" in workspace.busbar("dev", "--temporary", TMPDIR=place / "missing").errors


@pytest.mark.needs("networks")
def test_the_options_for_a_container_serve_the_example(workspace):
    """In the test's own network, an address on the loopback interface stands for that of a container."""
    address = "192.168.77.1"
    workspace.run("ip", "address", "add", f"{address}/32", "dev", "lo").succeeds()
    secret = secrets.token_hex(16)
    options = pages.read(GUIDE).split("busbar:latest dev")[1].split("\n\n")[0].replace("\\", "").replace("$BUSBAR_SECRET", secret).split()
    _, report = start(workspace, *options, "--allow-network", "192.168.77.0/24", TMPDIR=workspace.folder())
    with urllib.request.urlopen(f"{report['endpoint']}/readyz") as response:
        assert response.status == 200
    report["endpoint"] = report["endpoint"].replace("127.0.0.1", address)
    with pytest.raises(urllib.error.HTTPError, match="401"):
        urllib.request.urlopen(f"{report['endpoint']}/doctor")
    with urllib.request.urlopen(urllib.request.Request(f"{report['endpoint']}/doctor", headers={"Authorization": f"Bearer {report['adminToken']}"})):
        assert f"BUSBAR_ADMIN_TOKEN_FILE={report['data']}/admin.token" in workspace.busbar("env", "--data", report["data"]).succeeds().output
    presigned = client("sts", report, "shop", secret).generate_presigned_url("get_caller_identity", HttpMethod="GET")
    with urllib.request.urlopen(presigned) as response:
        assert C in response.read().decode()
    assert "2 passed" in run_example(workspace, BUSBAR_ENDPOINT=report["endpoint"], BUSBAR_SECRET=secret, BUSBAR="unused").succeeds().output

    events = client("events", report, "shop", secret)
    authorization = {"ApiKeyAuthParameters": {"ApiKeyName": "key", "ApiKeyValue": "value"}}
    connection = events.create_connection(Name="hook", AuthorizationType="API_KEY", AuthParameters=authorization)["ConnectionArn"]
    with socket.create_server((address, 0)) as webhook:
        url = f"http://{address}:{webhook.getsockname()[1]}/hook"
        destination = events.create_api_destination(Name="hook", ConnectionArn=connection, HttpMethod="POST", InvocationEndpoint=url)
        events.put_rule(Name="hook", EventPattern='{"source": ["shop"]}')
        events.put_targets(Rule="hook", Targets=[{"Id": "1", "Arn": destination["ApiDestinationArn"], "RoleArn": f"arn:aws:iam::{C}:role/hooks"}])
        harness.put(events, harness.entry(1))
        with webhook.accept()[0] as call, call.makefile("rb") as request:
            assert request.readline() == b"POST /hook HTTP/1.1\r\n"


def run_example(workspace, **variables):
    """Runs a copy of the example, with the test that the guide shows."""
    folder = shutil.copytree(ROOT / "deploy/examples/testing", workspace.folder() / "testing")
    (folder / "test_guide.py").write_text(pages.read(GUIDE).split("```python\n")[1].split("```")[0])
    return workspace.run(sys.executable, "-m", "pytest", "-p", "no:xdist", cwd=folder, **variables)


def test_the_pytest_fixture_starts_and_stops_a_node(workspace):
    temporary = workspace.folder()
    assert "2 passed" in run_example(workspace, BUSBAR=BUSBAR, TMPDIR=temporary).succeeds().output
    assert not [name for name in os.listdir(temporary) if name.startswith("busbar")]


def test_the_node_of_the_fixture_ends_with_a_killed_pytest(workspace):
    temporary, folder = workspace.folder(), shutil.copytree(ROOT / "deploy/examples/testing", workspace.folder() / "testing")
    (folder / KILLING_TEST).write_text("import os\n\n\ndef test_kill(busbar):\n    os.kill(os.getpid(), 9)\n")
    killed = workspace.run(sys.executable, "-m", "pytest", "-p", "no:xdist", KILLING_TEST, cwd=folder, BUSBAR=BUSBAR, TMPDIR=temporary)
    assert killed.status == -signal.SIGKILL, killed.transcript
    harness.until("the node removes its directory", lambda: not [name for name in os.listdir(temporary) if name.startswith("busbar")])
