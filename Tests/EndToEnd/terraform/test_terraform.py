"""Terraform with the unmodified AWS provider (spec: control §6.2)."""

import json
import re
import shutil

import pytest
from harness import B, bus_arn, until
from prerequisites import need


@pytest.mark.long
@pytest.mark.deadline(1_800)
def test_terraform_manages_a_function(workspace):
    workspace.script("function_terraform.py", *need("terraform"))


@pytest.mark.long
@pytest.mark.deadline(1_800)
@pytest.mark.parametrize("script", ["iam_terraform.py", "consumers_terraform.py", "logs_terraform.py"])
def test_events_flow_under_the_roles_of_the_example(workspace, script):
    workspace.script(script, *need("terraform"))


@pytest.mark.long
@pytest.mark.deadline(1_800)
def test_applies_plans_and_destroys(workspace, dev):
    """Provider 6 polls each deleted queue for two minutes, and a queue precedes its dead-letter queue."""
    program, mirror = need("terraform")
    folder = shutil.copytree(workspace.scripts / "configuration", dev.directory / "terraform")
    (folder / "cli.tfrc").write_text(f"""\
provider_installation {{
  filesystem_mirror {{
    path    = "{mirror}"
    include = ["registry.terraform.io/hashicorp/aws"]
  }}
}}
""")
    variables = dev.variables | {
        "TF_CLI_CONFIG_FILE": folder / "cli.tfrc", "TF_IN_AUTOMATION": "1", "CHECKPOINT_DISABLE": "1", "NO_COLOR": "1",
        "TF_VAR_endpoint": dev.endpoint, "TF_DATA_DIR": folder / "state",
    }

    def terraform(command, *options):
        workspace.run(program, command, "-input=false", *options, cwd=folder, **variables).succeeds()

    terraform("init")
    if re.search(r'version += "5\.', (folder / ".terraform.lock.hcl").read_text()):
        (folder / "provider6_override.tf").unlink()
    terraform("apply", "-auto-approve")
    # Status 0 means that nothing is to be changed; 2 that something is.
    terraform("plan", "-detailed-exitcode")

    entry = {"Source": "shop", "DetailType": "order", "Detail": '{"price": 11}', "EventBusName": bus_arn(B, "tf-orders")}
    assert dev.aws("a")("events", "put-events", "--entries", json.dumps([entry]))["FailedEntryCount"] == 0
    b = dev.aws("b")
    receive = ["sqs", "receive-message", "--queue-url", f"{dev.endpoint}/{B}/tf-orders", "--wait-time-seconds", "10"]
    assert until("the event", lambda: b(*receive).get("Messages"))[0]["Body"] == '{"price": 11}'

    terraform("apply", "-auto-approve", "-var", "description=second")
    terraform("plan", "-detailed-exitcode", "-var", "description=second")
    terraform("destroy", "-auto-approve")
    assert [bus["Name"] for bus in b("events", "list-event-buses")["EventBuses"]] == ["default"]
    assert "QueueUrls" not in b("sqs", "list-queues")
