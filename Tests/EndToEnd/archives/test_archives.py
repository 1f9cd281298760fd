"""Archives and replays."""


import pytest

WEST = ["west/west-1=111122223333"]
ANY_ACCOUNT = ["west/west-1=*"]


@pytest.mark.long
def test_an_archive_is_searched_through_a_standby_and_a_gateway(workspace):
    workspace.script("archive_search.py", nodes=ANY_ACCOUNT)


@pytest.mark.long
@pytest.mark.deadline(1_800)
def test_archives_have_exactly_what_was_acknowledged(workspace):
    """`BUSBAR_ROUNDS=50` kills the node 50 times."""
    workspace.script("archive_crashes.py")


def test_archives_keep_events_for_their_days(workspace):
    workspace.script("archives.py")


def test_archived_events_come_again_also_after_a_crash(workspace):
    workspace.script("replays.py")


def test_script_archive_commands(workspace):
    workspace.script("archive_commands.py", nodes=WEST)
