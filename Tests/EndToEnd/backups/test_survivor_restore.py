"""Restores of a node that has been a member of a cell."""

import pytest
from workspace import members


@pytest.mark.long
def test_a_key_that_a_survivor_has_deleted_stays_deleted(workspace):
    workspace.script("survivor_restore.py", nodes=members("*"))


@pytest.mark.long
def test_a_survivor_takes_later_revocations_from_the_bucket(workspace):
    workspace.script("survivor_revocations.py", nodes=members("*"))
