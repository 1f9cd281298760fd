"""The kinds of resources that the declarations imply, and the settings that no declaration tells."""

import collections
import re

import input_languages as languages
from harness import A, queue_arn
from input_generator import language, places

# `fields` replace those of the operation's plain call. The kinds of one `family` take turns in its episodes.
Kind = collections.namedtuple("Kind", "name family operation fields")
CREATES = re.compile("Create|Publish|StartReplay|AddClientID")
REFUSED = ["eventbridgev2:CreateEventSource"]
# The fields whose values select a kind, and what some of these values need.
SELECTORS = ["Kind", "AuthorizationType"]
# Settings that hide in tags, attributes and free text, by the end of the field's path.
SETTINGS = {
    "PutRule.Tags": [[{"Key": "busbar:order-by", "Value": path}] for path in ("detail.v", "id")],
    "Attributes.RedrivePolicy": [f'{{"deadLetterTargetArn":"{queue_arn(A, "sink")}","maxReceiveCount":1}}'],
    "Attributes.DelaySeconds": ["0", "1"],
    ".MessageGroupId": ["g", "$.id", "$.detail.v"],
    "HttpParameters.HeaderParameters": [{"v": "$.detail.v"}, {"content-type": "$.detail.v"}],
    "HttpParameters.QueryStringParameters": [None, {"v": "$.detail.v"}],
    ".KmsKeyIdentifier": ["alias/r0"],
    ".KmsMasterKeyId": ["alias/r0"],
    "CreateSchedule.ScheduleExpression": ["rate(1 minute)"],
    "PutStack.Summary": ["a" * (64 << 10)],
    "PutStack.Body": ["a" * 1_000, "a" * (2 << 20)],
}


def needs(known):
    client = {"ClientParameters": {"ClientID": "c", "ClientSecret": "s"}, "AuthorizationEndpoint": known["destination"], "HttpMethod": "POST"}
    return {
        "API_KEY": {"AuthParameters": {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "v"}}},
        "OAUTH_CLIENT_CREDENTIALS": {"AuthParameters": {"OAuthParameters": client}},
        "hmac": {"Settings": {"Header": "x-signature"}},
        "basic": {"Settings": {"User": "u"}},
        "aws": {"Settings": {"Sources": ["aws.ec2"]}},
        "mqtt": {"Url": known["broker"], "Settings": {"Topics": ["shop/1"], "Sources": ["s"]}},
    } | {name: {"Secret": "whsec_" + "a" * 32} for name in ("stripe", "slack", "shopify")}


def kinds(operations, known):
    """One kind for each operation that creates something, and one more for each value of a selector."""
    for operation in operations.values():
        if (operation.opposite or CREATES.match(operation.name)) and operation.id not in REFUSED:
            yield Kind(operation.id, operation.id, operation, {})
            for selector in SELECTORS:
                for value in operation.shape["fields"].get(selector, {}).get("values", []):
                    name, fields = f"{operation.id} {value}", {selector: value, "Name": f"r0-{value}"} | needs(known).get(value, {})
                    yield Kind(name, name if "Url" in fields else operation.id, operation, fields)
    fifo = {"QueueName": "r0.fifo", "Attributes": {"FifoQueue": "true", "ContentBasedDeduplication": "true"}}
    yield Kind("sqs:CreateQueue fifo", "sqs:CreateQueue fifo", operations["sqs:CreateQueue"], fifo)


def settings(place):
    return next((values for end, values in SETTINGS.items() if place.endswith(end)), None)


def policy_routes(operation):
    """The path and the route of each field that takes a policy."""
    return [
        (place, route) for place, shape, route in places(operation.shape, operation.id)
        if shape["kind"] == "string" and (language(place) or [None])[0] is languages.policy
    ]


def writers(operations):
    """The operations that take payloads, each with the route to its payload."""
    return {
        operation: route for operation in operations.values() for place, shape, route in places(operation.shape, operation.id)
        if operation.effect == "data" and "member" not in shape and (language(place) or [None])[0] is languages.payload
    }
