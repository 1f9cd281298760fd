"""Functions, their workers, mappings and logs."""

import os

import pytest
from cluster import BUSBAR
from prerequisites import last_release, need

WEST = ["west/west-1=111122223333"]
ANY_ACCOUNT = ["west/west-1=*"]
EDGE_AND_CENTRE = ["edge/edge-1=111122223333", "central/central-1=444455556666"]


def test_ordinary_lambda_code_runs(workspace):
    former = [last_release()] if "BUSBAR_FORMER_BINARY" in os.environ else []
    workspace.script("function_runtimes.py", need("lambda"), *former)


def test_programs_run_the_events_of_rules(dev):
    dev.script("functions.py", BUSBAR)


@pytest.mark.parametrize("script", ["deployed_functions.py", "deployed_worker.py"])
def test_workers_run_deployed_code(workspace, script):
    workspace.script(script)


@pytest.mark.needs("mounts")
@pytest.mark.parametrize("host", ["bubblewrap", "plain"])
def test_functions_do_not_reach_each_other(workspace, host):
    workspace.script("function_isolation.py", host)


@pytest.mark.needs("mounts", "networks")
@pytest.mark.parametrize("user", ["root", pytest.param("ordinary", marks=pytest.mark.needs("users"))])
def test_deployed_code_reaches_the_node_and_the_outside_but_not_loopback(workspace, user):
    workspace.script("function_network.py", user)


def test_a_runtime_api_serves_only_the_processes_of_its_command(dev):
    dev.script("function_clients.py", BUSBAR)


def test_log_groups_get_output_and_events(workspace):
    workspace.script("log_groups.py")


def test_handlers_log_as_on_aws(workspace):
    workspace.script("function_output.py")


@pytest.mark.long
def test_logs_can_be_tailed(workspace):
    workspace.script("log_groups.py", *need("old aws"))


@pytest.mark.long
@pytest.mark.deadline(1_800)
def test_large_zips_pass_standbys_and_gateways(workspace):
    workspace.script("function_uploads.py")


def test_a_url_runs_a_function(dev):
    dev.script("function_url.py", BUSBAR)


def test_handlers_of_aws_run_unchanged(dev):
    dev.script("functions.py", BUSBAR, need("lambda"))


def test_the_guide_and_powertools_work(workspace):
    workspace.script("mappings.py", need("webhooks"), nodes=WEST)


@pytest.mark.long
@pytest.mark.deadline(800)
def test_faults_lose_nothing_and_keep_the_order(workspace):
    workspace.script("mappings_faults.py", nodes=ANY_ACCOUNT)


def test_a_runtime_that_fails_in_trailers_or_hangs_loses_no_event(workspace):
    workspace.script("function_faults.py", nodes=EDGE_AND_CENTRE)
