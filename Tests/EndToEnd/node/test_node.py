"""Threads, signals and reloads of a node."""


import pytest

ANY_ACCOUNT = ["west/west-1=*"]


def test_a_node_follows_signals_before_it_serves(workspace):
    workspace.script("early_signals.py", nodes=["shop/shop-1=111122223333"])


def test_a_reload_does_what_it_can(workspace):
    nodes = ["shop/shop-1=111122223333,222233334444", "books/books-1=444455556666"]
    workspace.script("reload.py", nodes=nodes)


@pytest.mark.sanitized
def test_a_node_serves_alike_with_any_number_of_threads(workspace):
    workspace.script("io_threads.py", nodes=ANY_ACCOUNT)
