"""Applies, updates and destroys deploy/examples/terraform. The arguments are terraform and a mirror of its AWS provider."""

import by_hand  # noqa: F401

# isort: split
import json
import shutil
import subprocess
import sys

import cluster
import session_tools as tools
from harness import A, B, drain, entry, equal, part, put, until
from session_tools import WORK

program, mirror = sys.argv[1:]
cluster._certificates("make-cluster-certs", "home/home-1=*")
node = cluster.Node("home", "home-1", [A, B]).start()
url = f"http://127.0.0.1:{node.ports['api']}"
for file in (tools.ROOT / "deploy/examples/terraform").glob("*.tf"):
    shutil.copy(file, WORK)
(WORK / "config").write_text("".join(
    f"[profile {name}]\naws_access_key_id = AKIATEST{account}\naws_secret_access_key = a-secret-of-forty-characters-{account}\n"
    for name, account in (("a", A), ("b", B))
))
(WORK / "cli.tfrc").write_text(f'provider_installation {{\n  filesystem_mirror {{\n    path = "{mirror}"\n  }}\n}}\n')
variables = tools.environment(url, TF_CLI_CONFIG_FILE=str(WORK / "cli.tfrc"), CHECKPOINT_DISABLE="1", TF_INPUT="0", TF_VAR_endpoint=url)


def terraform(command, *options):
    part(f"terraform {command}")
    result = subprocess.run([program, command, "-no-color", *options], env=variables, cwd=WORK, check=False, capture_output=True, text=True)
    equal(result.returncode, 0, result.stdout[-3_000:] + result.stderr)
    return result.stdout


terraform("init")
for revision in (1, 2):
    variables["TF_VAR_revision"] = str(revision)
    terraform("apply", "-auto-approve")
    terraform("plan", "-detailed-exitcode")

put(tools.client("events", url, json.loads(terraform("output", "-json", "checkout_key"))), entry(1, "shop"))
sqs, seen = node.client("sqs", B), set()
queue = sqs.get_queue_url(QueueName="orders")["QueueUrl"]


def both_arrived():
    seen.update(json.loads(body)["detail-type"] for body in drain(sqs, queue, wait=1))
    return seen == {"order", "tick"}


until("the user's and the schedule's events arrive", both_arrived, 120)
terraform("destroy", "-auto-approve")
equal(node.get(f"/iam/{A}"), {"identities": [], "placeholderRoles": []})
iam = node.client("iam", A)
equal(iam.list_policies(Scope="Local")["Policies"] + iam.list_open_id_connect_providers()["OpenIDConnectProviderList"], [])
equal(node.client("scheduler", A).list_schedules()["Schedules"] + sqs.list_queues().get("QueueUrls", []), [])
for account in (A, B):
    equal([bus["Name"] for bus in node.client("events", account).list_event_buses()["EventBuses"]], ["default"])
