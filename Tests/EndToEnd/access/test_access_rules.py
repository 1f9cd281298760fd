"""Every command, reload and restore keeps the four rules of access: docs/internals/testing.md."""

import json
import os
from pathlib import Path

# The actions are registered in this order, on which the steps of a seed depend.
import access_file_actions  # noqa: F401
import access_tenant_actions  # noqa: F401

# isort: split
import access_cell_actions  # noqa: F401
import access_edge_actions  # noqa: F401
import access_iam_actions  # noqa: F401
import access_operator_actions  # noqa: F401
import access_recovery_actions  # noqa: F401
import harness
import pytest
from access_commands import COVERED_ELSEWHERE, HARMLESS
from access_run import ACTIONS_TO_DRAW, Run

SEEDS = [int(os.environ["BUSBAR_SEED"])] if "BUSBAR_SEED" in os.environ else range(1, 3 if harness.LONG else 2)
DRAWN = {command for action in ACTIONS_TO_DRAW for command in action.commands}
# The default run has a sample of the actions, and the long run has all.
SAMPLE = """
    grant_and_revert:restart revoke_in_files:SIGHUP replace_secret_twice repeat_files deploy_stale_files deploy_newest_files:SIGHUP
    confirm_stale_files replace_former_file move:300000000001 drop_moved_account_from_file restore:west deactivate_key_after_crash
    remove_principal:role:running replace_user_with_namesake:ivy attach_guardrail allow:retained:organization subscribe:retained:400000000001
    hide_twice add_dead_letter_queue:retained disallow_account:retained
"""


def leaves(command):
    """The words of each command that has no subcommands."""
    for child in command["subcommands"]:
        name = child["commandName"]
        yield from [f"{name} {rest}" for rest in leaves(child)] if child.get("subcommands") else [name]


def test_every_command_is_drawn_or_listed(workspace):
    tree = json.loads(workspace.busbar("--experimental-dump-help").succeeds().output)["command"]
    known = ["serve", *DRAWN, *COVERED_ELSEWHERE, *(command for commands in HARMLESS.values() for command in commands)]
    assert sorted(leaves(tree)) == sorted(known), "give a new command an action, or list it in the library access_commands"
    assert [name for name in COVERED_ELSEWHERE.values() if not (Path(__file__).parents[1] / name).is_file()] == []


@pytest.mark.deadline(3600 if harness.LONG else 600)
@pytest.mark.parametrize("seed", SEEDS)
def test_access_follows_the_rules(seed):
    names = set((os.environ.get("BUSBAR_ACTIONS") or ("" if harness.LONG else SAMPLE)).split())
    assert names <= {name for each in ACTIONS_TO_DRAW for name in each.names}
    actions = [each for each in ACTIONS_TO_DRAW if not names or names & each.names]
    run = Run(seed)
    run.play(actions)
    print("\n".join(run.steps))
    assert names or DRAWN <= run.commands
