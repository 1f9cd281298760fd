"""The types of stacks account for every property of AWS's schemas, of which cfn-lint has a copy.

This reads docs/reference/stack-types.md, whose tables a Swift test compares with the schemas of the program.
"""

import json
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
# Names the schema of each type, within cfn-lint.
PROVIDER_INDEX = "providers/us_east_1.py"


def listed(section):
    """The paths of a type's supported and unsupported properties."""
    paths = set()
    for title, cell in re.findall(r"^\| (properties|in `\w+`|unsupported) \| (.*) \|$", section, re.MULTILINE):
        parents, last = re.findall(r"`(\w+)`", title), ""
        for token in re.findall(r"`[\w.]+`|[()]", cell.split(": ")[0]):
            if token == "(":
                parents.append(last)
            elif token == ")":
                parents.pop()
            else:
                last = token.strip("`")
                paths.add(".".join([*parents, last]))
    return paths


def missing(schema, shape, parent, paths):
    """The fields of a shape that are not among the paths. A property that is listed without fields is taken as a whole."""
    while "$ref" in shape or "items" in shape:
        shape = shape["items"] if "items" in shape else schema["definitions"][shape["$ref"].split("/")[-1]]
    for name, field in shape.get("properties", {}).items():
        path = parent + name
        if "/properties/" + path.replace(".", "/") in schema.get("readOnlyProperties", []):
            continue
        if any(other.startswith(path + ".") for other in paths):
            yield from missing(schema, field, path + ".", paths)
        elif path not in paths:
            yield path


def test_every_property_of_aws_is_supported_or_has_a_reason():
    [schemas] = ROOT.glob(".build-tools/reference/lib/*/site-packages/cfnlint/data/schemas")
    files = dict(re.findall(r'"(AWS::[\w:]+)": "(\w+)"', (schemas / PROVIDER_INDEX).read_text()))
    sections = (ROOT / "docs/reference/stack-types.md").read_text().split("\n### ")[1:]
    assert sections
    lacking = []
    for section in sections:
        name = section.split("\n")[0]
        if name.startswith("AWS::EventsV2::") and name not in files:
            # These types are newer than the pinned cfn-lint.
            continue
        schema = json.loads((schemas / f"resources/{files[name]}.json").read_text())
        lacking += [f"{name}.{path}" for path in missing(schema, schema, "", listed(section))]
    assert lacking == []
