"""Short runs of the soak test. `deploy/test --soak` runs all of it."""


import pytest
from prerequisites import need


def test_each_check_finds_a_planted_violation(workspace):
    workspace.script("soak_planted.py")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_800)
def test_a_few_actions_with_faults_lose_nothing(workspace):
    workspace.script("soak.py", "--steps=3", "--seed=1", "--actions=move,restore,recreate")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_800)
def test_subscribers_that_pause_rewind_and_move_get_exactly_their_events(workspace):
    workspace.script("soak.py", "--steps=5", "--seed=1", "--actions=subscriber,move")


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(3_600)
@pytest.mark.parametrize("store", ["minio", "seaweedfs"])
def test_a_destroyed_cell_comes_back_elsewhere(workspace, store):
    workspace.script("soak.py", "--steps=2", "--seed=1", "--actions=disaster:cell,disaster:followed", "--bucket", store, need(store))


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(3_600)
def test_a_recovery_works_if_its_rehearsal_has_passed(workspace):
    workspace.script("soak.py", "--steps=6", "--seed=1", "--actions=recovery", "--bucket", "minio", need("minio"))
