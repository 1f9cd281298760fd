"""The declared actions and resource types are those of AWS's authorization reference, of which cfn-lint has a copy.

Tests that are generated from the declarations repeat their omissions. docs/reference/operations.md is generated from them too.
"""

import json
import pathlib
import re

from harness import check, equal

ROOT = pathlib.Path(__file__).resolve().parents[3]
[DATA] = ROOT.glob(".build-tools/reference/lib/*/site-packages/cfnlint/data/AdditionalSpecs/Policies.json")
REFERENCE = json.loads(DATA.read_text())
OWN_ACTIONS = ("busbar:", "lambda:RunFunction")

# By action: the types that only Busbar checks, and those that only the reference has. Each needs a reason.
DIFFERENCES = {
    # The key is checked with the actions of kms.
    **dict.fromkeys(["events:CreateArchive", "events:UpdateArchive"], ([], ["alias", "key"])),
    # The bus of a partner activates its source.
    "events:CreateEventBus": (["event-source"], []),
    # A new endpoint gets the secrets of the connection.
    "events:UpdateApiDestination": (["connection"], []),
    # These are allowed on `*`, as on AWS, but a Deny on the bus holds too.
    **{f"events:{name}": (["event-bus"], []) for name in ("ListRules", "ListRuleNamesByTarget", "PutPermission", "RemovePermission")},
    # Busbar has no such resources.
    **{f"lambda:{name}": ([], ["capacityProvider", "code signing config"]) for name in ("ListTags", "TagResource", "UntagResource")},
    "logs:ListTagsForResource": ([], ["anomaly-detector", "destination", "lookup-table"]),
    **dict.fromkeys(["logs:TagResource", "logs:UntagResource"], ([], ["anomaly-detector", "destination", "lookup-table", "scheduled-query"])),
    # The call names only the delivery, and changes neither end.
    "logs:UpdateDeliveryConfiguration": ([], ["delivery-destination", "delivery-source"]),
    # The reference names a resource that the call does not have.
    "logs:DeleteDeliverySource": (["delivery-source"], ["delivery-destination"]),
}


def reference_types(action):
    service, name = action.lower().split(":")
    entry = REFERENCE[service]["Actions"].get(name)
    check(entry is not None, "AWS has no action", action)
    return {re.sub("^rule-on-.*", "rule", kind) for kind in entry.get("Resources", [])}


check("createsubscriber" not in REFERENCE["events"]["Actions"], "the reference has eventbridgev2 now, so compare its section too")
before, retained, after = re.split(r"(?s)(\n## eventbridgev2\n.*?)(?=\n## )", (ROOT / "docs/reference/operations.md").read_text())
manual, retained_actions = before + after, re.findall(r"\n\| \w+ \| `(events:\w+)`", retained)
declared = {}
for line in manual.splitlines():
    cells = [re.findall("`([^`]+)`", cell) for cell in line.split("|")[1:-1]]
    if len(cells) != 6 or not cells[1]:
        continue
    for action in cells[1] + cells[4]:
        if not action.startswith(OWN_ACTIONS) and action not in retained_actions:
            reference_types(action)
    if not cells[1][0].startswith(OWN_ACTIONS):
        declared.setdefault(cells[1][0], set()).update(set(cells[2]) - {"*"})

check(len(declared) > 200, "the tables were not read")
found = {action: (sorted(types - reference_types(action)), sorted(reference_types(action) - types)) for action, types in declared.items()}
found = {action: difference for action, difference in found.items() if any(difference)}
for action in found.keys() | DIFFERENCES.keys():
    equal(found.get(action), DIFFERENCES.get(action), action)
