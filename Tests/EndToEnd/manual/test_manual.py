"""The manual's commands, as they are written."""


import pytest
from cluster import BUSBAR
from prerequisites import AWS, need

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


def test_the_command_reference_is_current(workspace):
    workspace.script("command_reference.py")


def test_the_current_command_in_our_instructions(dev):
    dev.script("printed_commands.py", dev.child.output, BUSBAR, AWS)


@pytest.mark.long
def test_the_command_of_debian12_in_our_instructions(dev):
    dev.script("printed_commands.py", dev.child.output, BUSBAR, *need("old aws"))
