"""API destinations and token endpoints on loopback, which the configuration does not allow: the node never connects to them."""

import json
import os
import select
import socket

import cluster
import harness
from harness import A, check, entry, equal, make_queue, part, put, queue_arn, receive, until


class Node(cluster.Node):
    """A node without peers."""

    @property
    def configuration(self):
        value = super().configuration
        del value["peers"], value["trustDomain"]
        return value


listener = socket.create_server(("127.0.0.1", 0))
sealing = os.path.join(harness.WORK, "sealing.key")
with open(sealing, "w") as file:
    file.write("07" * 32 + "\n")
node = Node("main", "main-1", [A], peers=False, extra={"endpoints": {"sealingKeyFile": sealing}}).start()
events, sqs = node.client("events", A), node.client("sqs", A)
letters = make_queue(sqs, A, "letters", policy=False)
basic = events.create_connection(
    Name="basic", AuthorizationType="BASIC",
    AuthParameters={"BasicAuthParameters": {"Username": "u", "Password": "p"}},
)["ConnectionArn"]

for scheme, reason in [("https", "is at an address that targets may not have."), ("http", "can be reached over https only.")]:
    url = f"{scheme}://127.0.0.1:{listener.getsockname()[1]}/"

    part(f"an API destination over {scheme}")
    destination = events.create_api_destination(
        Name=scheme, ConnectionArn=basic, InvocationEndpoint=url, HttpMethod="POST"
    )["ApiDestinationArn"]
    events.put_rule(Name=scheme, EventPattern=json.dumps({"source": [scheme]}))
    answer = events.put_targets(Rule=scheme, Targets=[{
        "Id": "t", "Arn": destination, "RoleArn": f"arn:aws:iam::{A}:role/r",
        "DeadLetterConfig": {"Arn": queue_arn(A, "letters")},
    }])
    equal(answer["FailedEntryCount"], 0, answer)
    put(events, entry(1, source=scheme))
    attributes = receive(sqs, letters)["MessageAttributes"]
    equal(attributes["ERROR_CODE"]["StringValue"], "INVALID_PARAMETER")
    check(reason in attributes["ERROR_MESSAGE"]["StringValue"], attributes)

    part(f"a token endpoint over {scheme}")
    events.create_connection(
        Name=scheme, AuthorizationType="OAUTH_CLIENT_CREDENTIALS",
        AuthParameters={"OAuthParameters": {
            "ClientParameters": {"ClientID": "me", "ClientSecret": "s"}, "AuthorizationEndpoint": url, "HttpMethod": "POST",
        }},
    )
    until("the refusal", lambda: "StateReason" in events.describe_connection(Name=scheme))
    connection = events.describe_connection(Name=scheme)
    equal(connection["ConnectionState"], "AUTHORIZING")
    check(reason in connection["StateReason"], connection)

equal(select.select([listener], [], [], 0)[0], [], "connections to the listener")
