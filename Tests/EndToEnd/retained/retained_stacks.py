"""The template of the manual's section on retained buses in stacks, from its deployment to its deletion."""

import json
import pathlib
import tempfile

import cluster
import harness
import pages
from harness import A, check, equal, part
from stack_commands import Stacks

cluster._certificates("make-cluster-certs", "west/west-1=*")
node = cluster.Node("west", "west-1", [A]).start()
stacks = Stacks(node, A)
text = pages.read("docs/reference/stack-types.md").split("\n## Retained buses\n")[1].split("```yaml\n")[1].split("```")[0]
folder = tempfile.TemporaryDirectory()
template = pathlib.Path(folder.name) / "orders.yaml"
template.write_text(text)

part("an event passes a rule, the bus and the subscriber")
queue = stacks.deploy(template, "--name", "orders")["QueueUrl"]
stacks.assert_no_changes(template, "--name", "orders")
stacks.client("events").put_events(Entries=[{"Source": "shop", "DetailType": "placed", "Detail": '{"order": 1}'}])
equal(json.loads(harness.receive(stacks.client("sqs"), queue)["Body"])["detail"], {"order": 1})

part("the export has both, and the events need consent")
exported = stacks.run("export", "-", "--bus", "orders").stdout
check("AWS::EventsV2::EventBus" in exported and "AWS::EventsV2::Subscriber" in exported, exported)
template.write_text(text.replace("RetentionPeriodInDays: 7", "RetentionPeriodInDays: 2"))
refused = stacks.run("deploy", template, "--name", "orders", "--yes", status=1)
check("a shorter RetentionPeriodInDays" in refused.stdout + refused.stderr, refused)
stacks.delete("orders", "--delete-data")
