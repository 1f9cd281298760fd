"""A pipe with a key of its own loses nothing and keeps FIFO order when the leader of its cell is killed."""

import by_hand  # noqa: F401
from root_key_scene import await_encrypted

# isort: split
from cell_members import Cell
from harness import A, queue_arn, until
from pipe_scene import FIFO, IN_ORDER, expect_in_order, make_role, send


def await_leader(members):
    return cell._until("a member serves", lambda: next((m for m in members if m.view().get("serving")), None), 60)


cell = Cell()
leader = await_leader([cell.start().await_whole()])
await_encrypted(leader)
sqs = leader.service("sqs")
source, target = (sqs.create_queue(QueueName=name, Attributes=FIFO)["QueueUrl"] for name in ("in.fifo", "out.fifo"))
send(sqs, source, range(600))
leader.service("pipes").create_pipe(
    Name="p", RoleArn=make_role(leader.service("iam")), Source=queue_arn(A, "in.fifo"), Target=queue_arn(A, "out.fifo"),
    SourceParameters={"SqsQueueParameters": {"BatchSize": 2}}, TargetParameters=IN_ORDER,
    KmsKeyIdentifier=leader.service("kms").create_key()["KeyMetadata"]["Arn"],
)
until("the pipe has begun", lambda: sqs.get_queue_attributes(QueueUrl=target, AttributeNames=["All"])["Attributes"]["ApproximateNumberOfMessages"] != "0")
leader.kill()
expect_in_order(await_leader(cell.others(leader)).service("sqs"), target, range(600))
