"""Makes plain and costly fields for any declared operation.

As a program, it prints calls of one service. Arguments: the file of the shapes, and the service.
"""

import base64
import copy
import functools
import random
import re
import sys
import time

import declared_shapes
import input_languages as languages
from declared_shapes import compact
from raw_client import nested

BODY_BYTES, UPLOAD_BYTES = 4_000_000, 66_000_000
# The path of a field has the form `service:Operation.Field.Nested`. Without these optional fields, calls fail or wait.
NEEDED = re.compile(
    r"\.(EventBusName|EventPattern|ZipFile|Runtime|Handler|Source|DetailType|Detail|BasicAuthParameters|InvocationType|InputPathsMap"
    r"|EventSourceArn|AttributeNames|KeySpec|Statistics|MetricStat|WaitSeconds|Payload|UserName|CiphertextBlob|logGroupName|policyName)$"
    r"|CreateDestination\.Url$|PutPermission\.Policy$|RemovePermission\.RemoveAll|TestPattern\.events|(Simulate|GetMetric).*\.(MetricName|Namespace)$"
    r"|SetLetterKeeping\.enabled$|RewindSubscriber\.to$"
)
# Plain values that no declaration tells. `@name` is the last value of that name in a response, and `#` the number of the resource.
HINTS = {
    r"[pP]attern$": ['{"source":["s"]}'],
    r"\.[eE]vents?$": [languages.event("{}")],
    r"\.(Detail|MessageBody|Payload|Input)$": ['{"v":1}'],
    r"SystemMetadata\.ContentType$": ["application/octet-stream"],
    r"RevokeResource\.Arn$": ["@subscriberarn"],
    r"Template$": ["{}"],
    r"InputPath$|InputPathsMap$": ["$.detail.v"],
    r"ScheduleExpression$": ["rate(1 day)"],
    r"Entries\.Source$(?<!PartnerEvents\.Entries\.Source)": ["s"],
    r"(Partner|Activate|Deactivate|Describe)Event(s\.Entries\.Source|Source\.Name|SourceAccounts\.EventSourceName)$|Partner.*NamePrefix$":
        ["aws.partner/example.com/r#"],
    r"Account$|AccountIds$|\.Principal$": ["111122223333"],
    r"Endpoint$": ["@destination"],
    r"Destination\.Url$": ["@broker"],
    r"Destination\.Topic$": ["shop/{$.detail.v}"],
    r"Provider\.Url$": ["@issuer"],
    r"RemoveAllPermissions$|SetLetterKeeping\.enabled$": [True],
    r"SetDefaultPolicyVersion\.VersionId$": ["v1"],
    r"(SendDeadLetters|TestRedrive)\.to$": ["arn:aws:events:us-east-1:111122223333:event-bus/default"],
    r"SetAsDefault$": [False],
    r"ThumbprintList$": ["a" * 40],
    r"Runtime$": ["provided"],
    r"Invoke\.InvocationType$": ["Event"],
    r"AuthorizationType$": ["BASIC"],
    r"Source\.Kind$": ["bearer"],
    r"AliasName$": ["alias/r#"],
    r"FunctionVersion$": ["$LATEST"],
    r"KeySpec$": ["SYMMETRIC_DEFAULT", "AES_256"],
    r"kms:.*PolicyName$": ["default"],
    r"\.Action(Names)?$": ["lambda:InvokeFunction", "events:PutEvents"],
    r"\.Actions$": ["SendMessage"],
    r"AttributeNames$": ["All"],
    r"KeyId$(?<!AccessKeyId)": ["@keyid"],
    r"Event\.id$": ["@eventid"],
    r"Namespace$": ["AWS/Events"],
    r"\.Stat$": ["Sum"],
    r"Period$|TimeoutSeconds$|PendingWindowInDays$": [60, 7],
    r"Wait\w*Seconds$|PutStack\.ExpectedVersion$": [0],
}
# The fields that name where events go. They never name a queue or a bus that feeds something, so that no event loops.
TARGETS = re.compile(r"(Targets?\.Arn|\.Target|Enrichment|DeadLetterConfig\.Arn|InvokeConfiguration\.TargetArn|\.DestinationArn)$")
TARGET_KINDS = "queue|event-bus|api-destination|function|log-group"
# Their ARNs name the service `events`, whose own operations do not take them.
RETAINED_KINDS = {"events:event-busv2": "eventbridgev2:bus", "events:subscriber": "eventbridgev2:subscriber"}
REFERENCES = re.compile(r"(A(rn|RN)s?|\.Source|\.Role|\.Resource|Boundary)$")


