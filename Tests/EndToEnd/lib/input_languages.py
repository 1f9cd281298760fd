"""Costly texts in the languages that requests embed. Each function takes a `random.Random`, a size and the path of the field.

Patterns, templates and paths refer to the field `v` of the payloads, and wildcards almost match a text of `a`.
"""

import base64
import io
import struct
import zipfile

from declared_shapes import compact


def repeat(unit, size, separator=","):
    """As many units as fit, at least one. `#` stands for the number of the unit."""
    count = max(1, size // (len(unit.replace("#", str(size // len(unit)))) + len(separator)))
    return separator.join(unit.replace("#", str(number)) for number in range(count)) if "#" in unit else separator.join([unit] * count)


def nest(opening, core, closing, size):
    depth = size // len(opening + closing)
    return opening * depth + core + closing * depth


def wildcard(random):
    return random.choice(["*ab*", "*ab#*", "*" + "a" * 20 + "b#*", "*a" * 4 + "*b#"])


def text(random, size, _=""):
    return repeat(random.choice(["a", "a", "a", "*a", "a/", "a.", "#:", " ", '"', "%", "\u00e9"]), size, "")


def pattern(random, size, place):
    """Some of: many fields, many operands, a product of `$or`, a long path, and deep nesting."""
    operand = random.choice([
        '{"numeric":[">",#]}', '{"numeric":["<",-#.5]}', f'{{"wildcard":"{wildcard(random)}"}}', '{"anything-but":[#]}',
        '{"suffix":"#"}', '{"equals-ignore-case":"a#"}', '{"cidr":"10.0.0.0/8"}', '{"anything-but":{"prefix":"#"}}', '"#"',
    ])
    width, factors = random.choice([(10, 3), (10, 3), (2, 9), (30, 2), (2, 20)])
    alternatives = '{"$or":[' + ",".join(f'{{"x{number}":[1]}}' for number in range(width)) + "]}"
    members = [f'"p{factor}":{alternatives}' for factor in range(factors)] if random.random() < 0.6 else []
    parts = random.sample([
        lambda room: repeat('"k#":[1]', min(room, random.choice([700, 2_400, room]))),
        lambda room: f'"v":[{repeat(operand, room)}]',
        lambda room: f'"v":[{repeat(operand, room)}]',
        lambda room: f'"{repeat(random.choice(["p", "p."]), room // 2, "")}":{{{repeat(f"{chr(34)}k#{chr(34)}:[1]", min(room // 2, 2_000))}}}',
        lambda room: nest(*random.choice([('"$or":[{"x":[1]},{', '"y":[1]', "}]")] * 2 + [('"v":{', '"v":[1]', "}")]), room),
    ], random.choice([1, 1, 2]))
    room = max(20, (size - len(",".join(members)) - 50) // len(parts))
    whole = f'{{"{"body" if "Filter" in place else "detail"}":{{{",".join(members + [part(room) for part in parts])}}}}}'
    return whole if random.random() < 0.9 else whole.rstrip("}]")


def policy(random, size, place):
    """Allows everything, after a statement that is costly to evaluate. With a size of 0, it is only that permission."""
    principal = {"Principal": {"AWS": "*", "Service": [f"{name}.amazonaws.com" for name in ("events", "pipes", "scheduler", "lambda")]}}
    if place.startswith("eventbridgev2"):
        principal["Principal"]["AWS"] = "111122223333"
    if "AssumeRolePolicy" in place:
        scope = {"Action": "sts:*", **principal}
    else:
        scope = {"Action": "*", "Resource": "*", **({} if place.startswith(("iam", "sts")) else principal)}
    head, room = compact(scope)[1:-1], size - 2 * len(compact(scope)) - 170
    allow = f'{{"Effect":"Allow",{head}}}'
    if room > 0:
        key = random.choice(["aws:UserAgent"] * 4 + ["events:source", "aws:TagKeys"])
        values = repeat(compact(random.choice([wildcard(random)] * 4 + ["*${aws:UserAgent}b#"])), room)
        conditions = random.choice([f'"ForAnyValue:StringLike":{{"{key}":[{values}]}}'] * 5 + ['"Null":{' + repeat('"k#":"false"', room) + "}"])
        costly = f'{{"Effect":"{random.choice(["Deny", "Allow"])}",{head},"Condition":{{{conditions}}}}}'
        allow = random.choice([costly] * 7 + [repeat(allow, room)]) + "," + allow
    return f'{{"Version":"2012-10-17","Statement":[{allow}]}}'


def template(random, size, place):
    variables = ["<v>", "<v>", "<aws.events.event.json>"] if "Transformer" in place else ["<$.body>", "<$.body.v>", "<aws.pipes.event>"]
    variable, room = random.choice(variables), size - 40
    return random.choice([
        f'{{"a":[{repeat(variable, room)}]}}', f'"{repeat(variable, room, "")}"', repeat(variable, room, ""), nest("[", variable, "]", room),
    ])


def path(random, size, _):
    return random.choice(["$", "$.detail", "$.detail.v", "$.detail" + repeat(random.choice([".v", "[0]", "[*]", ".*"]), size - 8, "")])


def schedule(random, size, _):
    """Long lists, and dates that are rare or never come."""
    minutes = repeat(random.choice(["1", "0-59", "*/1"]), size - 40)
    return f"cron({minutes} {random.choice(['* * * ? *', '0 30 2 ? *', '0 ? 2 6#5 *', '0 LW * ? 2199', '0 31W 2 ? 1970-2199'])})"


def payload(random, size, place):
    """An event's detail or a message."""
    room = size - 250
    value = random.choice([
        lambda: f'"{"a" * room}"', lambda: f'"{"a" * room}"', lambda: f"[{repeat('0', room)}]", lambda: f"[{repeat('-#', room)}]",
        lambda: f"[{repeat(compact('a' * 30 + '#'), room)}]", lambda: f"[{repeat(compact({'v': 0}), room)}]",
        lambda: f"{{{repeat(compact('k#') + ':1', room)}}}", lambda: f'{{"{"." * room}":1}}',
        lambda: f"[{repeat(nest(compact({'v': 0})[:-2], '0', '}', min(room, 5_400)), room)}]",
    ])()
    return event(f'{{"v":{value}}}') if place.lower().endswith(("event", "events")) else f'{{"v":{value}}}'


def event(detail):
    head = '"id":"1","account":"111122223333","source":"s","time":"2020-01-01T00:00:00Z","region":"us-east-1","resources":[]'
    return f'{{{head},"detail-type":"t","detail":{detail}}}'


def archive(random, size, _):
    """A zip in base64, in which one kind of record is repeated. With a size of 0, it has one small file."""
    room, buffer = size * 3 // 4, io.BytesIO()
    kind = random.choice(["entries", "extras", "names", "content", "ends"]) if size else None
    count = {"entries": room // 100, "extras": room // 130_000, "names": room // 8_200, "ends": room // 200}.get(kind, 0)
    with zipfile.ZipFile(buffer, "w") as files:
        files.writestr(zipfile.ZipInfo("app.py"), bytes(min(room * 100, 300 << 20) if kind == "content" else 1), zipfile.ZIP_DEFLATED)
        for number in range(min(count, 60_000)):
            entry = zipfile.ZipInfo(("a/" * 2_000 if kind == "names" else "") + str(number))
            entry.extra = struct.pack("<HHB", 0x7777, 1, 0) * 12_900 if kind == "extras" else b""
            files.writestr(entry, b"")
    data = buffer.getvalue()
    return base64.b64encode(data + (data[-22:] * 2_900 if kind == "ends" else b"")).decode()


# By the path of a field: the generator, its usual size unless the declared limit is lower, and how often the field is chosen.
LANGUAGES = {
    r"[pP]attern$": (pattern, 4_096, 200),
    r"Policy$(?<!RedrivePolicy)(?<!RedriveAllowPolicy)|PolicyDocument$|PolicyInputList$|policyDocument$": (policy, 6_144, 10),
    r"Template$": (template, 8_192, 100),
    r"InputPath$|InputPathsMap$|Parameters\.(HeaderParameters|QueryStringParameters|PathParameterValues)$": (path, 256, 10),
    r"ScheduleExpression$": (schedule, 256, 20),
    r"\.(Detail|MessageBody|Payload|Input|[eE]vents?|message)$": (payload, 1_000_000, 20),
    r"ZipFile$": (archive, 8_000_000, 100),
}
