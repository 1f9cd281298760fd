"""A cell of three nodes."""


import pytest
from workspace import members


@pytest.mark.timed
@pytest.mark.sanitized
@pytest.mark.deadline(1_800)
def test_nothing_is_lost_while_members_fail(workspace):
    """`BUSBAR_ROUNDS=60` kills the active member 60 times, and `BUSBAR_GAP=3` allows three seconds for each takeover."""
    workspace.script("cell.py", nodes=members())


@pytest.mark.deadline(960)
@pytest.mark.long
def test_a_lone_node_becomes_a_cell_and_alone_again(workspace):
    workspace.script("cell_forming.py", nodes=members())


@pytest.mark.long
def test_members_notice_disks_that_fail_or_go_back_in_time(workspace):
    workspace.script("cell_disks.py", nodes=members())


@pytest.mark.long
@pytest.mark.deadline(1_800)
def test_a_corrupt_member_heals_from_the_others(workspace):
    """`BUSBAR_FAULTS=56` applies every fault to every kind of file."""
    workspace.script("cell_corruption.py", nodes=members())


@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
@pytest.mark.long
def test_nothing_is_lost_while_links_and_disks_fail(workspace):
    workspace.script("cell_network.py", nodes=members())


def test_the_last_of_three_machines_goes_on_alone(workspace):
    workspace.script("cell_last.py", nodes=members())


@pytest.mark.long
@pytest.mark.parametrize("survivor", ["running", "rebooted"])
def test_a_member_behind_the_log_restores_the_quorum(workspace, survivor):
    workspace.script("cell_lagging.py", survivor, nodes=members())


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(1_200)
def test_a_connected_majority_of_five_serves(workspace):
    workspace.script("cell_five.py", nodes=members(count=5))


@pytest.mark.long
def test_accounts_and_keys_follow_the_cell(workspace):
    workspace.script("cell_tenants.py", nodes=members("*"))


@pytest.mark.long
def test_a_failover_changes_no_setting_key_or_revocation(workspace):
    workspace.script("cell_state.py", nodes=members())


@pytest.mark.long
def test_an_account_moves_in_and_out_across_failovers(workspace):
    workspace.script("cell_moves.py", nodes=members("*"))


def test_sessions_cross_cells_and_survive_a_move_and_a_failover(workspace):
    workspace.script("cell_sessions.py", nodes=members("*"))


@pytest.mark.long
@pytest.mark.deadline(720)
def test_an_unfit_member_costs_no_data(workspace):
    workspace.script("cell_fitness.py", nodes=members())


def test_an_event_is_explained_after_a_takeover(workspace):
    workspace.script("cell_explain.py", nodes=members())


@pytest.mark.core
@pytest.mark.deadline(960)
def test_cells_edges_and_workers_follow_the_leader(workspace):
    workspace.script("cell_following.py", nodes=members())


@pytest.mark.needs("mounts")
def test_a_worker_leaves_a_partitioned_member(workspace):
    workspace.script("cell_worker.py", nodes=members())


@pytest.mark.long
@pytest.mark.deadline(960)
def test_the_runbooks_work_as_written_with_and_without_gossip(workspace):
    """The two cells mostly wait, so they run side by side."""
    plain = workspace.start_script("cell_runbooks.py", nodes=members("*"))
    workspace.script("cell_runbooks.py", "--gossip", nodes=members("*"))
    plain.succeeds()


@pytest.mark.long
def test_drains_and_join_tokens_hold_across_failovers(workspace):
    workspace.script("cell_operations.py", nodes=members("*"))
