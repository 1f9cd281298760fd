"""A CDK app of two stacks, synthesized by the CDK itself, from its first deployment to its deletion."""

import json
import os
import shutil
import sys
from pathlib import Path

import cluster
import harness
import pytest
import webhook
from prerequisites import TOOLS, need
from stack_commands import Stacks

HERE = Path(__file__).parent


def replace(file, old, new):
    text = file.read_text()
    assert old in text
    file.write_text(text.replace(old, new))


def synthesize_two_revisions(workspace, app, handler):
    """One process makes both, because loading the CDK takes long."""
    first, second = (shutil.copytree(app.parent, workspace.path / name) for name in ("first", "second"))
    replace(second / app.name, '= ["shop"]', '= ["shop", "kiosk"]')
    replace(second / app.name, "HAS_SCHEDULE: bool = True", "HAS_SCHEDULE: bool = False")
    replace(second / handler.relative_to(app.parent), '"Hello"', '"Hi"')
    run_each = "import runpy, sys; [runpy.run_path(app) for app in sys.argv[1:]]"
    cache = TOOLS / "stacks/package-cache"
    workspace.run(need("stacks"), "-c", run_each, first / app.name, second / app.name, JSII_RUNTIME_PACKAGE_CACHE_ROOT=cache).succeeds()
    return first, second


@pytest.mark.long
def test_a_cdk_app_routes_events_follows_its_code_and_leaves_nothing(workspace):
    first, second = synthesize_two_revisions(workspace, HERE / "cdk_app/app.py", HERE / "cdk_app/handler/app.py")
    node = cluster.Node("home", "home-1", [harness.A], extra={"endpoints": webhook.ENDPOINTS})
    cluster.issue([node])
    stacks = Stacks(node.start(), harness.A)
    events, sqs, logs, scheduler = map(stacks.client, ("events", "sqs", "logs", "scheduler"))
    hook = webhook.Webhook()
    before = stacks.inventory()
    options = ["--parameter", "ApiKey=key-of-the-hook", "--parameter", f"Endpoint=http://127.0.0.1:{hook.port}/orders"]
    outputs = stacks.deploy(first, *options)
    assert stacks.json("show", "Platform")["tags"] == {"layer": "platform"}
    assert [function["FunctionName"] for function in stacks.client("lambda").list_functions()["Functions"]] == [outputs["FunctionName"]]
    # The handler needs this environment's boto3.
    path = f"{Path(sys.executable).parent.resolve()}:{os.environ['PATH']}"
    worker = workspace.start(cluster.BUSBAR, "function", "run", "--name", outputs["FunctionName"], *cluster.sandbox_options(), PATH=path, **stacks.variables)

    def order(name, source):
        harness.put(events, {"EventBusName": outputs["BusName"], "Source": source, "DetailType": "order", "Detail": json.dumps({"name": name})})
        request = hook.take("/orders")
        assert (json.loads(request["body"])["detail"], request["headers"]["x-api-key"]) == ({"name": name}, "key-of-the-hook")
        harness.until("the order is logged", lambda: logs.filter_log_events(logGroupName=outputs["LogName"], filterPattern=name)["events"])

    def result():
        return json.loads(harness.receive(sqs, outputs["ResultsUrl"])["Body"])

    order("Ada", "shop")
    assert result() == {"text": "Hello, Ada", "version": "1"}
    sqs.send_message(QueueUrl=outputs["InboxUrl"], MessageBody=json.dumps({"name": "Grace"}))
    assert result() == {"text": "Hello, Grace", "version": "1"}
    assert len(scheduler.list_schedules()["Schedules"]) == 1
    stacks.assert_no_changes(first, *options)

    stacks.deploy(second, *options, "--yes")
    order("Edsger", "kiosk")
    assert result() == {"text": "Hi, Edsger", "version": "2"}
    assert scheduler.list_schedules()["Schedules"] == []
    stacks.assert_no_changes(second, *options)

    worker.process.terminate()
    worker.wait()
    hook.shutdown()
    assert "Orders" in stacks.delete("Platform", status=1).stderr
    stacks.delete("Orders", "--delete-data")
    stacks.delete("Platform", "--delete-data")
    assert stacks.inventory() == before
