"""Tests of the order of phases, with a script in place of steps.sh."""

import contextlib
import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import main
import options
import processes
from execution import Executor
from results import Result

TEST = "EndToEndTests.Suite/test()"
# Opening a FIFO waits for its other end, so the build and the installation finish only if they run at the same time.
OVERLAP = """
case $1 in
    build) timeout 120 cat fifo ;;
    install_tinyproxy) timeout 120 tee fifo </dev/null ;;
esac
"""


class PhaseTests(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        os.mkfifo(self.folder / "fifo")
        self.enterContext(mock.patch.dict(os.environ, BUSBAR_LONG="0", BUSBAR_CLOCK_AHEAD_DAYS="", CI=""))
        self.enterContext(mock.patch.multiple(main, STEPS=self.folder / "steps", TOOLS=self.folder))
        # The runner's own tests would start themselves again.
        self.enterContext(mock.patch("sys.executable", "true"))
        self.enterContext(mock.patch("lint.commands", return_value={"ruff": []}))
        self.enterContext(mock.patch.object(Executor, "list_tests", return_value=[TEST]))
        self.run_lanes = self.enterContext(mock.patch.object(Executor, "run_lanes", return_value=[Result(TEST, "passed")]))
        self.script("lint/bin/ruff", "")

    def script(self, name, text):
        file = self.folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"#!/bin/sh\ncd {self.folder}\n{text}\n")
        file.chmod(0o755)

    def failures(self, steps, *arguments):
        """The names of what fails in a run. The linters of the console are left out."""
        self.script("steps", f'echo "$*" >>calls\n[ "$1" != install_web_linters ] || exit 1\n{steps}')
        run = main.Run(options.parse(list(arguments), main.ROOT))
        run.run()
        return [result.name for result in run.report.with_status("failed") if result.name != "install_web_linters"]

    def calls(self):
        return (self.folder / "calls").read_text().splitlines()

    def test_tools_are_installed_during_the_build(self):
        self.assertEqual(self.failures(OVERLAP), [])
        self.run_lanes.assert_called_once()

    def test_a_failing_linter_fails_the_run_and_the_tests_still_run(self):
        self.script("lint/bin/ruff", "exit 1")
        self.assertEqual(self.failures(""), ["ruff"])
        self.run_lanes.assert_called_once()

    def test_a_missing_linter_does_not_stop_the_build(self):
        (self.folder / "lint/bin/ruff").unlink()
        self.assertEqual(self.failures(OVERLAP), ["script checks"])
        self.run_lanes.assert_called_once()

    def test_a_failing_installation_fails_the_run_and_the_tests_still_run(self):
        self.assertEqual(self.failures('[ "$2" != moto ]'), ["install_python_tools moto"])
        self.run_lanes.assert_called_once()

    def test_a_failing_build_runs_no_stale_test_and_is_reported_with_the_linters(self):
        self.script("lint/bin/ruff", "exit 1")
        self.assertEqual(self.failures('[ "$1" != build ]'), ["ruff", "build"])
        self.run_lanes.assert_not_called()

    def test_nothing_is_built_without_the_system_packages(self):
        self.assertEqual(self.failures("exit 1"), ["install_system"])
        self.assertEqual(self.calls(), ["install_system"])

    def test_a_filter_installs_only_the_tools_of_its_tests(self):
        self.assertEqual(self.failures("", "--filter", "Other"), ["selection"])
        self.assertEqual(self.calls(), ["install_system", "build debug --build-tests"])
        self.assertEqual(self.failures("", "--filter", "Suite"), [])
        self.assertEqual(self.calls().count("install_tinyproxy"), 1)

    def test_an_interruption_ends_the_build(self):
        def interrupt():
            started.append(int((self.folder / "fifo").read_text()))
            raise KeyboardInterrupt

        started = []
        self.script("steps", "echo $$ >fifo; exec tail -f /dev/null")
        with self.assertRaises(KeyboardInterrupt):
            main.Run(options.parse([], main.ROOT)).build_beside(interrupt)
        # After an interruption, Popen waits only briefly for its process.
        with contextlib.suppress(ChildProcessError):
            os.waitpid(started[0], 0)
        self.assertEqual(processes.family(started[0]), [])

    def test_a_report_of_any_process_fails_a_run_whose_tests_pass(self):
        def run_lanes(executor, lanes):
            self.assertEqual(executor.environment["BUSBAR_IO_THREADS"], "4")
            kind = executor.environment["BUSBAR_BINARY"].split("/")[-3].removeprefix(".build-")
            options = executor.environment[{"thread": "TSAN_OPTIONS", "address": "ASAN_OPTIONS"}[kind]]
            libraries = [Path(name).read_bytes() for name in executor.environment.get("LD_PRELOAD", "").split()]
            self.assertEqual(any(b"__tsan_acquire" in library for library in libraries), kind == "thread")
            prefix = options.split(":")[0].removeprefix("log_path=")
            if kind == "thread":
                line = "=" * 18
                Path(f"{prefix}.1").write_text(f"{line}\nWARNING: race\nSUMMARY: a race\n{line}\n" * 2)
                Path(f"{prefix}.2").write_text(f"{line}\nWARNING: cut off by a kill\n")
            return [Result(TEST, "passed")]

        self.enterContext(mock.patch.object(Executor, "run_lanes", run_lanes))
        self.assertEqual(self.failures("", "EndToEnd", "--filter", "Suite", "--sanitize"), ["thread sanitizer"] * 2)
        self.assertIn("build debug --product busbar --sanitize address --scratch-path .build-address", self.calls())
        self.assertEqual(self.failures("", "EndToEnd", "--filter", "Suite", "--sanitize", "address"), [])
        self.assertEqual(self.failures("", "EndToEnd", "--filter", "Other", "--sanitize", "address"), ["selection"])

    def test_a_fuzzer_that_crashes_or_does_not_finish_fails_the_run(self):
        for name in ("Crash", "Pass", "Quit"):
            (self.folder / "Tests/Fuzz/Inputs" / name).mkdir(parents=True)
        self.script("Tests/Fuzz/.build/debug/Fuzzer", 'case $BUSBAR_FUZZER in Crash) exit 77 ;; Pass) echo "#9 DONE cov: 3" ;; esac')
        self.enterContext(mock.patch.object(main, "ROOT", self.folder))
        self.assertEqual(self.failures("", "--fuzz", "1"), ["Crash", "Quit"])
        self.assertEqual(self.failures("", "--fuzz", "--filter", "Pass"), [])
