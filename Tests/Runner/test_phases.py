"""Tests of the order of phases, with a script in place of steps.sh."""

import contextlib
import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import fuzzing
import main
import options
import processes
from execution import Executor
from results import Result
from scenarios import Pytest
from selection import name_of, swift_targets
from slices import GATE_MARKERS, SLICES, Kind

TESTS = [f"{target}.Suite/test()" for target in swift_targets(main.ROOT)]
SCENARIOS = {"core": ["test_a.py::journey"], "not core": ["test_a.py::detail"], "": ["test_a.py::journey", "test_a.py::detail"]}
# Opening a FIFO waits for its other end, so the build and the installation finish only if they run at the same time.
OVERLAP = """
case $* in
    build*busbar) timeout 120 cat fifo ;;
    install_tinyproxy) timeout 120 tee fifo </dev/null ;;
esac
"""


class PhaseTests(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        os.mkfifo(self.folder / "fifo")
        self.enterContext(mock.patch.dict(os.environ, BUSBAR_LONG="0", BUSBAR_BINARY="", BUSBAR_CLOCK_AHEAD_DAYS="", CI=""))
        self.enterContext(mock.patch.multiple(main, STEPS=self.folder / "steps", TOOLS=self.folder))
        # The runner's own tests would start themselves again.
        self.enterContext(mock.patch("sys.executable", "true"))
        self.enterContext(mock.patch("lint.commands", return_value={"ruff": []}))
        self.list_tests = self.enterContext(mock.patch.object(Executor, "list_tests", return_value=TESTS))
        self.run_batches = self.enterContext(mock.patch.object(Executor, "run_batches", side_effect=self.pass_batches))
        self.enterContext(mock.patch.object(Pytest, "collect", side_effect=SCENARIOS.get))
        self.enterContext(mock.patch.object(Pytest, "running", self.pass_scenarios))
        self.script("lint/bin/ruff", "")

    def pass_batches(self, batches, workers, report):
        report.results += [Result(test, "passed") for batch in batches for test in batch]

    @contextlib.contextmanager
    def pass_scenarios(self, scenarios, workers, report):
        with (self.folder / "calls").open("a") as calls:
            calls.writelines(f"{scenario}\n" for scenario in scenarios)
        yield
        report.results += [Result(scenario, "passed") for scenario in scenarios]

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
        self.report = run.report
        return [result.name for result in run.report.with_status("failed") if result.name != "install_web_linters"]

    def calls(self):
        return (self.folder / "calls").read_text().splitlines()

    def test_tools_are_installed_during_the_build(self):
        self.assertEqual(self.failures(OVERLAP, "--all"), [])
        self.run_batches.assert_called_once()

    def test_the_long_tests_can_run_without_the_scenarios(self):
        self.assertEqual(self.failures("", "--long", "--no-scenarios"), [])
        self.assertEqual([call for call in self.calls() if ".py::" in call or call.startswith("build_")], [])
        self.assertIn("build debug --package-path Tests/Benchmarks", self.calls())
        self.assertLessEqual({*TESTS, "ruff"}, {result.name for result in self.report.with_status("passed")})
        self.assertIn("scenarios", self.report.left_out[0])

    def with_long_scenarios(self):
        plain = [f"cells/test_a.py::test_{number}" for number in range(120)]
        gate = ["test_a.py::journey", "test_a.py::alone", "upgrades/test_a.py::new"]
        marked = {"": plain + gate, GATE_MARKERS: gate[:2], "exclusive": gate[1:2], "sanitized": plain[:20] + gate}
        self.enterContext(mock.patch.dict(SCENARIOS, marked, former_release=[], release_build=[]))
        self.enterContext(mock.patch.dict(os.environ, BUSBAR_FORMER_BINARY=""))
        return gate

    def passed_in_slices(self, kind):
        return [test for name, part in SLICES.items() if part.kind is kind for test in self.passed("--slice", name)]

    def test_every_scenario_is_in_the_gate_or_in_one_slice(self):
        gate = self.with_long_scenarios()
        in_gate = self.passed("EndToEnd", "--long", "--exclusive", "only") + self.passed("EndToEnd", "--long", "--exclusive", "skip", "--gate")
        self.assertCountEqual(in_gate, gate)
        self.assertCountEqual(in_gate + self.passed_in_slices(Kind.SCENARIOS), SCENARIOS[""])

    def test_the_gate_and_the_slices_of_scenarios_get_the_last_release(self):
        self.with_long_scenarios()
        self.passed("EndToEnd", "--long", "--gate")
        self.passed("--slice", next(iter(SLICES)))
        self.assertEqual(sum(call.startswith("build_release") for call in self.calls()), 2)

    def test_every_swift_test_is_in_one_slice_wherever_it_is_declared(self):
        self.assertCountEqual(self.passed_in_slices(Kind.SWIFT), TESTS)
        former = self.passed_in_slices(Kind.SWIFT)
        self.list_tests.return_value = [f"{test}/File.swift:7:1" for test in TESTS]
        self.assertEqual(list(map(name_of, self.passed_in_slices(Kind.SWIFT))), former)

    def test_every_sanitized_scenario_is_in_one_slice_of_each_sanitizer(self):
        self.with_long_scenarios()
        self.enterContext(mock.patch.dict("sanitizers.LIBRARIES", clear=True))
        for kind in (Kind.THREAD, Kind.ADDRESS):
            self.assertCountEqual(self.passed_in_slices(kind), SCENARIOS["sanitized"])
            self.assertIn(f"build debug --product busbar --sanitize {kind.value} --scratch-path .build-{kind.value}", self.calls())

    def test_every_fuzzer_is_in_one_slice(self):
        self.enterContext(mock.patch("fuzzing.run", side_effect=lambda root, name, seconds: Result(f"{name} {seconds}", "passed")))
        self.assertCountEqual(self.passed_in_slices(Kind.FUZZ), [f"{name} 60" for name in fuzzing.names(main.ROOT)])

    def test_two_slices_are_the_soak_test_of_an_hour(self):
        self.script("python/bin/python3", 'shift 3; echo "soak $*" >>calls')
        self.assertEqual(self.passed("--slice", "soak") + self.passed("--slice", "recoveries"), self.passed("--soak", "60"))
        runs = [call for call in self.calls() if call.startswith("soak")]
        self.assertEqual(runs, ["soak --minutes=60", "soak --minutes=20 --actions=recovery --bucket=minio"] * 2)

    def test_a_slice_builds_the_benchmarks(self):
        self.assertEqual(self.passed("--slice", "benchmarks"), ["benchmark build"])
        self.assertEqual(self.failures('[ "$1" != build ]', "--slice", "benchmarks"), ["build debug --package-path Tests/Benchmarks"])

    def test_exclusive_scenarios_can_be_run_apart_from_the_others(self):
        self.enterContext(mock.patch.dict(SCENARIOS, exclusive=["test_a.py::journey"], former_release=[], release_build=[]))
        self.assertEqual(self.passed("EndToEnd", "--long", "--exclusive", "only"), ["test_a.py::journey"])
        self.assertEqual(self.passed("EndToEnd", "--long", "--exclusive", "skip"), ["test_a.py::detail"])

    def test_an_exclusive_scenario_runs_last_and_once(self):
        self.enterContext(mock.patch.dict(SCENARIOS, exclusive=["test_a.py::journey"], former_release=[], release_build=[]))
        self.assertEqual(self.failures("", "EndToEnd", "--long"), [])
        self.assertEqual([call for call in self.calls() if ".py::" in call], ["test_a.py::detail", "test_a.py::journey"])

    def test_a_failing_linter_fails_the_run_and_the_tests_still_run(self):
        self.script("lint/bin/ruff", "exit 1")
        self.assertEqual(self.failures("", "--all"), ["ruff"])
        self.run_batches.assert_called_once()

    def test_a_missing_linter_does_not_stop_the_build(self):
        (self.folder / "lint/bin/ruff").unlink()
        self.assertEqual(self.failures(OVERLAP, "--all"), ["script checks"])
        self.run_batches.assert_called_once()

    def test_a_failing_installation_fails_the_run_and_the_tests_still_run(self):
        self.assertEqual(self.failures('[ "$2" != moto ]', "--all"), ["install_python_tools moto"])
        self.run_batches.assert_called_once()

    def test_a_failing_build_runs_no_stale_test_and_is_reported_with_the_linters(self):
        self.script("lint/bin/ruff", "exit 1")
        self.assertEqual(self.failures('[ "$1" != build ]', "--all"), ["build", "ruff"])
        self.assertNotIn("test_a.py::journey", self.calls())
        self.run_batches.assert_not_called()

    def test_nothing_is_built_without_the_system_packages(self):
        self.assertEqual(self.failures("exit 1"), ["install_system"])
        self.assertEqual(self.calls(), ["install_system"])

    def test_a_filter_installs_only_the_tools_of_its_tests(self):
        self.assertEqual(self.failures("", "--filter", "Other"), ["selection"])
        self.assertEqual(self.failures("", "--filter", "Suite|journey"), [])
        self.assertNotIn("install_tinyproxy", self.calls())
        self.assertEqual(self.failures("", "--filter", "detail"), [])
        self.assertEqual(self.calls().count("install_tinyproxy"), 1)

    def passed(self, *arguments):
        self.assertEqual(self.failures("", *arguments), [])
        return [result.name for result in self.report.with_status("passed")]

    def test_the_core_and_the_rest_together_run_every_test_once(self):
        everything = self.passed("--all")
        self.assertCountEqual(everything, [*TESTS, *SCENARIOS[""], "ruff", "swift format", "swift style", "runner tests"])
        self.assertCountEqual(self.passed() + self.passed("--rest"), everything)

    def test_the_core_needs_no_further_tools_and_says_what_it_left_out(self):
        self.passed()
        installed = {call for call in self.calls() if call.startswith("install")}
        self.assertEqual(installed, {"install_system", "install_python_tools python", "install_packages git"})
        self.assertRegex(self.report.summary(), r"Left out\n.*Transport.*\n  1 end-to-end")

    def test_scenarios_start_before_the_swift_tests_are_built(self):
        self.passed()
        self.assertLess(self.calls().index("test_a.py::journey"), self.calls().index("build debug --build-tests"))

    def test_scenarios_of_another_program_need_no_build(self):
        os.environ["BUSBAR_BINARY"] = "/usr/bin/busbar"
        self.assertEqual(self.passed("EndToEnd"), SCENARIOS[""])
        self.assertEqual([call for call in self.calls() if call.startswith("build")], [])

    def test_a_program_is_found_from_the_callers_directory(self):
        self.script("busbar", "")
        with mock.patch.dict(os.environ, BUSBAR_BINARY="./busbar", clear=True), contextlib.chdir(self.folder):
            main.resolve_programs()
            self.assertEqual(os.environ["BUSBAR_BINARY"], str(self.folder.resolve() / "busbar"))
            os.environ["BUSBAR_BINARY"] = "missing"
            with self.assertRaisesRegex(SystemExit, "missing, which is not a program"):
                main.resolve_programs()

    def test_a_target_that_the_build_lacks_fails_the_run(self):
        self.list_tests.return_value = TESTS[1:]
        self.assertEqual(self.failures("", "--all", "--skip-build"), ["selection"])

    def test_an_interruption_ends_the_build(self):
        def interrupt():
            started.append(int((self.folder / "fifo").read_text()))
            raise KeyboardInterrupt

        started = []
        self.script("steps", "echo $$ >fifo; exec tail -f /dev/null")
        with self.assertRaises(KeyboardInterrupt):
            main.Run(options.parse([], main.ROOT)).build_program_beside(interrupt)
        # After an interruption, Popen waits only briefly for its process.
        with contextlib.suppress(ChildProcessError):
            os.waitpid(started[0], 0)
        self.assertEqual(processes.family(started[0]), [])

    def test_a_report_of_any_process_fails_a_run_whose_tests_pass(self):
        def running(pytest, scenarios, workers, report):
            self.assertEqual(pytest.environment["BUSBAR_IO_THREADS"], "4")
            kind = pytest.environment["BUSBAR_BINARY"].split("/")[-3].removeprefix(".build-")
            options = pytest.environment[{"thread": "TSAN_OPTIONS", "address": "ASAN_OPTIONS"}[kind]]
            libraries = [Path(name).read_bytes() for name in pytest.environment.get("LD_PRELOAD", "").split()]
            self.assertEqual(any(b"__tsan_acquire" in library for library in libraries), kind == "thread")
            prefix = options.split(":")[0].removeprefix("log_path=")
            if kind == "thread":
                line = "=" * 18
                Path(f"{prefix}.1").write_text(f"{line}\nWARNING: race\nSUMMARY: a race\n{line}\n" * 2)
                Path(f"{prefix}.2").write_text(f"{line}\nWARNING: cut off by a kill\n")
            return self.pass_scenarios(scenarios, workers, report)

        self.enterContext(mock.patch.object(Pytest, "running", running))
        self.assertEqual(self.failures("", "EndToEnd", "--filter", "journey", "--sanitize"), ["thread sanitizer"] * 2)
        self.assertIn("build debug --product busbar --sanitize address --scratch-path .build-address", self.calls())
        self.assertEqual(self.failures("", "EndToEnd", "--filter", "journey", "--sanitize", "address"), [])
        self.assertEqual(self.failures("", "EndToEnd", "--filter", "Other", "--sanitize", "address"), ["selection"])

    def test_a_fuzzer_that_crashes_or_does_not_finish_fails_the_run(self):
        for name in ("Crash", "Pass", "Quit"):
            (self.folder / "Tests/Fuzz/Inputs" / name).mkdir(parents=True)
        self.script("Tests/Fuzz/.build/debug/Fuzzer", 'case $BUSBAR_FUZZER in Crash) exit 77 ;; Pass) echo "#9 DONE cov: 3" ;; esac')
        self.enterContext(mock.patch.object(main, "ROOT", self.folder))
        self.assertEqual(self.failures("", "--fuzz", "1"), ["Crash", "Quit"])
        self.assertEqual(self.failures("", "--fuzz", "--filter", "Pass"), [])
