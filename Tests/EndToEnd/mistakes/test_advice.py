"""What can never match is named, wherever it is written: docs/reference/mistakes.md."""

import json
import os

import cluster
import harness
import pytest
from browser import Browser
from console_scene import Tenant, policy, start_node
from harness import A, B, bus_arn, queue_arn
from stack_commands import Stacks

STACK = """\
Parameters:
  Hidden: {Type: String, NoEcho: true, Default: "events:Hunter2*"}
Resources:
  Q:
    Type: AWS::SQS::Queue
  Rule:
    Type: AWS::Events::Rule
    Properties:
      EventPattern:
        account: [444455556666]
        detail:
          version: [1.10]
  Others:
    Type: AWS::Events::Rule
    Properties:
      EventPattern:
        {account: [{anything-but: 444455556666}], source: [!Ref Hidden]}
  Policy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Q]
      PolicyDocument:
        Version: 2012-10-17
        Statement:
          - Effect: Deny
            Principal: {AWS: "444455556666"}
            Action: [sqs:SendMesage, !Ref Hidden]
            Resource:
              - !Ref Q
              - arn:aws:sqs:${AWS::Region}:111122223333:q
              - !GetAtt Q.Arn
            Sid: closed
"""
DENY = {"Effect": "Deny", "Principal": "*", "Action": "events:PutEvent", "Resource": "*"}


def start(**extra):
    node = cluster.Node("home", "home-1", [A, B], extra=extra)
    cluster.issue([node])
    node.accounts = [A]
    return node.start()


def said(workspace, node, *words, status=0):
    result = workspace.busbar(*words, "--admin", node.admin_url)
    assert result.status == status, result.transcript
    return result.transcript


def test_a_stack_deploys_with_warnings_that_name_their_lines(node, workspace):
    template = workspace.path / "template.yaml"
    template.write_text(STACK)
    stacks = Stacks(node, A)
    expected = {
        10: 'Rule: account is always a string, so 444455556666 never matches: write "444455556666"',
        12: "1.10 in detail.version is a number",
        17: "anything-but 444455556666 excludes nothing",
        27: "did you mean sqs:SendMessage?",
        29: "write !GetAtt QUEUE.Arn",
        30: "is !Sub missing?",
    }
    for command in ("deploy", "diff"):
        errors = stacks.run(command, template, "--name", "shop").stderr
        warnings = {int(line.split(": line ")[1].split(":")[0]): line for line in errors.splitlines() if line.startswith("warning")}
        assert warnings.keys() == expected.keys() and all(expected[line] in warnings[line] for line in expected), errors
        assert "Hunter2" not in errors
    report = said(workspace, node, "doctor")
    assert "its pattern has 2 likely mistakes" in report and "Hunter2" not in report, report


