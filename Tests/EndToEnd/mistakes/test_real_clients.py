"""What older servers, other balancers and AWS's own users depend on."""

import ipaddress
import json
import re
import socket
import ssl
import threading

import cluster
import harness
import pages
import pytest
import webhook
from botocore.exceptions import ClientError
from harness import A, entry, put
from private_server import Authority, PrivateServer
from stack_commands import Stacks


def start(**extra):
    node = cluster.Node("home", "home-1", [A], extra={"endpoints": {"allowedNetworks": ["127.0.0.0/8"]}} | extra)
    cluster.issue([node])
    harness.make_queue(node.start().service("sqs"), A, "dead")
    return node


def test_header_names_keep_their_spelling():
    events, hook = start().service("events"), webhook.Webhook()
    webhook.route(events, A, "hook", f"http://127.0.0.1:{hook.port}/in", "shop", HttpParameters={"HeaderParameters": {"SOAPAction": "order"}})
    events.update_connection(
        Name="hook", AuthorizationType="API_KEY",
        AuthParameters={
            "ApiKeyAuthParameters": {"ApiKeyName": "X-API-Key", "ApiKeyValue": "api-secret"},
            "InvocationHttpParameters": {"HeaderParameters": [{"Key": "Content-Type", "Value": "text/xml"}]},
        },
    )
    put(events, entry(1))
    assert hook.take("/in")["headers"].items() >= {"SOAPAction": "order", "X-API-Key": "api-secret", "Content-Type": "text/xml"}.items()


def hang_up(listener):
    """As Windows does if it has none of the client's ciphers."""
    while True:
        connection, _ = listener.accept()
        connection.recv(4096)
        connection.close()


def test_a_letter_names_the_ciphers_of_an_old_server():
    node = start()
    authority = Authority("old", "IP:127.0.0.1")
    authority.context.maximum_version = ssl.TLSVersion.TLSv1_2
    authority.context.set_ciphers("ECDHE+AES:!AESGCM:!AESCCM")
    listener = socket.create_server(("127.0.0.1", 0))
    threading.Thread(target=hang_up, args=[listener], daemon=True).start()
    events = node.service("events")
    for name, port in (("alert", PrivateServer("127.0.0.1", authority).port), ("silent", listener.getsockname()[1])):
        webhook.route(events, A, name, f"https://127.0.0.1:{port}/in", RetryPolicy={"MaximumRetryAttempts": 0})
        put(events, entry(1, source=name))
        letter = harness.receive(node.service("sqs"), "dead")
        assert "may have only CBC" in letter["MessageAttributes"]["ERROR_MESSAGE"]["StringValue"], letter


def test_a_trust_policy_has_its_effect_in_any_case(node, workspace):
    statements = [
        {"Effect": "ALLOW", "Action": "sts:AssumeRole", "Principal": {"AWS": A}},
        {"Effect": "deny", "Action": "sts:AssumeRole", "Principal": {"AWS": A}, "Condition": {"StringEquals": {"sts:RoleSessionName": "no"}}},
    ]
    trust = {"Version": "2012-10-17", "Statement": statements}
    iam = node.service("iam")
    arn = iam.create_role(RoleName="r", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
    assert [one["Effect"] for one in iam.get_role(RoleName="r")["Role"]["AssumeRolePolicyDocument"]["Statement"]] == ["Allow", "Deny"]
    assert node.service("sts").assume_role(RoleArn=arn, RoleSessionName="yes")["Credentials"]
    with pytest.raises(ClientError, match="AccessDenied"):
        node.service("sts").assume_role(RoleArn=arn, RoleSessionName="no")
    template = workspace.path / "template.json"
    template.write_text(json.dumps({"Resources": {"R": {"Type": "AWS::IAM::Role", "Properties": {"AssumeRolePolicyDocument": trust}}}}))
    Stacks(node, A).run("deploy", template, "--name", "s")
    assert "No changes" in Stacks(node, A).run("diff", template, "--name", "s").stdout


def test_single_receives_that_hide_nothing_see_all_messages(node):
    sqs = node.service("sqs")
    url = harness.make_queue(sqs, A, "orders", VisibilityTimeout="0")
    for body in "abc":
        sqs.send_message(QueueUrl=url, MessageBody=body)
    assert {sqs.receive_message(QueueUrl=url)["Messages"][0]["Body"] for _ in range(6)} == set("abc")
    assert [message["Body"] for message in sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10)["Messages"]] == list("abc")


def test_a_client_behind_googles_balancer_keeps_its_address(workspace):
    section = pages.read("docs/operations/proxy.md").split("### Google Cloud")[1]
    proxies, front_end = re.search(r"addresses: \[(\S+), (\S+)\]", section).groups()
    assert ipaddress.ip_address(front_end) not in ipaddress.ip_network(proxies)
    node = cluster.Node("home", "home-1", [A])
    trusted = {"addresses": ["127.0.0.1", front_end], "use": ["x-forwarded-for", "x-forwarded-proto"]}
    node.extra["listeners"] = [node.configuration["listeners"][0] | {"trustedProxies": trusted}]
    cluster.issue([node])
    node.start()
    guardrail = workspace.path / "internal.json"
    condition = {"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}}
    guardrail.write_text(json.dumps({"Statement": {"Effect": "Deny", "Action": "sqs:*", "Resource": "*", "Condition": condition}}))
    node.run("guardrail", "put", "internal", str(guardrail), "--attach", A)
    sqs, forwarded = node.service("sqs"), {}
    sqs.meta.events.register("before-send", lambda request, **_: request.headers.update(forwarded))
    forwarded["X-Forwarded-For"] = f"10.1.2.3,{front_end}"
    sqs.list_queues()
    forwarded["X-Forwarded-For"] = f"10.1.2.3,203.0.113.9,{front_end}"
    with pytest.raises(ClientError, match="AccessDenied"):
        sqs.list_queues()
