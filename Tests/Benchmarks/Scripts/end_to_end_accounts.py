"""The rules, queues and identities of the benchmarks `end-to-end` and `cost`."""

import json
from typing import Any

import boto3

OWNER: str = "111111111111"
PUBLISHER: str = "222222222222"
REGION: str = "us-east-1"
SECRET: str = "a-secret-for-benchmarks-of-forty-letters"
ACCOUNTS: dict[str, dict[str, str]] = {
    OWNER: {"id": "AKIABENCHENDTOEND000", "secret": SECRET}, PUBLISHER: {"id": "AKIABENCHENDTOEND001", "secret": SECRET},
}
BUS: str = f"arn:aws:events:{REGION}:{OWNER}:event-bus/default"
QUEUES: str = f"arn:aws:sqs:{REGION}:{OWNER}:"


def client(url: str, service: str, account: str = OWNER) -> Any:
    return boto3.client(service, REGION, endpoint_url=url, aws_access_key_id=ACCOUNTS[account]["id"], aws_secret_access_key=SECRET)


def policy(*statements: dict[str, Any]) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement} for statement in statements]})


def session(url: str, account: str, actions: list[str], resource: str, condition: dict[str, Any]) -> str:
    """The credentials of a role that may do this, beside statements that do not apply."""
    iam = client(url, "iam", account)
    role = iam.create_role(RoleName="bench", AssumeRolePolicyDocument=policy({"Action": "sts:AssumeRole", "Principal": {"AWS": account}}))
    iam.put_role_policy(RoleName="bench", PolicyName="work", PolicyDocument=policy(
        {"Action": ["events:Describe*", "events:List*", "sqs:Get*", "sqs:List*"], "Resource": "*"},
        {"Action": actions, "Resource": resource, "Condition": condition},
    ))
    iam.put_role_policy(RoleName="bench", PolicyName="guard", PolicyDocument=policy(
        {"Effect": "Deny", "Action": ["events:Delete*", "sqs:DeleteQueue", "sqs:PurgeQueue"], "Resource": "*"},
        {"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {"Bool": {"aws:SecureTransport": "false"}}},
    ))
    key = client(url, "sts", account).assume_role(RoleArn=role["Role"]["Arn"], RoleSessionName="bench")["Credentials"]
    return f"{key['AccessKeyId']} {key['SecretAccessKey']} {key['SessionToken']}"


def other_pattern(number: int) -> dict[str, Any]:
    """Matches no event. Three of four have the events' source, so that the matcher must read their details."""
    details: list[dict[str, Any]] = [
        {"kind": [f"kind-{number}"]},
        {"kind": ["order"], "customer": {"tier": [{"prefix": f"tier-{number}"}]}},
        {"price": [{"numeric": [">", 1000 + number]}]},
    ]
    return {"source": ["bench"], "detail": details[number % 4]} if number % 4 < 3 else {"source": [f"service-{number}"], "detail-type": ["changed"]}


def prepare_accounts(url: str, queues: int, is_ordered: bool, is_production: bool) -> dict[str, str]:
    """Returns the variables of the load generator."""
    sqs, events = client(url, "sqs"), client(url, "events")
    delivery = policy({"Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage", "Resource": "*"})
    tags = [{"Key": "busbar:order-by", "Value": "detail.device"}] if is_ordered else []
    events.put_rule(Name="orders", EventPattern='{"source": ["bench"], "detail": {"kind": ["order"]}}', Tags=tags)
    for queue in (f"q{number}" for number in range(queues)):
        sqs.create_queue(QueueName=queue, Attributes={"Policy": delivery})
        events.put_targets(Rule="orders", Targets=[{"Id": queue, "Arn": QUEUES + queue}])
    root = f"{ACCOUNTS[OWNER]['id']} {SECRET}"
    variables = {"AWS_ACCOUNT_ID": OWNER, "AWS_REGION": REGION, "PRODUCER": root, "CONSUMER": root}
    if not is_production:
        return variables
    for number in range(99):
        events.put_rule(Name=f"other-{number}", EventPattern=json.dumps(other_pattern(number)))
        # An event that matched by mistake would arrive twice, and fail the load.
        events.put_targets(Rule=f"other-{number}", Targets=[{"Id": "q0", "Arn": QUEUES + "q0"}])
    source = {"StringEquals": {"events:source": "bench"}}
    events.put_permission(Policy=policy({"Sid": "put", "Principal": {"AWS": PUBLISHER}, "Action": "events:PutEvents", "Resource": BUS, "Condition": source}))
    region = {"StringEquals": {"aws:RequestedRegion": REGION}}
    return variables | {
        "EVENT_BUS": BUS,
        "PRODUCER": session(url, PUBLISHER, ["events:PutEvents"], BUS, source),
        "CONSUMER": session(url, OWNER, ["sqs:ReceiveMessage", "sqs:DeleteMessage"], QUEUES + "q*", region),
    }
