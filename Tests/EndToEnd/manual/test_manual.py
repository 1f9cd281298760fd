"""The manual's commands, as they are written."""

import contextlib
import os
from pathlib import Path

import pages
import pytest
from cluster import BUSBAR
from prerequisites import AWS, PYTHON, need

ANY_ACCOUNT = ["west/west-1=*"]


@pytest.mark.long
@pytest.mark.host_network
@pytest.mark.deadline(1_200)
def test_another_package_uses_the_event_patterns(workspace):
    """Builds a small package, which takes half a minute."""
    workspace.script("event_pattern.py")


@pytest.mark.long
def test_every_command_has_a_manual_page_with_its_options(workspace):
    workspace.script("manual_pages.py")


@pytest.mark.parametrize("name", [pytest.param("platform", marks=pytest.mark.needs("reverse proxies")), "forwarding", "central-bus", "edges", "mqtt"])
def test_a_tutorial_prints_what_it_says(workspace, name):
    workspace.script("tutorial.py", f"docs/tutorials/{name}.md", AWS, nodes=ANY_ACCOUNT)


@pytest.mark.parametrize("script", ["manual_examples.py", "manual_programs.py", "terminal.py"])
def test_the_examples_work_as_written(dev, script):
    dev.script(script, BUSBAR)


@pytest.mark.parametrize("name", ["queues", "targets", "expressions", "ordered-rules", "schedules", "subscriptions", "retained-buses", "pull-queues", "catalog", "health"])
def test_a_guide_prints_what_it_says(dev, workspace, name):
    guide = pages.read(f"docs/guides/{name}.md")
    setup = (f'eval "$({BUSBAR} env --data {dev.data})"\n', "")
    environment = os.environ | {"PATH": f"{Path(PYTHON).parent}:{os.environ['PATH']}", "no_proxy": "*"}
    with pages.with_free_webhook_port(guide) if name == "targets" else contextlib.nullcontext(guide) as text:
        pages.follow([setup, *pages.steps(text)], workspace.folder(), environment)


@pytest.mark.parametrize("page", ["README.md", "docs/reference/subscription-calls.md"])
def test_another_page_prints_what_it_says(dev, workspace, page):
    steps = [step for step in pages.steps(pages.read(page)) if not step[0].startswith("deploy/")]
    setup = (f'eval "$({BUSBAR} env --data {dev.data})"\n', "")
    environment = os.environ | {"PATH": f"{Path(PYTHON).parent}:{os.environ['PATH']}", "no_proxy": "*"}
    pages.follow([setup, *steps], workspace.folder(), environment)


def test_the_command_reference_is_current(workspace):
    workspace.script("command_reference.py")


def test_the_current_command_in_our_instructions(dev):
    dev.script("printed_commands.py", dev.child.output, BUSBAR, AWS)


@pytest.mark.long
def test_the_command_of_debian12_in_our_instructions(dev):
    dev.script("printed_commands.py", dev.child.output, BUSBAR, *need("old aws"))
