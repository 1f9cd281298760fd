"""A tenant costs one command: an edge reaches it without a change, and its policy lets in accounts of an organization."""

import configparser
import json
import os
import subprocess

import boto3
import botocore.exceptions

import cluster
import harness
from harness import bus_arn, check, entry, equal, part, put, queue_arn, receive, until

MEMBER, STRANGER, FIRST, TENANT = "111122223333", "222233334444", "444455556666", "555566667777"
ORGANIZATION = "o-a1b2c3"

centre = cluster.Node("central", "central-1", [])
centre.extra = {
    "identities": {
        "file": os.path.join(centre.directory, "identities.json"),
        "sealingKeyFile": os.path.join(centre.directory, "identities.key"),
    }
}


def tenant(*arguments, status=0):
    """Runs `busbar tenant` with the configuration of the centre; returns what it prints, and what it remarks."""
    result = subprocess.run(
        [cluster.BUSBAR, "tenant", *arguments, "--config", centre._write_configuration()],
        capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL,
    )
    equal(result.returncode, status, f"{arguments}: {result.stdout} {result.stderr}")
    return result.stdout, result.stderr


def hosted():
    """The number of accounts that the edge knows at its centre."""
    return edge.get("/cluster")["dialled"][0]["accountCount"]


part("the first tenant of a node that has not been started yet")
answer, remark = tenant("add", FIRST, "--endpoint", "http://127.0.0.1", "--json")
check(json.loads(answer)["accessKeyId"].startswith("AKIA"), answer)
check("does not respond" in remark, remark)
centre.start()

part("an edge that names no cells, and an event for an account that nobody hosts yet")
edge = cluster.Node("edge", "edge-1", [MEMBER, STRANGER], peers=False, uplink={"seeds": [centre.peer_address]})
accounts = edge.configuration["accounts"]
for account, organization in zip(accounts, (ORGANIZATION, "o-other")):
    account["organization"] = {"id": organization}
edge.extra = {"accounts": accounts}
edge.start()
for account in (MEMBER, STRANGER):
    events, sqs = edge.client("events", account), edge.client("sqs", account)
    harness.make_queue(sqs, account, "dead")
    events.put_rule(Name="out", EventPattern='{"source":["shop"]}')
    target = {"Id": "t", "Arn": bus_arn(TENANT, "default"), "DeadLetterConfig": {"Arn": queue_arn(account, "dead")}}
    equal(events.put_targets(Rule="out", Targets=[target])["FailedEntryCount"], 0)
[early] = put(edge.client("events", MEMBER), entry(1))
waiting = f'busbar_deliveries_waiting{{account="{MEMBER}",region="us-east-1",bus="default"}}'
until("the event waits", lambda: edge.metrics().get(waiting) == 1)
until("the edge knows the first tenant", lambda: hosted() == 1)

part("one command adds the account, and prints all that its owner needs")
text, remark = tenant("add", TENANT, "--name", "shop", "--organization", ORGANIZATION)
check(f"The node hosts account {TENANT}." in remark, remark)
until("the edge knows the account", lambda: hosted() == 2, 5)
profiles = configparser.ConfigParser()
profiles.read_string(text)
profile = profiles["profile shop"]


def client(service):
    return boto3.client(
        service, endpoint_url=profile["endpoint_url"], region_name=profile["region"], config=harness._once,
        aws_access_key_id=profile["aws_access_key_id"], aws_secret_access_key=profile["aws_secret_access_key"],
    )


def arrival(url):
    """The id of the next event. One that came before the bus had a policy is sent again within a minute."""
    for _ in range(4):
        messages = client("sqs").receive_message(QueueUrl=url, WaitTimeSeconds=20).get("Messages")
        if messages:
            client("sqs").delete_message(QueueUrl=url, ReceiptHandle=messages[0]["ReceiptHandle"])
            return json.loads(messages[0]["Body"])["id"]
    raise AssertionError(f"no message in {url}")


equal([bus["Arn"] for bus in client("events").list_event_buses()["EventBuses"]], [bus_arn(TENANT, "default")])

part("its bus lets in the organization: the event that waited arrives, and the edge was not changed")
url = harness.make_queue(client("sqs"), TENANT, "in")
cluster.route(client("events"), TENANT, "default", "keep", queue_arn(TENANT, "in"))
client("events").put_permission(
    StatementId="members", Action="events:PutEvents", Principal="*",
    Condition={"Type": "StringEquals", "Key": "aws:PrincipalOrgID", "Value": ORGANIZATION},
)
equal(arrival(url), early)
[late] = put(edge.client("events", MEMBER), entry(2))
equal(arrival(url), late)

part("an account outside is refused, and is told why")
put(edge.client("events", STRANGER), entry(3))
sqs = edge.client("sqs", STRANGER)
letter = receive(sqs, sqs.get_queue_url(QueueName="dead")["QueueUrl"], wait=20)
reason = letter["MessageAttributes"]["ERROR_MESSAGE"]["StringValue"]
check("The certificate needs the DNS name o-other.organization.busbar.local." in reason, reason)
question = ["--action", "events:PutEvents", "--resource", bus_arn(TENANT, "default"), "--principal", MEMBER]
for node, expected in ((centre, "the cell's certificate covers it"), (edge, "its policy lets the event in")):
    explanation = node.run("policy", "explain", *question)
    check(expected in explanation, explanation)

part("the tenant is removed: its key and the edge's route end")
check("shop" in tenant("list")[0], tenant("list"))
_, remark = tenant("remove", TENANT, status=1)
check("1 bus, 1 rule and 1 queue stay in the store" in remark and "Nothing was changed" in remark, remark)
tenant("remove", TENANT, "--yes")
until("the edge forgets the account", lambda: hosted() == 1, 5)
try:
    client("events").list_event_buses()
    check(False, "the key still signs")
except botocore.exceptions.ClientError as failure:
    equal(failure.response["Error"]["Code"], "UnrecognizedClientException")

part("commands do their work though nobody reads what they say")
reader, writer = os.pipe()
os.close(reader)
command = [cluster.BUSBAR, "tenant", "add", TENANT, "--config", centre._write_configuration()]
broken = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=writer, stderr=writer, timeout=60)
os.close(writer)
equal(broken.returncode, 0, "with broken pipes")
check(TENANT in tenant("list")[0])
command[2] = "remove"
closed = subprocess.run([*command, "--yes"], preexec_fn=lambda: os.closerange(0, 3), timeout=60)
equal(closed.returncode, 0, "with closed streams")
check(TENANT not in tenant("list")[0])
