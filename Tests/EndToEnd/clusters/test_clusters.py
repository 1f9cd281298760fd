"""Several cells: gossip, forwarding and calls across accounts."""


import pytest
from harness import LONG

TWO_CELLS = ["west/west-1=*", "east/east-1=*"]
FORWARDING = ["shop/shop-1=111122223333", "books/books-1=444455556666"]
CHAIN = ["edge/edge-1=111122223333", "central/central-1=444455556666", "partner/partner-1=777788889999"]
TEN = [f"cell-{number}/node-{number}=10000000000{number}" for number in range(10)]


def test_a_slow_link_has_batches_compressed_and_events_intact(workspace):
    workspace.script("slow_link.py", nodes=FORWARDING)


def test_acknowledged_events_survive_the_death_of_any_node(workspace):
    workspace.script("crash_rounds.py", nodes=CHAIN)


@pytest.mark.timed
def test_nodes_notice_a_death_and_forgive_a_pause(workspace):
    nodes = TEN if LONG else TEN[:4]
    workspace.script("membership.py", len(nodes), nodes=nodes)


@pytest.mark.timed
def test_a_clock_that_is_set_wrong_raises_an_alarm_until_it_is_right(workspace):
    workspace.script("clock_alarm.py", nodes=TEN[:3])


@pytest.mark.parametrize("placement", [*(pytest.param(name, marks=pytest.mark.long) for name in ("one-cell", "two-cells")), "two-edges"])
def test_outcomes_do_not_depend_on_placement(workspace, placement):
    accounts = "*" if placement == "one-cell" else "111122223333"
    nodes = [f"west/west-1={accounts}@o-a1b2c3d4e5", "east/east-1=444455556666", "hub/hub-1=777788889999"]
    workspace.script("cross_account.py", placement, nodes=nodes)


def test_targets_work_while_either_account_moves(workspace):
    workspace.script("target_moves.py", nodes=TWO_CELLS)


@pytest.mark.core
@pytest.mark.sanitized
def test_events_cross_cells_where_the_policy_allows(workspace):
    workspace.script("forwarding.py", nodes=FORWARDING)


def test_a_partner_sends_to_a_customer_in_another_cell(workspace):
    workspace.script("partners.py", nodes=TWO_CELLS)
