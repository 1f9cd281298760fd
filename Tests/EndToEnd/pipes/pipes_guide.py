"""The recipe of docs/guides/pipes.md, the API as boto3 sees it, and a pipe that pulls from another node through a crash."""

import by_hand  # noqa: F401

# isort: split
import cluster
import session_tools as tools
from harness import A, B, check, equal, fails, part, queue_arn, receive, until
from pipe_scene import FIFO, IN_ORDER, expect_in_order, make_role, send

cluster._certificates("make-cluster-certs", "home/home-1=*", "cloud/cloud-1=*")
cloud = cluster.Node("cloud", "cloud-1", [B]).start()
secret = tools.WORK / "cloud.secret"
secret.write_text(f"a-secret-of-forty-characters-{B}")
secret.chmod(0o600)
service = {"account": B, "usedBy": [A], "services": ["sqs"], "endpoint": f"http://127.0.0.1:{cloud.ports['api']}"}
node = cluster.Node("home", "home-1", [A], extra={"services": [{**service, "key": {"id": f"AKIATEST{B}", "secretFile": str(secret)}}]}).start()
pipes, sqs, far = node.client("pipes", A), node.client("sqs", A), cloud.client("sqs", B)

# The recipe creates the account's first role, after which only placeholders that are in use stay valid.
early = {"Name": "early", "RoleArn": f"arn:aws:iam::{A}:role/placeholder"}
pipes.create_pipe(**early, Source=queue_arn(A, "a"), Target=queue_arn(A, "b"), DesiredState="STOPPED")

part("the recipe")
(tools.WORK / "config").write_text(f"[profile a]\naws_access_key_id = AKIATEST{A}\naws_secret_access_key = a-secret-of-forty-characters-{A}\n")
# As in the quickstart's terminal: some versions of the command ignore the variable and call AWS.
terminal = f'eval "$({cluster.BUSBAR} env --endpoint "$AWS_ENDPOINT_URL")"\n'
printed = tools.run(["bash", "-ec", terminal + tools.recipe("pipes.md", "sh", "Create a pipe")], tools.environment(f"http://127.0.0.1:{node.ports['api']}"))
check("Order 7 costs 250" in printed, printed)
pipes.update_pipe(**early)
pipes.delete_pipe(Name="early")

part("tags and lists")
role = make_role(node.client("iam", A))
source, target = far.create_queue(QueueName="q.fifo", Attributes=FIFO)["QueueUrl"], sqs.create_queue(QueueName="q.fifo", Attributes=FIFO)["QueueUrl"]
pull = {"Name": "pull", "RoleArn": role, "Source": queue_arn(B, "q.fifo"), "Target": queue_arn(A, "q.fifo"), "TargetParameters": IN_ORDER}
arn = pipes.create_pipe(**pull, DesiredState="STOPPED", Tags={"a": "1"})["Arn"]
fails("ConflictException", "exists", pipes.create_pipe, **pull)
fails("NotFoundException", "none", pipes.start_pipe, Name="none")
pipes.tag_resource(resourceArn=arn, tags={"b": "2", "c": "3"})
pipes.untag_resource(resourceArn=arn, tagKeys=["a", "c"])
equal(pipes.list_tags_for_resource(resourceArn=arn)["tags"], {"b": "2"})
equal([page["Pipes"][0]["Name"] for page in pipes.get_paginator("list_pipes").paginate(Limit=1)], ["large", "pull"])
until("the source is checked", lambda: pipes.describe_pipe(Name="pull")["CurrentState"] == "STOPPED")
for condition in ({"NamePrefix": "p"}, {"CurrentState": "STOPPED"}, {"DesiredState": "STOPPED"}, {"SourcePrefix": pull["Source"]}):
    equal([pipe["Arn"] for pipe in pipes.list_pipes(**condition)["Pipes"]], [arn], condition)

part("a crash")
send(far, source, range(200))
pipes.start_pipe(Name="pull")
until("the pipe runs", lambda: pipes.describe_pipe(Name="pull")["CurrentState"] == "RUNNING")
node.kill()
sqs = node.start().client("sqs", A)
expect_in_order(sqs, target, range(200))

part("the largest message")
far.send_message(QueueUrl=source, MessageBody='"' * (1 << 20), MessageGroupId="g")
check(receive(sqs, target, wait=20)["Body"] == '"' * (1 << 20))
node.stop()