@functools.cache
def hints(place):
    return next((values for names, values in HINTS.items() if re.search(names, place)), None)


@functools.cache
def language(place):
    return next((found for names, found in languages.LANGUAGES.items() if re.search(names, place)), None)


def places(shape, place, route=()):
    """Yields path, shape and the route of keys for all fields, at any depth."""
    if route:
        yield place, shape, route
    for name, field in shape.get("fields", {}).items():
        yield from places(field, f"{place}.{name}", (*route, name))
    if "member" in shape:
        yield from places(shape["member"], place, (*route, 0 if shape["kind"] == "list" else "v"))


class Generator:
    """All resources with the same number have the same name, so calls find each other's resources."""

    def __init__(self, accepted, **known):
        self.known = known
        # The kinds of ARNs by the path of their field: those that are known to be valid, and those that were last chosen.
        self.accepted, self.chosen = accepted, {}
        # The first ARN of each kind, such as `events:rule`.
        self.arns = {}
        # The same for the queue and the bus at which events end.
        self.sinks = {}

    def learn(self, leaves):
        for name, value in leaves:
            self.known[name.lower()] = value
            if found := re.fullmatch(r"arn:aws:(\w+):[\w-]*:\d+:(?:([\w-]+)[:/])?[^*]*", str(value)[:300]):
                kind = f"{found[1]}:{found[2] or 'queue' * (found[1] == 'sqs')}"
                (self.sinks if value.endswith("sink") else self.arns).setdefault(RETAINED_KINDS.get(kind, kind), value)

    def target(self, chance):
        """The ARN of any resource that takes events. The slow destination is the most likely."""
        kinds = sorted(kind for kind in self.arns if re.search(TARGET_KINDS, kind))
        return (self.arns | self.sinks)[chance.choices(kinds, [4 if "api-destination" in kind else 1 for kind in kinds])[0]]

    def reference(self, chance, place):
        """The ARN of a resource of the kind that a call has accepted here, or else of one that the field's path suggests."""
        arns, name = self.arns, place.rpartition(".")[2].lower().replace("boundary", "policy").replace("policysource", "user")
        if TARGETS.search(place):
            kinds = [kind for kind in arns if re.search(TARGET_KINDS, kind)]
            arns = arns | self.sinks
        elif "resource" in name:
            kinds = [kind for kind in arns if kind.startswith(place.partition(":")[0])]
        else:
            kinds = [kind for kind in arns if re.sub(r".*[:-](?=.)", "", kind) in name.replace("source", "") and kind != "sts:assumed-role"]
            kinds = [kind for kind in kinds if kind.startswith(place.partition(":")[0])] or kinds
        kind = chance.choice(sorted(kinds or [kind for kind in arns if re.search("queue|event-bus|archive", kind)]) or [None])
        self.chosen[place] = self.accepted.get(place, kind)
        return arns.get(self.chosen[place], "arn:aws:sqs:us-east-1:111122223333:r0")

    def retargeted(self, chance, operation, fields):
        """A call that takes any resource of its service gets one of any kind, since each kind may have a handler of its own."""
        arns = [arn for kind, arn in sorted(self.arns.items()) if kind.startswith(f"{operation.service}:")]
        return fields | {name: chance.choice(arns) for name, value in fields.items() if "resource" in name.lower() and value in arns}

    def plain(self, chance, shape, place, number=0, optional=0.0):
        """A value that is probably valid. An object has each optional field with the probability `optional`."""
        kind, name = shape["kind"], place.rpartition(".")[2]
        if kind == "object":
            return {
                key: self.plain(chance, field, f"{place}.{key}", number, optional) for key, field in shape["fields"].items()
                if field.get("required") or NEEDED.search(f"{place}.{key}") or chance.random() < optional
            }
        if kind in ("list", "map"):
            member = self.plain(chance, shape["member"], place, number, optional)
            return [member] if kind == "list" else {"v": member}
        if hints(place):
            hint = chance.choice(hints(place))
            return hint if isinstance(hint, int) else self.known.get(hint[1:], "-") if hint[0] == "@" else hint.replace("#", str(number))
        if kind == "time" or kind != "string" and re.search("Time$|timestamp$", name):
            return (int(time.time()) - (600 if "start" in name.lower() else 0)) * (1_000 if kind == "integer" else 1)
        if kind in ("integer", "number", "boolean"):
            return chance.random() < 0.5 if kind == "boolean" else max(1, shape.get("min", 1))
        if found := language(place):
            return found[0](chance, 0, place)
        if shape.get("values"):
            return chance.choice(shape["values"])
        if TARGETS.search(place) or REFERENCES.search(place):
            return self.reference(chance, place)
        if name.lower() in self.known and not re.search(r"Name$|^(Id|Key|Value|Rule|queue|archive|schedule|rule|bus)$", name):
            return self.known[name.lower()]
        return "AAAA" if kind == "blob" else f"r{number}".ljust(shape.get("min", 0), "x")

    def costly(self, chance, shape, place, room):
        """A value at its declared limit, just above it, or as large as `room` bytes allow."""
        kind, limit = shape["kind"], shape.get("max")
        if kind in ("list", "map"):
            count = chance.choice([limit, limit, limit + 1, 30_000, 400_000] if limit else [10, 50, 1_000, 30_000, 30_000, 400_000])
            member, is_distinct = shape["member"], chance.random() < 0.8
            first = self.filled(chance, member, place, room // count) if count <= 300 else self.plain(chance, member, place)
            text = compact(first)
            numbers = range(max(1, min(count, room // (len(text) + (6 if kind == "list" else 12)))))
            if kind == "map":
                return {f"v{number or ''}": first for number in numbers}
            return [renumbered(first, number if is_distinct else 0) for number in numbers]
        if kind == "object":
            unknown = chance.choice([[0] * min(room // 2, 400_000), "a" * room, [nested(500)] * min(room // 1_000, 400)])
            return self.filled(chance, shape, place, room) | ({"Unknown": unknown} if chance.random() < 0.3 else {})
        if kind not in ("string", "blob"):
            return 0 if "Wait" in place else chance.choice([limit or 2**31 - 1] * 3 + [-1, 2**63, 1e308])
        write, usual, _ = language(place) or (languages.text, chance.choice([256, 30_000, room]), 0)
        room = room * UPLOAD_BYTES // BODY_BYTES if write is languages.archive else room
        size = min(room, chance.choice([min(limit or usual, usual)] * 5 + [limit or usual, (limit or usual) + 1, room]))
        if write is languages.text and kind == "blob":
            return base64.b64encode(bytes(size * 3 // 4)).decode()
        if write is languages.text and chance.random() < 0.3:
            start = str(self.plain(chance, shape, place))
            return start + "/" + write(chance, size - len(start) - 1)
        return write(chance, max(size, 60) if language(place) else size, place)

    def filled(self, chance, shape, place, room):
        """A plain value whose embedded languages are costly."""
        if shape["kind"] != "object":
            return self.costly(chance, shape, place, room) if language(place) else self.plain(chance, shape, place)
        fields = {name: field for name, field in shape["fields"].items() if language(f"{place}.{name}")}
        chosen = chance.sample(sorted(fields), min(1, len(fields)))
        return self.plain(chance, shape, place) | {name: self.filled(chance, fields[name], f"{place}.{name}", room) for name in chosen}

    def changed(self, chance, operation, fields, route, value, is_repeated=False):
        """A copy of a call's fields with one value replaced. Objects on the way are made as needed, and short lists can be filled."""
        fields = parent = copy.deepcopy(fields)
        shape, place, lists = operation.shape, operation.id, []
        for key in route[:-1]:
            shape, place = (shape["member"], place) if "member" in shape else (shape["fields"][key], f"{place}.{key}")
            if isinstance(parent, dict) and key not in parent:
                parent[key] = self.plain(chance, shape, place)
            parent = parent[key]
            lists += [(parent, shape.get("max", 0))] * (is_repeated and shape["kind"] == "list")
        parent[route[-1]] = value
        for elements, limit in lists[-1:]:
            elements[1:] = [renumbered(elements[0], number) for number in range(1, 5 if limit > 10 else limit)]
        return fields


def renumbered(value, number):
    """A name, or an object with names, for the resource with another number."""
    if isinstance(value, dict):
        return {key: renumbered(member, number) for key, member in value.items()}
    return f"r{number}" if value == "r0" else value


def weight(place, shape):
    """How often a field is chosen. Languages and collections cause more work than scalars."""
    return language(place)[2] if language(place) else 20 if shape["kind"] in ("list", "map") else 1


if __name__ == "__main__":
    generator, chance = Generator({}), random.Random(1)
    operations = [operation for operation in declared_shapes.load(sys.argv[1]).values() if operation.service == sys.argv[2]]
    for _ in range(40):
        for operation in operations:
            fields = generator.plain(chance, operation.shape, operation.id)
            calls = [
                generator.changed(chance, operation, fields, route, generator.costly(chance, shape, place, 10_000))
                for place, shape, route in places(operation.shape, operation.id)
            ]
            print(*(compact({"name": operation.name, "fields": call}) for call in [fields, *calls]), sep="\n")
