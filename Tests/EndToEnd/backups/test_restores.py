"""What every restore and promotion must ensure."""

import pytest


@pytest.mark.long
@pytest.mark.deadline(600)
def test_ordered_events_flow_after_a_restore_from_a_directory(workspace):
    workspace.script("restored_order.py", nodes=["shop/shop-1=111122223333", "books/books-1=444455556666"])


@pytest.mark.long
@pytest.mark.needs("mounts", "networks")
@pytest.mark.deadline(900)
def test_a_node_that_would_not_serve_supersedes_nothing(workspace):
    workspace.script("refused_promotion.py")