def test_guardrails_networks_and_tenants_warn_and_take_effect(workspace):
    node = start(accounts=[{"id": A, "organization": {"id": "o-shop"}}, {"id": B, "organization": {"id": "acme"}}])
    file = workspace.path / "guardrail.json"
    statement = {
        "Effect": "Deny", "Action": "eventbridge:PutEvents",
        "Resource": ["arn:aws:events:::event-bus/orders", f"{bus_arn(A, 'orders')} "],
        "Condition": {"StringEquals": {"aws:PrincipalAccount": "4444-5555-6666", "aws:PrincipalArn": "*"}},
    }
    file.write_text(json.dumps({"Version": "2012-10-17", "Statement": [statement]}, indent=1))
    text = said(workspace, node, "guardrail", "put", "g", file, "--attach", "o-shpo", status=1)
    for words in (
        "can never match", "line 6: statement 1: there is no action eventbridge:PutEvents; did you mean events:PutEvents?",
        "line 8: statement 1: no ARN can match", "line 9: statement 1: ", "write 444455556666", "use StringLike",
    ):
        assert words in text, text
    # A mistake in an exception only denies more.
    statement = {"Effect": "Deny", "Action": "events:PutEvents", "NotResource": "arn:aws:events:::event-bus/orders"}
    file.write_text(json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    text = said(workspace, node, "guardrail", "put", "g", file, "--attach", "o-shpo", "--yes")
    for words in ("is in force", "no ARN can match", "Did you mean o-shop?"):
        assert words in text, text

    grant = ("network", "put", "erp", "--network", "10.0.0.0/8", "--to")
    text = said(workspace, node, *grant, "o-shpo")
    assert "in force" in text and "o-shpo in networks.erp covers no hosted account" in text and "Did you mean o-shop?" in text, text
    assert "warning" not in said(workspace, node, *grant, "o-shop", "--to", B)
    assert "covers no hosted account" in said(workspace, node, "config", "set", "networks.erp.accounts", "[o-shpo]")
    assert "write 444455556666" in said(workspace, node, *grant, "4444-5555-6666", status=1)

    report = said(workspace, node, "doctor")
    assert "guardrail g" in report and "no guardrail can name the organization 'acme'" in report, report


def test_onboarding_into_an_organization_that_nothing_can_name_warns(workspace):
    identities, key = workspace.path / "identities.json", workspace.path / "sealing.key"
    identities.write_text('{"version": 1, "accounts": []}')
    key.write_text("ab" * 32)
    node = start(identities={"file": str(identities), "sealingKeyFile": str(key)})
    text = said(workspace, node, "tenant", "add", B, "--organization", "acme")
    assert "no guardrail can name the organization 'acme': its ID must look like o-acme" in text, text


def make_mistakes(tenant):
    tenant("events:PutRule", Name="typed", EventPattern=json.dumps({"account": [int(B)]}))
    tenant("events:PutRule", Name="sound", EventPattern=json.dumps({"account": [B]}))
    tenant("events:PutPermission", Policy=policy(DENY))
    tenant("events:CreateArchive", ArchiveName="all", EventSourceArn=bus_arn(A, "default"), EventPattern='{"state": ["paid"]}')


def test_doctor_names_what_came_through_the_api(node, workspace):
    tenant = Tenant(node, A)
    make_mistakes(tenant)
    tenant.user("u", policy({"Effect": "Allow", "Action": "sqs:SendMesage", "Resource": "*"}))
    findings = [one for one in json.loads(said(workspace, node, "doctor", "--json"))["findings"] if one["check"] == "advice"]
    assert [one["subject"].split(":")[-1] for one in findings] == ["archive/all", "event-bus/default", "rule/typed", "user/u"], findings
    assert tenant("TestPolicy", policy=json.dumps({"Statement": DENY}, indent=1))["warnings"] == [
        {"line": 5, "text": "statement 1: there is no action events:PutEvent; did you mean events:PutEvents?"}
    ]
    assert "remove the comma" in tenant("TestPolicy", policy='{"Statement": [],}')["problem"]
    assert "inside body" in tenant("TestPattern", pattern='{"state": [1]}', subject="messages")["warnings"][0]["text"]


@pytest.mark.long
def test_chromium_flags_mistakes_on_their_pages():
    tenant = Tenant(start_node(), A)
    make_mistakes(tenant)
    browser = Browser()
    tenant.sign_in(browser)
    for page, words in (
        ("buses/default/rules/typed", "account is always a string"),
        ("archives/all", "events have no field state"),
        ("buses/default", "did you mean events:PutEvents?"),
    ):
        browser.go(page)
        browser.see(words)
        if "BUSBAR_SCREENSHOTS" in os.environ:
            browser.screenshot(f"{os.environ['BUSBAR_SCREENSHOTS']}/mistake-{page.replace('/', '-')}.png")
    browser.click("Edit policy")
    browser.type(policy=policy(DENY | {"Action": "eventbridge:*"}))
    browser.see("did you mean events:*?")
    assert not browser.errors


def test_letters_are_found_by_a_url_and_by_a_reason_in_any_case(node, workspace):
    tenant = Tenant(node, A)
    sqs = tenant.client("sqs")
    dead, other = harness.make_queue(sqs, A, "dead"), harness.make_queue(sqs, A, "other")
    tenant.rule("orders", {"source": ["shop"]}, queue_arn(A, "missing"), dead=queue_arn(A, "dead"))
    event = tenant.put("shop")
    tenant.await_depth("dead", 1)
    assert event in said(workspace, node, "dlq", "peek", dead, "--reason", "no_resource", "--target", dead.replace("dead", "missing"))
    assert "did you mean NO_RESOURCE?" in said(workspace, node, "dlq", "peek", dead, "--reason", "NO_RESOURCES")
    assert "no dead-letter queue" in said(workspace, node, "dlq", "peek", dead.replace(A, B), status=64)
    assert "1 letter sent" in said(workspace, node, "dlq", "redrive", dead, "--to", other)
    assert event in harness.receive(sqs, other)["Body"]
