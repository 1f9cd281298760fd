"""Metrics, alerts, traces, explanations and the doctor."""


import pytest
from prerequisites import AWS, ROOT, last_release, need

HOPS = ["west/west-1=111122223333", "east/east-1=444455556666", "shop/shop-1=100000000001", "depot/depot-1=100000000002"]


def test_prometheus_understands_the_alerts(workspace):
    """The alerts fire when they should, as Prometheus' own tool finds."""
    workspace.run(need("promtool"), "check", "rules", ROOT / "deploy/monitoring/alerts.yaml").succeeds()
    workspace.run(need("promtool"), "test", "rules", workspace.scripts / "alerts.yaml").succeeds()


def test_an_events_way_is_a_tree_of_spans(workspace):
    workspace.script("traces.py")


def test_cloud_watch_has_the_failures_of_a_rule(workspace):
    workspace.script("cloudwatch.py", AWS)


def test_the_boto3_of_debian12_reads_cloud_watch(workspace):
    workspace.script("cloudwatch.py", "--old-boto3", need("old boto3"))


def test_the_cause_is_explained_when_nothing_arrived(workspace):
    nodes = ["shop/shop-1=111122223333,777788889999", "books/books-1=444455556666"]
    workspace.script("explain.py", nodes=nodes)


def test_an_event_is_explained_through_edges_and_cells(workspace):
    workspace.script("explain_hops.py", nodes=HOPS)


@pytest.mark.former_release
def test_a_hop_of_the_last_release_is_explained(workspace):
    workspace.script("explain_hops.py", last_release(), nodes=HOPS)


def test_the_doctor_checks_other_cells_and_edges(workspace):
    workspace.script("doctor.py", nodes=[f"{cell}/{cell}-1=*" for cell in ("west", "east", "shop", "edge")])
