"""Applies, updates and destroys deploy/examples/terraform-consumers. The arguments are terraform and a mirror of its AWS provider."""

import by_hand  # noqa: F401

# isort: split
import shutil
import subprocess
import sys

import cluster
import session_tools as tools
from harness import A, check, entry, equal, part, put, until
from session_tools import WORK

program, mirror = sys.argv[1:]
cluster._certificates("make-cluster-certs", "home/home-1=*")
node = cluster.Node("home", "home-1", [A]).start()
url = f"http://127.0.0.1:{node.ports['api']}"
for name in ("main.tf", "handler.py"):
    shutil.copy(tools.ROOT / "deploy/examples/terraform-consumers" / name, WORK)
(WORK / "cli.tfrc").write_text(f'provider_installation {{\n  filesystem_mirror {{\n    path = "{mirror}"\n  }}\n}}\n')
variables = tools.environment(
    url, AWS_ACCESS_KEY_ID=f"AKIATEST{A}", AWS_SECRET_ACCESS_KEY=f"a-secret-of-forty-characters-{A}",
    TF_CLI_CONFIG_FILE=str(WORK / "cli.tfrc"), CHECKPOINT_DISABLE="1", TF_INPUT="0", TF_VAR_endpoint=url,
)


def terraform(command, *options):
    part(f"terraform {command}")
    result = subprocess.run([program, command, "-no-color", *options], env=variables, cwd=WORK, check=False, capture_output=True, text=True)
    equal(result.returncode, 0, result.stdout[-3_000:] + result.stderr)


def apply(carrier):
    variables["TF_VAR_carrier"] = carrier
    terraform("apply", "-auto-approve")
    terraform("plan", "-detailed-exitcode")


def expect_shipping(number, carrier):
    put(events, entry(0, "store", paid=False), entry(number, "store", paid=True))
    until("the function has the order", lambda: f"order {number} ships with {carrier}" in output.read_text(), 60)


events, functions, output = node.client("events", A), node.client("lambda", A), WORK / "worker.log"
terraform("init")
apply("post")
with output.open("w") as log:
    worker = subprocess.Popen([cluster.BUSBAR, "function", "run", "--name", "ship", *cluster.sandbox_options()], env=variables, cwd=WORK, stdout=log, stderr=log)
try:
    expect_shipping(1, "post")
    apply("rail")
    expect_shipping(2, "rail")
    check("order 0" not in output.read_text(), "the filter passed an unpaid order")
    terraform("destroy", "-auto-approve")
finally:
    worker.terminate()
    worker.wait(60)
    print(output.read_text()[-2_000:])
equal(node.get(f"/iam/{A}"), {"identities": [], "placeholderRoles": []})
equal(functions.list_functions()["Functions"] + functions.list_event_source_mappings()["EventSourceMappings"], [])
equal(node.client("pipes", A).list_pipes()["Pipes"] + node.client("sqs", A).list_queues().get("QueueUrls", []), [])
equal([bus["Name"] for bus in events.list_event_buses()["EventBuses"]], ["default"])
