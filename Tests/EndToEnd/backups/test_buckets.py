"""What the storage of an offsite backup may do, and who may use it."""

import pytest
from workspace import members


@pytest.mark.long
@pytest.mark.needs("minio")
@pytest.mark.deadline(720)
def test_missing_access_glacier_and_object_lock(workspace):
    workspace.script("offsite_storage.py", nodes=members())


@pytest.mark.long
@pytest.mark.needs("users")
def test_different_users_share_a_directory(workspace):
    workspace.script("offsite_users.py", nodes=["hub/hub-1=111122223333"])


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(900)
def test_the_original_of_a_planned_switch_serves_again_or_hands_over(workspace):
    workspace.script("planned_switch.py")
