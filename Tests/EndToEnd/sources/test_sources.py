"""Webhook sources with the libraries of real senders."""


import pytest
from prerequisites import need

WEST = ["west/west-1=111122223333"]
ANY_ACCOUNT = ["west/west-1=*"]


def test_the_recipes_of_the_guides_work(workspace):
    workspace.script("sources.py", need("webhooks"), nodes=WEST)


@pytest.mark.long
def test_min_io_fires_rules_written_for_s3(workspace):
    workspace.script("sources_minio.py", need("webhooks"), need("minio"), nodes=WEST)


@pytest.mark.long
def test_a_delivery_makes_one_event_across_a_move_and_a_failover(workspace):
    workspace.script("sources_cell.py", nodes=ANY_ACCOUNT)
