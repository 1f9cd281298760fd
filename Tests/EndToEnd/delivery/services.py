"""A rule for each of AWS's services, against moto's server, which checks the signatures. Its path is the argument."""

import json
import os
import subprocess
import sys
import urllib.request

import boto3

import cluster
import harness
from harness import A, REGION, check, entry, equal, part, put, until

AWS = "123456789012"
KEY = os.path.join(harness.WORK, "aws.secret")


class Node(cluster.Node):
    """A node without peers, so without certificates."""

    services = []

    @property
    def configuration(self):
        value = super().configuration
        del value["peers"], value["trustDomain"]
        value["services"] = self.services
        return value


def start_moto():
    """Starts the server on a port that it chooses; returns its URL."""
    file = os.path.join(harness.WORK, "moto.log")
    with open(file, "w") as log:
        subprocess.Popen(
            [sys.argv[1], "-H", "127.0.0.1", "-p", "0"], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
            preexec_fn=cluster._end_with_parent,
        )

    def address():
        with open(file) as text:
            found = [w for w in text.read().split() if w.startswith("http://127.0.0.1:")]
        return found[0].rstrip("/") if found else None

    return until("moto serves", address, 60)


def calls():
    """The calls that moto has answered."""
    with open(os.path.join(harness.WORK, "moto.log")) as text:
        return text.read().count("POST /")


def ask_moto(path, body):
    request = urllib.request.Request(MOTO + path, data=body.encode(), headers={"content-type": "text/plain"})
    urllib.request.urlopen(request, timeout=60).close()


def aws(service, key=None):
    """A client of the emulated AWS."""
    name, secret = key or ("root", "root")
    return boto3.client(
        service, endpoint_url=MOTO, region_name=REGION, aws_access_key_id=name, aws_secret_access_key=secret,
        config=harness._once,
    )


def arn(service, resource):
    return f"arn:aws:{service}:{REGION}:{AWS}:{resource}"


def services(key_id):
    """The section `services` for an access key."""
    names = ["sns", "sqs", "states", "kinesis", "firehose", "logs", "events", "lambda"]
    return [{
        "account": AWS, "usedBy": [A], "services": names, "endpoint": MOTO, "key": {"id": key_id, "secretFile": KEY},
    }]


def receive(sqs, url):
    """The bodies of the messages of a queue at AWS, once there are some."""
    return until(url, lambda: [m["Body"] for m in sqs.receive_message(QueueUrl=url).get("Messages", [])])


MOTO = start_moto()
ask_moto("/moto-api/config", json.dumps({"lambda": {"use_docker": False}}))

part("the resources at AWS")
iam, sqs = aws("iam"), aws("sqs")
trust = json.dumps({"Version": "2012-10-17", "Statement": []})
role = iam.create_role(RoleName="r", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
iam.create_user(UserName="busbar")
everything = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}
iam.put_user_policy(UserName="busbar", PolicyName="all", PolicyDocument=json.dumps(everything))
key = iam.create_access_key(UserName="busbar")["AccessKey"]
direct, behind_topic, behind_bus = (sqs.create_queue(QueueName=n)["QueueUrl"] for n in ("direct", "topic", "bus"))
topic = aws("sns").create_topic(Name="orders")["TopicArn"]
aws("sns").subscribe(TopicArn=topic, Protocol="sqs", Endpoint=arn("sqs", "topic"))
fifo_topic = aws("sns").create_topic(Name="orders.fifo", Attributes={"FifoTopic": "true"})["TopicArn"]
events = aws("events")
events.put_rule(Name="all", EventPattern='{"source":["shop"]}')
events.put_targets(Rule="all", Targets=[{"Id": "q", "Arn": arn("sqs", "bus")}])
states = aws("stepfunctions")
machine = states.create_state_machine(
    name="ship", roleArn=role, definition='{"StartAt":"A","States":{"A":{"Type":"Pass","End":true}}}'
)["stateMachineArn"]
kinesis = aws("kinesis")
kinesis.create_stream(StreamName="clicks", ShardCount=1)
aws("s3").create_bucket(Bucket="lake")
aws("firehose").create_delivery_stream(
    DeliveryStreamName="lake", S3DestinationConfiguration={"RoleARN": role, "BucketARN": "arn:aws:s3:::lake"}
)
aws("logs").create_log_group(logGroupName="/aws/events/shop")
aws("lambda").create_function(FunctionName="Ship", Runtime="python3.13", Role=role, Handler="a.b", Code={"ZipFile": b"none"})
# From now on, moto refuses what is not signed with a known key.
ask_moto("/moto-api/reset-auth", "0")

