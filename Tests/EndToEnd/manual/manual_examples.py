"""The pages on rules, patterns and transformers, at a development node: `manual_examples.py PROGRAM`."""

import contextlib
import io
import json
import re
import shlex
import subprocess
import sys

import harness
import pages
from awscli.clidriver import create_clidriver
from harness import A, check, equal, fails, part, queue_arn

events, sqs = harness.client("events", "a"), harness.client("sqs", "a")


def run_aws(block):
    """Runs a block of `aws` commands in this process, which saves a second for each."""
    output = io.StringIO()
    for command in re.split(r"^aws ", block.replace("\\\n", ""), flags=re.MULTILINE)[1:]:
        with contextlib.redirect_stdout(output):
            equal(create_clidriver().main(["--endpoint-url", harness.ENDPOINT, *shlex.split(command)]), 0, command)
    return output.getvalue()


def rows(text, heading):
    """The first two cells of each row, in all tables with this heading."""
    tables = re.findall(rf"^{re.escape(heading)}.*\n.*\n((?:\|.*\n)+)", text, re.MULTILINE)
    check(tables, "no table has the heading", heading)
    return [re.match(r"\| `(.*?)` \| `(.*?)` \|", row).groups() for table in tables for row in table.splitlines()]


def check_pattern(example):
    """Checks a pattern with the lines after it; returns the kinds of these lines."""
    (first, pattern), *cases = [(line[:10].strip(), line[10:]) for line in example.splitlines()]
    check(first == "pattern" and cases, example)
    for kind, text in cases:
        if kind == "refused":
            fails("InvalidEventPatternException", text, events.put_rule, Name="refused", EventPattern=pattern)
        else:
            result = events.test_event_pattern(EventPattern=pattern, Event=text)["Result"]
            equal(result, {"matches": True, "no match": False}[kind], f"{pattern} and {text}")
    return {kind for kind, _ in cases}


def put_target(fields):
    dead_letters = {"DeadLetterConfig": {"Arn": queue_arn(A, "letters")}}
    events.put_targets(EventBusName="shapes", Rule="orders", Targets=[{"Id": "1", "Arn": queue_arn(A, "payloads"), **dead_letters, **fields}])


def deliver(fields, queue):
    put_target(fields)
    harness.put(events, {"EventBusName": "shapes", "Source": "shop", "DetailType": "order", "Detail": detail})
    return harness.receive(sqs, queue)


def transformer(template):
    paths = {name: f"$.detail.{name}" for name in [*json.loads(detail), "missing"]}
    return {"InputTransformer": {"InputPathsMap": paths, "InputTemplate": template}}


part("buses and rules")
for commands, expected in pages.steps(pages.read("docs/guides/buses-and-rules.md")):
    check(commands.startswith("aws "), commands)
    pages.check_output(commands, expected, run_aws(commands))

part("patterns")
guide = pages.read("docs/reference/event-patterns.md")
PATTERN_BLOCK = re.compile(r"^```text\n(pattern .*?)^```\n", re.MULTILINE | re.DOTALL)
examples = [example for block in PATTERN_BLOCK.findall(guide) for example in block.split("\n\n")]
shown_both_ways = "".join(example for example in examples if check_pattern(example) == {"matches", "no match"})
operators = ["exactly", "prefix", "suffix", "equals-ignore-case", "wildcard", "numeric", "cidr", "exists", "anything-but", "$or"]
nested = [f'{outer}": {{"equals-ignore-case' for outer in ("prefix", "suffix")]
nested += [f'anything-but": {{"{inner}' for inner in ("prefix", "suffix", "equals-ignore-case", "wildcard")]
equal([name for name in operators + nested if f'"{name}":' not in shown_both_ways], [], "operators without both kinds of example")
for commands, expected in pages.steps(PATTERN_BLOCK.sub("", guide)):
    script = f'busbar() {{ {shlex.quote(sys.argv[1])} "$@"; }}\n{commands}'
    pages.check_output(commands, expected, subprocess.check_output(["bash", "-ec", script], cwd=harness.WORK, encoding="utf-8"))

part("transformers")
guide = pages.read("docs/reference/input-transformers.md")
(detail, _), *examples = re.findall(r"^```json\n(.*?)^```\n(?:\n```text\n(.*?)\n```)?", guide, re.MULTILINE | re.DOTALL)
payloads, letters = (sqs.create_queue(QueueName=name)["QueueUrl"] for name in ("payloads", "letters"))
events.create_event_bus(Name="shapes")
events.put_rule(EventBusName="shapes", Name="orders", EventPattern='{"source": ["shop"]}')
cases = [(json.loads(fields), expected) for fields, expected in examples]
cases += [({"InputPath": path}, expected) for path, expected in rows(guide, "| `InputPath` | the target gets")]
cases += [(transformer(template), expected) for template, expected in rows(guide, "| `InputTemplate` | the target gets")]
for fields, expected in cases:
    body = deliver(fields, payloads)["Body"]
    check(re.fullmatch(".*".join(map(re.escape, expected.split("…"))), body), fields, "gave", body)
for template, error in rows(guide, "| `InputTemplate` | the error says"):
    fails("ValidationException", error, put_target, fields=transformer(template))
for template, result in rows(guide, "| `InputTemplate` | the invalid result"):
    letter = deliver(transformer(template), letters)
    equal((letter["Body"], letter["MessageAttributes"]["ERROR_CODE"]["StringValue"]), (result, "INVALID_JSON"), template)
