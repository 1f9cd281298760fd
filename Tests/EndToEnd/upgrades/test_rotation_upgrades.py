"""A member of version 0.3.0 would go on with the replaced secrets."""

import pytest
from harness import until
from operator_commands import busbar, run
from upgrade_scene import mixed_cell, store_format, upgrade


@pytest.mark.former_release
def test_nothing_is_rotated_until_all_members_are_upgraded():
    cell, first, second, last = mixed_cell()
    upgrade(second)
    result = run(first, "rotate", "root-key", "--yes")
    assert result.returncode == 1 and f"upgrade {last.name} first" in result.stderr
    last.stop()
    result = run(first, "rotate", "root-key", "--yes")
    assert result.returncode == 1 and "upgrade" in result.stderr
    assert "replaced" not in busbar(first, "rotate", "status")
    last.start()
    upgrade(last)
    until("the rotation succeeds", lambda: run(first, "rotate", "root-key", "--yes").returncode == 0)
    assert store_format(first) == 5
    first.kill()
    assert "data.secrets" in busbar(cell.await_active([second, last]), "encryption", "status")