part("one rule for each service")
with open(KEY, "w") as file:
    file.write(key["SecretAccessKey"] + "\n")
os.chmod(KEY, 0o600)
node = Node("main", "main-1", [A], peers=False)
node.services = services(key["AccessKeyId"])
node.start()
own_events, own_queues = node.client("events", A), node.client("sqs", A)
dead = harness.make_queue(own_queues, A, "dead")
mine = f"arn:aws:iam::{A}:role/busbar"
targets = {
    "topic": {"Arn": topic},
    "fifo": {"Arn": fifo_topic},
    "queue": {"Arn": arn("sqs", "direct")},
    "workflow": {"Arn": machine, "RoleArn": mine},
    "stream": {"Arn": arn("kinesis", "stream/clicks"), "RoleArn": mine},
    "firehose": {"Arn": arn("firehose", "deliverystream/lake"), "RoleArn": mine},
    "logs": {"Arn": arn("logs", "log-group:/aws/events/shop")},
    "bus": {"Arn": arn("events", "event-bus/default")},
    "function": {"Arn": arn("lambda", "function:Ship")},
}
for name, target in targets.items():
    own_events.put_rule(Name=name, EventPattern='{"source":["shop"]}')
    letters = {"DeadLetterConfig": {"Arn": harness.queue_arn(A, "dead")}}
    answer = own_events.put_targets(Rule=name, Targets=[{"Id": "t", **letters, **target}])
    equal(answer["FailedEntryCount"], 0, answer)
event = put(own_events, entry(1))[0]


def delivered():
    """The figure of the default bus; a dead letter ends the script."""
    letters = own_queues.receive_message(QueueUrl=dead, MessageAttributeNames=["All"]).get("Messages")
    check(not letters, letters)
    return sum(v for k, v in node.metrics().items() if k.startswith("busbar_deliveries_delivered_total"))


until("every service has the event", lambda: delivered() == len(targets), 30)

part("what the services got")
mine_at_aws = (key["AccessKeyId"], key["SecretAccessKey"])
sqs = aws("sqs", mine_at_aws)
equal(json.loads(receive(sqs, direct)[0])["id"], event)
equal(json.loads(json.loads(receive(sqs, behind_topic)[0])["Message"])["id"], event)
through_bus = json.loads(receive(sqs, behind_bus)[0])
equal((through_bus["source"], through_bus["detail"]["number"]), ("shop", 1))
executions = aws("stepfunctions", mine_at_aws).list_executions(stateMachineArn=machine)["executions"]
check(len(executions) == 1 and executions[0]["name"].startswith(event), executions)
kinesis = aws("kinesis", mine_at_aws)
shard = kinesis.list_shards(StreamName="clicks")["Shards"][0]["ShardId"]
place = kinesis.get_shard_iterator(StreamName="clicks", ShardId=shard, ShardIteratorType="TRIM_HORIZON")
records = kinesis.get_records(ShardIterator=place["ShardIterator"])["Records"]
check(len(records) == 1 and json.loads(records[0]["Data"])["id"] == event, records)
lines = aws("logs", mine_at_aws).filter_log_events(logGroupName="/aws/events/shop")["events"]
check(len(lines) == 1 and json.loads(lines[0]["message"])["id"] == event, lines)

part("events that come together share calls")
before = calls()
batch = put(own_events, *(entry(n) for n in range(10, 20)))
until("every service has them", lambda: delivered() == 11 * len(targets), 30)
# A workflow and a function need a call for each event, the other targets one for all.
check(calls() - before < 40, f"{calls() - before} calls")


def expect_batch(found):
    """Each event of the batch is there once."""
    equal(sorted(i for i in found if i != event), sorted(batch))


