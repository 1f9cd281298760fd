"""`busbar expression test`, which needs no node."""

import pytest


@pytest.fixture
def evaluate(workspace):
    def run(expression, event):
        folder = workspace.folder()
        (folder / "expression").write_text(expression, encoding="utf-8")
        (folder / "event").write_text(event, encoding="utf-8")
        return workspace.busbar("expression", "test", "--expression", folder / "expression", "--event", folder / "event")

    return run


def test_takes_a_classic_event_a_retained_one_and_a_batch(evaluate):
    assert evaluate("$events.SystemMetadata.`aws:Source`\n", '{"source": "shop"}').succeeds().output == "shop\n"
    assert evaluate("{% [$events.Data, $events.Metadata.k] %}", '{"Data": 1, "Metadata": {"k": "v"}}').succeeds().output == '[1,"v"]\n'
    assert evaluate("$sum($events.Data)", '[{"Data": 1}, {"Data": 2}]').succeeds().output == "3\n"


def test_shows_the_place_of_an_error(evaluate):
    result = evaluate("{% 1 +\n  $total(2) %}", "{}")
    assert result.status == 1
    assert result.errors == "Error: There is no function $total at position 10 (T1006).\n  $total(2) %}\n  ^\n"
