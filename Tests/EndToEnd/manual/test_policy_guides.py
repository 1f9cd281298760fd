"""The guides to policies: their commands run as they stand, and must print what the page says."""

import re

import pytest
from cluster import BUSBAR
from harness import A, B, bus_arn
from prerequisites import AWS, ROOT

BUS = bus_arn(B, "default")
EXPLAIN = f"busbar policy explain --action events:PutEvents --resource {BUS}"


@pytest.fixture
def shell(workspace, dev):
    """Runs commands, and returns what they print."""
    programs = workspace.folder()
    (programs / "aws").symlink_to(AWS)
    (programs / "busbar").symlink_to(BUSBAR)
    variables = dev.variables | {"BUSBAR_ADMIN": dev.endpoint, "PATH": f"{programs}:/usr/local/bin:/usr/bin:/bin"}
    prelude = 'aws() { command aws --endpoint-url "$BUSBAR_ADMIN" "$@"; }; '
    return lambda commands: workspace.run("/bin/sh", "-c", prelude + commands, **variables).transcript


def follow(shell, guide, steps):
    """The output of each `sh` block must contain the lines of the `text` blocks behind it."""
    blocks = re.findall(r"^```(\w*)\n(.*?)^```", (ROOT / f"docs/guides/{guide}.md").read_text(), re.MULTILINE | re.DOTALL)
    outputs = []
    for kind, text in blocks:
        if kind == "sh":
            outputs.append(shell(text))
        elif kind == "text":
            for line in text.splitlines():
                assert line in outputs[-1]
    assert len(outputs) == steps


def test_the_documented_commands_print_what_they_say(shell):
    follow(shell, "policies", steps=5)


def test_a_rule_delivers_to_another_account_as_documented(shell):
    follow(shell, "cross-account-targets", steps=2)


def test_bad_questions_are_answered_in_words(shell):
    for commands, expected in [
        (f"{EXPLAIN} --principal nobody", "neither an account's twelve digits, nor an ARN"),
        (f"{EXPLAIN} --principal {A} --context x", "--context takes KEY=VALUE"),
        (f"{EXPLAIN} --principal 1 --admin http://127.0.0.1:1", "nothing listens there"),
        (f"{EXPLAIN} --principal 1 --admin nonsense", "is no admin address"),
        (f"{EXPLAIN} --principal {B}; echo status $?", "status 0"),
        (f"{EXPLAIN} --principal {A}; echo status $?", "status 1"),
        ("echo '{}' > e.json; busbar policy simulate --event e.json --from 1 --bus x", "from must be an account's"),
        (f"busbar policy simulate --event e.json --from {A} --bus x", "bus must be the ARN"),
        (f"busbar policy simulate --event e.json --from {A} --bus {BUS}", "the event needs the strings source"),
        ("busbar policy check e.json", "missing element Statement (line 1, column 1)"),
        ("busbar policy check none.json", "none.json cannot be read"),
        ("busbar cluster members", "this node stands alone"),
    ]:
        assert expected in shell(commands)

    allow = '{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"events:*","Resource":"*"}}'
    offline = f"{EXPLAIN} --principal arn:aws:iam::{B}:user/x --identity-policy own.json --admin http://127.0.0.1:1"
    assert shell(f"echo '{allow}' > own.json; {offline}") == "allowed by statement 1 of the identity-based policy 1\n"

    doubtful = allow.replace("events:*", "events:PutEvents").replace('"*"', '"arn:aws:sqs:r:1:q"')
    said = shell(f"echo '{doubtful}' > odd.json; busbar policy check --kind identity odd.json; echo status $?")
    assert ": statement 1: none of the actions is used with any of the resources" in said
    assert "status 1" in said
