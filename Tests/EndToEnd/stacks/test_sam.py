"""A SAM project from its first deployment to its deletion, and AWS's translator as the oracle of the transform."""

import json
import os
import shutil
from pathlib import Path

import harness
import pages
import pytest
from cluster import BUSBAR, sandbox_options
from prerequisites import need
from stack_commands import Stacks

PROJECT = Path(__file__).with_name("sam_project")


@pytest.mark.long
def test_a_sam_project_routes_events_follows_its_code_and_leaves_nothing(node, workspace):
    stacks = Stacks(node, harness.A)
    events, sqs, logs = map(stacks.client, ("events", "sqs", "logs"))
    before = stacks.inventory()
    project = shutil.copytree(PROJECT, workspace.path / "project")
    options = ["--name", "shop"]
    outputs = stacks.deploy(project, *options)
    worker = workspace.start(BUSBAR, "function", "run", "--name", outputs["Function"], *sandbox_options(), **stacks.variables)

    def expect_greeting(name, expected):
        harness.put(events, {"EventBusName": outputs["Bus"], "Source": "shop", "DetailType": "order", "Detail": json.dumps({"name": name})})
        assert json.loads(harness.receive(sqs, outputs["Results"])["Body"])["responsePayload"] == expected

    expect_greeting("Ada", "Hello, Ada! (1)")
    sqs.send_message(QueueUrl=outputs["Inbox"], MessageBody=json.dumps({"name": "Grace"}))
    worker.until("the queue's order is logged", lambda: logs.filter_log_events(logGroupName=outputs["Log"], filterPattern="Grace")["events"])
    harness.until("the order has left its queue", lambda: is_empty(sqs, outputs["Inbox"]))
    assert outputs["Alias"].endswith(f":function:{outputs['Function']}:live")
    assert events.describe_rule(Name=outputs["HourlyRule"])["State"] == "DISABLED"
    assert stacks.client("scheduler").get_schedule(Name="ReporterNightly")["ScheduleExpressionTimezone"] == "Europe/Berlin"
    stacks.assert_no_changes(project, *options)

    # Neither update destroys anything, so neither needs --yes.
    code = project / Path("sam_project/handler/app.py").relative_to(PROJECT.name)
    code.write_text(code.read_text().replace('"!"', '"?"'))
    assert stacks.deploy(project, *options)["Version"] == "2"
    expect_greeting("Edsger", "Hello, Edsger? (2)")
    options += ["--parameter", "Greeting=Hi", "--parameter", "HasReports=true"]
    assert stacks.deploy(project, *options)["Version"] == "3"
    expect_greeting("Barbara", "Hi, Barbara? (3)")
    assert events.describe_rule(Name=outputs["HourlyRule"])["State"] == "ENABLED"
    versions = stacks.client("lambda").list_versions_by_function(FunctionName=outputs["Function"])["Versions"]
    assert [version["Version"] for version in versions] == ["$LATEST", "1", "2", "3"]
    stacks.assert_no_changes(project, *options)

    worker.process.terminate()
    worker.wait()
    stacks.delete("shop", "--delete-data")
    assert stacks.inventory() == before


def is_empty(sqs, url):
    names = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
    return set(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=names)["Attributes"].values()) == {"0"}


@pytest.mark.long
def test_the_guide_works_as_written(dev, workspace):
    setting_up = (f'eval "$({BUSBAR} env --data {dev.data})"\n', "")
    section = pages.sections("docs/guides/stacks.md")["Deploy a SAM project"]
    pages.follow([setting_up, *pages.steps(section)], workspace.folder(), os.environ)


@pytest.mark.long
def test_the_fixtures_of_the_transform_are_what_the_translator_of_aws_gives(workspace):
    workspace.run(need("stacks"), Path(__file__).with_name("sam_oracle.py")).succeeds()
