"""`busbar restore` sets the store aside itself, and what was taken away after the backup stays so."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import cluster
import harness
import pytest
from botocore.exceptions import ClientError
from harness import A, B, queue_arn

PATTERN = json.dumps({"source": [{"prefix": ""}]})
RULE = f"arn:aws:events:{harness.REGION}:{A}:rule/orders"


def document(**statement):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "sqs:*", "Resource": "*", **statement}]})


class Scene:
    """The account A sends to its own queue and to one of B. Its user may use the queues that have a tag."""

    def __init__(self, node, workspace):
        self.node, self.workspace = node, workspace
        self.data, self.backup = Path(node.directory, "data"), workspace.path / "backup"
        sqs, events, iam = (node.service(name) for name in ("sqs", "events", "iam"))
        sqs.create_queue(QueueName="own", tags={"team": "a"})
        policy = document(Principal={"Service": "events.amazonaws.com"}, Condition={"ArnEquals": {"aws:SourceArn": RULE}})
        node.client("sqs", B).create_queue(QueueName="other", Attributes={"Policy": policy})
        events.put_rule(Name="orders", EventPattern=PATTERN)
        events.put_targets(Rule="orders", Targets=[{"Id": "own", "Arn": queue_arn(A, "own")}, {"Id": "other", "Arn": queue_arn(B, "other")}])
        iam.create_user(UserName="intern")
        iam.put_user_policy(UserName="intern", PolicyName="team", PolicyDocument=document(Condition={"StringEquals": {"aws:ResourceTag/team": "a"}}))
        self.kept, self.deleted = (iam.create_access_key(UserName="intern")["AccessKey"] for _ in range(2))
        harness.put(events, harness.entry(1))
        for client, queue in ((self.intern(self.deleted), "own"), (node.client("sqs", B), "other")):
            harness.receive(client, queue)
            client.purge_queue(QueueUrl=queue)
        node.run("backup", str(self.backup))

    def intern(self, key):
        session = harness.patient_session(key["AccessKeyId"], key["SecretAccessKey"], region_name=harness.REGION)
        return session.client("sqs", endpoint_url=self.node.service("sqs").meta.endpoint_url)

    def delete_key(self, key):
        self.node.service("iam").delete_access_key(UserName="intern", AccessKeyId=key["AccessKeyId"])

    def withdraw(self):
        self.node.service("events").remove_targets(Rule="orders", Ids=["own", "other"])
        self.node.service("events").delete_rule(Name="orders")
        self.node.service("sqs").untag_queue(QueueUrl="own", TagKeys=["team"])
        self.delete_key(self.deleted)

    def restore(self, *options, program=cluster.BUSBAR):
        return self.workspace.run(program, "restore", self.backup, "--config", self.node._write_configuration(), *options)

    def expect_dead(self, key):
        with pytest.raises(ClientError, match="UnrecognizedClient|InvalidClientTokenId"):
            self.intern(key).list_queues()

    def expect_withdrawn(self):
        self.expect_dead(self.deleted)
        with pytest.raises(ClientError, match="AccessDenied"):
            self.intern(self.kept).receive_message(QueueUrl="own")
        harness.put(self.node.service("events"), harness.entry(2))
        assert json.loads(harness.receive(self.node.service("sqs"), "own")["Body"])["detail"]["number"] == 2
        assert [target["Id"] for target in self.node.service("events").list_targets_by_rule(Rule="orders")["Targets"]] == ["own"]


def test_a_restore_in_place_keeps_what_was_taken_away(node, workspace):
    scene = Scene(node, workspace)
    scene.withdraw()
    refused = scene.restore()
    assert refused.status == 1 and "stop the node first" in refused.errors
    node.kill()
    printed = scene.restore().succeeds().transcript
    assert f"Moved the former store to {scene.data}/former" in printed and f"stay removed: {queue_arn(B, 'other')}" in printed
    node.start()
    scene.expect_withdrawn()

    # A store that was restored itself is only compared.
    scene.delete_key(scene.kept)
    node.stop()
    asked = scene.restore()
    assert asked.status == 64 and f"Gain: account {A} gets the access key {scene.kept['AccessKeyId']}." in asked.errors
    assert not (scene.data / "former-2").exists() and not (scene.data / "restore.new").exists()
    node.start()
    scene.expect_dead(scene.kept)
    node.stop()
    assert f"{scene.data}/former-2" in scene.restore("--yes").succeeds().output
    node.start()
    scene.expect_withdrawn()


def test_a_data_directory_that_was_moved_aside_counts_under_any_name(node, workspace):
    scene = Scene(node, workspace)
    scene.withdraw()
    node.stop()
    moved = scene.data.rename(scene.data.with_name("upgraded"))
    assert f"carried forward from {moved}" in scene.restore().succeeds().output
    node.start()
    scene.expect_withdrawn()


@pytest.mark.long
@pytest.mark.needs("mounts")
def test_a_data_directory_may_be_a_mount_point(node, workspace):
    scene = Scene(node, workspace)
    scene.withdraw()
    node.stop()
    script = 'mount --bind "$1" "$1" && exec "$2" restore "$3" --config "$4"'
    subprocess.run(["unshare", "--mount", "sh", "-c", script, "-", scene.data, cluster.BUSBAR, scene.backup, node._write_configuration()], check=True)
    node.start()
    scene.expect_withdrawn()


@pytest.mark.former_release
@pytest.mark.parametrize("is_restored_first", [True, False])
def test_a_rollback_keeps_a_key_deleted(node, workspace, is_restored_first):
    former = os.environ["BUSBAR_FORMER_BINARY"]
    node.stop()
    shutil.rmtree(Path(node.directory, "data"))
    node.program = former
    scene = Scene(node.start(), workspace)
    node.stop()
    node.program = cluster.BUSBAR
    node.start()
    scene.withdraw()
    node.stop()
    if is_restored_first:
        scene.restore().succeeds()
    else:
        scene.data.rename(scene.data.with_name("data.former"))
        scene.restore(program=former).succeeds()
    node.program = former
    node.start()
    if is_restored_first:
        scene.expect_withdrawn()
    else:
        scene.expect_dead(scene.deleted)
