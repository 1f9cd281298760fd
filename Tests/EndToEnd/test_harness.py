"""The tests' own machinery."""

import ast
import os
import signal
import sys
from pathlib import Path

import pytest
from harness import until
from prerequisites import AWS

HERE = Path(__file__).parent
# It leaves an orphan in another session, and then hangs.
HANGING_SCRIPT = """
import signal, subprocess
def hang_here():
    subprocess.run(["setsid", "--fork", "sh", "-c", 'echo $$ > "$ORPHAN"; exec tail -f /dev/null'])
    signal.pause()
hang_here()
"""


def test_every_scenario_is_run_by_a_test():
    """It also finds a wrong name in a test that is skipped."""
    files = [file for file in HERE.glob("*/**/*.py") if file.parent.name != "lib"]
    tests = {file for file in files if file.name.startswith("test_")}
    named = {
        file.parent / node.value
        for file in tests
        for function in ast.parse(file.read_text()).body
        if isinstance(function, ast.FunctionDef) and function.name.startswith("test_")
        for node in ast.walk(function)
        if isinstance(node, ast.Constant) and str(node.value).endswith(".py")
    }
    assert named == set(files) - tests


def test_a_forked_aws_command_behaves_like_a_plain_one(workspace):
    (workspace.path / "settings").write_text("[default]\nregion = here\n")
    script = """
        AWS_CONFIG_FILE=settings "$0" configure get region | cat
        AWS_CONFIG_FILE=none "$0" configure get region; echo "status $?"
        echo '{' >input; <input "$0" --region here --endpoint-url http://127.0.0.1 events list-rules --cli-input-json file:///dev/stdin; echo "status $?"
    """
    servers = Path(os.environ["BUSBAR_WARM_AWS"])
    plain = workspace.run("env", "-u", "BUSBAR_WARM_AWS", "sh", "-c", script, AWS)
    assert not list(servers.glob("*/*.log"))
    forked = workspace.run("env", "-u", "LD_PRELOAD", "sh", "-c", script, AWS)
    assert [log.read_text() for log in servers.glob("*/*.log")] == [""]
    assert (forked.output, forked.errors) == (plain.output, plain.errors)
    assert forked.output.startswith("here\nstatus 1\n")
    assert "JSON received: {" in forked.errors


def test_sees_the_end_of_a_process_while_others_run(workspace):
    lasting = [workspace.start("cat") for _ in range(8)]
    # Its child keeps the output open.
    workspace.run("sh", "-c", "tail -f /dev/null &").succeeds()
    for child in lasting:
        workspace.run("true").succeeds()
        assert child.status is None
        child.succeeds()


@pytest.mark.parametrize("name", ["SIGALRM", "SIGINT", "SIGTERM", "SIGKILL"])
def test_no_process_outlives_a_deadline_or_an_interruption(workspace, name):
    folder = workspace.folder()
    note = folder / "orphan"
    note.touch()
    (folder / "hang.py").write_text(HANGING_SCRIPT)
    (folder / "test_hang.py").write_text("def test_hang(workspace): workspace.script('hang.py')")
    options = ["-c", HERE / "pytest.ini", "--rootdir", folder, "--confcutdir", folder, "-p", "conftest", "-p", "no:cacheprovider"]
    variables = {"ORPHAN": note, "TMPDIR": folder, "PYTHONPATH": f"{HERE}:{HERE}/lib"}
    run = workspace.start(sys.executable, "-m", "pytest", *options, folder / "test_hang.py", **variables)
    orphan = int(run.until("the script hangs", note.read_text))
    assert run.signal(signal.Signals[name]).wait().status != 0
    until("the orphan is gone", lambda: not os.path.exists(f"/proc/{orphan}"))
    if name == "SIGALRM":
        for text in ("did not end within", "in hang_here", f"process {orphan}"):
            assert text in run.output


def test_python_clients_cannot_resolve_aws(workspace):
    """`print` stands in for the resolver."""
    program = """
import _socket, sitecustomize
resolve = sitecustomize.refusing_aws(print)
assert _socket.getaddrinfo.__code__ is resolve.__code__
resolve("localhost")
resolve("events.us-east-1.amazonaws.com")
"""
    result = workspace.run(sys.executable, "-c", program)
    assert result.output == "localhost\n"
    assert "a test must not reach events.us-east-1.amazonaws.com" in result.errors
