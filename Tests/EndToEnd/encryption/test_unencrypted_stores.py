"""Only a new store needs `encryption` in the configuration."""

import signal
from pathlib import Path

import cell_members
import cluster
import pytest
from botocore.exceptions import ClientError
from harness import A, until

REFUSAL = "a new store needs a root key"


def test_a_restored_store_is_not_new_and_refuses_keys(workspace):
    node = cluster.Node("home", "home-1", [A], extra={"encryption": {"enabled": False}})
    cluster.issue([node])
    node.start().service("sqs").create_queue(QueueName="kept")
    backup, data = workspace.path / "backup", Path(node.directory, "restored")
    node.run("backup", str(backup))
    node.stop()
    node.extra = {"encryption": None, "data": str(data)}
    workspace.busbar("restore", backup, "--data", data).succeeds()
    assert node.start().service("sqs").get_queue_url(QueueName="kept")
    with pytest.raises(ClientError, match="busbar encryption enable"):
        node.service("kms").create_key()


@pytest.mark.long
def test_a_cell_is_founded_only_with_a_decision_and_joined_without(workspace):
    cell = cell_members.Cell()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    cluster.issue(cell.members)
    for member in cell.members:
        member.extra["encryption"] = None
        member.launch()
    until("a member refuses", lambda: any(REFUSAL in Path(member.log_file).read_text() for member in cell.members), 60)
    cell.kill()
    for member in cell.members:
        member.extra["encryption"] = {"enabled": False}
    leader = cell.start().await_active()
    leader.service("sqs").create_queue(QueueName="kept")
    joiner = cell.others(leader)[0]
    joiner.kill()
    joiner.wipe()
    joiner.extra["encryption"] = None
    joiner.start()
    cell.await_obstacle(joiner)
    leader.run("cell", "remove", joiner.name)
    leader.run("cell", "add", joiner.name, joiner.peer_address)
    cell.await_whole()
    leader.run("cell", "hand-over", joiner.name)
    assert cell.await_active([joiner]).service("sqs").get_queue_url(QueueName="kept")
    cell.kill()
