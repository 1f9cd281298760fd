"""Pipes through crashes, moves and failovers."""


import pytest
from workspace import members


def test_the_guide_works_and_a_pipe_pulls_through_a_crash(workspace):
    workspace.script("pipes_guide.py")


@pytest.mark.long
def test_pipes_cross_cells_and_follow_moves(workspace):
    workspace.script("pipes_moves.py")


@pytest.mark.long
def test_a_pipe_keeps_its_order_through_a_failover(workspace):
    workspace.script("pipes_cell.py", nodes=members())
