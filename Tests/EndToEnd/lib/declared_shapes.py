"""The declared operations, as `DeclaredShapes.swift` writes them, and their requests in each protocol.

A shape has a `kind`, and may have `required`, `min`, `max`, `values`, `fields` (object) and `member` (list, map).
"""

import functools
import json
import re
import urllib.parse
from pathlib import Path

import botocore.session
import cbor_json

KINDS = {"structure": "object", "long": "integer", "double": "number", "float": "number", "timestamp": "time"}
# What the API's limit for a request's head leaves for a path or a header.
HEAD_BYTES = 30_000
OPPOSITES = {"Create": ["Delete"], "Put": ["Delete", "Remove"], "Add": ["Remove"], "Attach": ["Detach"]}
# Surrogates stand for bytes that are no UTF-8.
quote = functools.partial(urllib.parse.quote, errors="surrogateescape")
urlencode = functools.partial(urllib.parse.urlencode, errors="surrogateescape")


def modelled(shape, refused, path="", required=False):
    """The shape in AWS's model, without the fields that Busbar refuses."""
    found = {"kind": KINDS.get(shape.type_name, shape.type_name), "required": required}
    found |= {key: shape.metadata[name] for key, name in [("min", "min"), ("max", "max"), ("values", "enum")] if name in shape.metadata}
    if shape.type_name == "structure":
        found["fields"] = {
            name: modelled(member, refused, f"{path}{name}.", name in shape.required_members)
            for name, member in shape.members.items() if path + name not in refused and path.count(".") < 6
        }
    elif shape.type_name == "map" and shape.key.enum:
        found |= {"kind": "object", "fields": {name: modelled(shape.value, refused, path) for name in shape.key.enum}}
    elif shape.type_name in ("list", "map"):
        found["member"] = modelled(shape.member if shape.type_name == "list" else shape.value, refused, path)
    return found


def merged(declared, model):
    """The declaration decides. AWS's model adds the fields that a handler reads without a `ConstraintChecker`."""
    shape = {**declared, **model, **{key: declared[key] for key in ("min", "max", "values") if key in declared}}
    shape["required"] = declared.get("required") or model.get("required")
    if shape["kind"] == "object" and not declared["fields"] and not model:
        shape["kind"] = "map"
    if shape["kind"] in ("list", "map"):
        shape["member"] = merged({"kind": "object" if declared["fields"] else "string", "fields": declared["fields"]}, model.get("member", {}))
    known = model.get("fields", {})
    own = declared["fields"] if shape["kind"] == "object" else {}
    shape["fields"] = known | {name: merged(field, known.get(name, {})) for name, field in own.items()}
    return shape


class Operation:
    def __init__(self, declared, model):
        self.service, self.name, self.effect = declared["service"], declared["name"], declared["effect"]
        self.signing_name, self.target, self.rest = declared["signingName"], declared.get("target"), declared.get("rest")
        self.path = declared.get("path")
        self.id = f"{self.service}:{self.name}"
        self.shape = merged({"kind": "object", "fields": declared["fields"]}, model or {"kind": "object"})
        # The operation that removes what this one makes, by AWS's naming conventions.
        self.opposite = None

    def request(self, fields, is_ascii=True):
        """Returns method, path, body and headers. A body for CBOR is still JSON: the clients translate it."""
        if self.path:
            return "POST", self.path, compact(fields, is_ascii), dict(cbor_json.HEADERS)
        if self.target:
            return "POST", "/", compact(fields, is_ascii), {"content-type": "application/x-amz-json-1.1", "x-amz-target": self.target}
        if not self.rest:
            return "POST", "/", urlencode([("Action", self.name), *form(fields)]), {"content-type": "application/x-www-form-urlencoded"}
        rest, fields = self.rest, dict(fields)
        path = re.sub(r"\{(\w+)\+?\}", lambda name: quote(str(fields.pop(name[1], "-"))[:HEAD_BYTES // 3], safe=""), rest["path"])
        # A field that is too large for its place goes into the body.
        small = {name for name, value in fields.items() if len(str(value)) < HEAD_BYTES // 3}
        query = urlencode({wire: fields.pop(name) for name, wire in rest["query"].items() if name in small}, True, quote_via=urllib.parse.quote)
        headers = {wire: quote(str(fields.pop(name))) for name, wire in rest["headers"].items() if name in small}
        body = str(fields.get(rest["payload"], "")) if rest["payload"] else compact(fields, is_ascii) if fields else ""
        return rest["method"], path + (f"?{query}" if query else ""), body, headers


def compact(value, is_ascii=True):
    return json.dumps(value, separators=(",", ":"), ensure_ascii=is_ascii)


def form(value, prefix=""):
    """The fields of the query protocol."""
    if isinstance(value, list):
        value = {f"member.{number}": element for number, element in enumerate(value, 1)}
    if not isinstance(value, dict):
        return [(prefix[:-1], value if isinstance(value, str) else compact(value))]
    return [pair for name, member in value.items() for pair in form(member, f"{prefix}{name}.")]


def load(path):
    """The operations by `service:Name`."""
    session, operations = botocore.session.get_session(), {}
    services, inventory = session.get_available_services(), (Path(__file__).parents[1] / "api/request_fields.txt").read_text()
    for declared in json.loads(Path(path).read_text()):
        service, name, model = declared["service"], declared["name"], {}
        aws = session.get_service_model(service) if service in services else None
        if aws and name in aws.operation_names and (shape := aws.operation_model(name).input_shape):
            model = modelled(shape, re.findall(r"!(\S+)", " ".join(re.findall(rf"^{service}:{name} .*", inventory, re.MULTILINE))))
        operations[f"{service}:{name}"] = Operation(declared, model)
    for operation in operations.values():
        verb, rest = re.match("([A-Z][a-z]*)(.*)", operation.name.replace("ToG", "FromG")).groups()
        names = [f"{operation.service}:{opposite}{rest}" for opposite in OPPOSITES.get(verb, [])]
        operation.opposite = next((operations[name] for name in names if name in operations), None)
    return operations
