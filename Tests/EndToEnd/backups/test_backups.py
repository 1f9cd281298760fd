"""Backups, restores and promotions."""


import pytest
from workspace import members

FORWARDING = ["shop/shop-1=111122223333", "books/books-1=444455556666"]


@pytest.mark.deadline(720)
def test_a_restore_gives_the_reported_recovery_point(workspace):
    workspace.script("offsite_upload.py", nodes=members())


@pytest.mark.long
@pytest.mark.deadline(720)
def test_no_leader_of_a_restored_cell_uploads_before_its_promotion(workspace):
    workspace.script("offsite_directory_cell.py", nodes=members())


def test_a_promoted_copy_supersedes_all_members(workspace):
    workspace.script("promotion.py", nodes=members())


@pytest.mark.long
def test_a_mistake_is_taken_back_with_a_backup_and_the_log(workspace):
    workspace.script("cell_history.py", nodes=members("*"))


@pytest.mark.sanitized
def test_a_node_is_restored_from_a_backup_and_drained(workspace):
    workspace.script("backup.py", nodes=FORWARDING)


@pytest.mark.long
@pytest.mark.deadline(800)
def test_peers_find_the_promoted_cell_and_stop_the_former_one(workspace):
    nodes = [
        "hub/hub-1=111122223333", "shop/shop-1=222233334444", "west/west-1=333344445555",
        "east/east-1=444455556666", "hub/hub-2=111122223333", "hub/hub-3=111122223333",
    ]
    workspace.script("succession.py", nodes=nodes)


@pytest.mark.long
@pytest.mark.deadline(800)
def test_a_stale_copy_catches_up_and_warns_of_a_retired_root_key(workspace):
    workspace.script("stale_promotion.py", nodes=["hub/hub-1=111122223333"])


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
@pytest.mark.parametrize("kind", ["cell", "single"])
def test_a_bucket_is_rehearsed_followed_and_restored_to_an_earlier_time(workspace, kind):
    workspace.script("offsite_restore.py", kind)


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
@pytest.mark.parametrize("kind", ["cell", "single"])
def test_a_backup_from_a_directory_stays_out_of_the_bucket_until_it_is_promoted(workspace, kind):
    workspace.script("offsite_directory.py", kind)