expect_batch(json.loads(body)["id"] for body in harness.drain(sqs, direct, 1))
expect_batch(json.loads(json.loads(body)["Message"])["id"] for body in harness.drain(sqs, behind_topic, 1))
numbers = {json.loads(body)["detail"]["number"] for body in harness.drain(sqs, behind_bus, 1)}
check(numbers >= set(range(10, 20)), numbers)
records = kinesis.get_records(ShardIterator=place["ShardIterator"])["Records"]
expect_batch(json.loads(r["Data"])["id"] for r in records)
lines = aws("logs", mine_at_aws).filter_log_events(logGroupName="/aws/events/shop")["events"]
expect_batch(json.loads(line["message"])["id"] for line in lines)

part("an event that is too large for a service concerns no other")
own_events.put_rule(Name="large", EventPattern='{"source":["large"]}')
target = {"Id": "t", "Arn": topic, "DeadLetterConfig": {"Arn": harness.queue_arn(A, "dead")}}
own_events.put_targets(Rule="large", Targets=[target])
put(own_events, *(entry(n, source="large", text="x" * size) for n, size in enumerate([1, 300_000, 1])))
letter = harness.receive(own_queues, dead)
said = {k: v["StringValue"] for k, v in letter["MessageAttributes"].items()}
check(said["ERROR_CODE"] == "INVALID_PARAMETER" and "Message too long" in said["ERROR_MESSAGE"], said)
until("the others are delivered", lambda: delivered() == 11 * len(targets) + 2)

part("a pipe from a queue at AWS to each service")
parameters = {
    "workflow": {"StepFunctionStateMachineParameters": {"InvocationType": "FIRE_AND_FORGET"}},
    "stream": {"KinesisStreamParameters": {"PartitionKey": "$.body.key"}},
    "logs": {"CloudWatchLogsParameters": {"LogStreamName": "piped"}},
    "bus": {"EventBridgeEventBusParameters": {"Source": "shop"}},
    "function": {"LambdaFunctionParameters": {"InvocationType": "FIRE_AND_FORGET"}},
}
pipes, piped = node.client("pipes", A), '{"key":"k"}'
counts = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
for name, target in targets.items():
    url = sqs.create_queue(QueueName=f"to-{name}")["QueueUrl"]
    sqs.send_message(QueueUrl=url, MessageBody=piped)
    given = {"InputTemplate": "<$.body>", **parameters.get(name, {})}
    pipes.create_pipe(Name=name, RoleArn=mine, Source=arn("sqs", f"to-{name}"), Target=target["Arn"], TargetParameters=given)
    until(url, lambda url=url: set(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=counts)["Attributes"].values()) == {"0"})
    pipes.delete_pipe(Name=name)
equal(receive(sqs, direct), [piped])
equal(json.loads(receive(sqs, behind_bus)[0])["detail"], {"key": "k"})
equal(kinesis.get_records(ShardIterator=place["ShardIterator"])["Records"][-1]["PartitionKey"], "k")
lines = aws("logs", mine_at_aws).get_log_events(logGroupName="/aws/events/shop", logStreamName="piped")["events"]
equal([line["message"] for line in lines], [piped])

part("a wrong secret, after a reload, leads to dead letters with the error of the service")
with open(KEY, "w") as file:
    file.write("another-secret\n")
printed = node.run("config", "reload")
check("services: changed credentials" in printed, printed)
put(own_events, entry(2))
for _ in targets:
    letter = harness.receive(own_queues, dead)
    said = {k: v["StringValue"] for k, v in letter["MessageAttributes"].items()}
    equal(said["ERROR_CODE"], "NO_PERMISSIONS", said)
    check("Error Code: SignatureDoesNotMatch" in said["ERROR_MESSAGE"], said)
    check("another-secret" not in json.dumps(said), said)

part("a credentials file that is replaced too late costs no event")


def write_credentials(key_id, secret):
    with open(KEY + ".new", "w") as file:
        file.write(f"[default]\naws_access_key_id = {key_id}\naws_secret_access_key = {secret}\n")
    os.replace(KEY + ".new", KEY)


write_credentials("AKIAREVOKED", "revoked")
node.services[0]["key"] = {"credentialsFile": KEY}
equal(node.ask_to_reload()[0], 0)
before, done = calls(), delivered()
put(own_events, entry(3, source="large"))
until("the old key is refused", lambda: calls() > before)
write_credentials(*mine_at_aws)
until("the new key signs", lambda: delivered() == done + 1, 60)
node.stop()
