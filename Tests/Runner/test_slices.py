"""Tests of the division into slices, and of the records of slices and CI in a scratch repository."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import main
import options
import records
from records import Outcome, RecordError, SliceResults
from results import Result
from slices import GATE_PATHS, KINDS, SLICES, Kind, Slice

NAMES = list(SLICES)


class RepositoryCase(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, {"PATH": os.environ["PATH"]}, clear=True))
        self.git("init")

    def git(self, *words):
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words]
        return subprocess.run(command, cwd=self.root, capture_output=True, text=True, check=True).stdout.strip()

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def commit(self, files):
        self.write(files)
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message=test")
        return self.git("rev-parse", "HEAD")


class DivisionTests(unittest.TestCase):
    def test_a_name_is_in_one_slice_of_each_kind(self):
        for number in range(200):
            self.assertCountEqual([part.kind for part in SLICES.values() if part.includes(f"test_{number}")], list(Kind))

    def test_the_slice_of_a_name_never_changes(self):
        numbers = [number for name in "abcdef" for number in range(1, 13) if Slice(Kind.SCENARIOS, number, 12).includes(name)]
        self.assertEqual(numbers, [11, 11, 3, 6, 3, 7])

    def test_the_paths_of_the_gate_exist(self):
        self.assertEqual([path for path in GATE_PATHS if not (main.SCENARIOS / path.removesuffix("::")).exists()], [])

    def test_nothing_narrows_a_slice(self):
        for words in ("soak Queues", "soak --filter a", "soak --skip-build", "soak --soak 1", "soak -c release", "soak --slices", "other"):
            with self.subTest(words), self.assertRaises(SystemExit):
                options.parse(["--slice", *words.split()], main.ROOT)
        self.assertEqual(options.parse(["--slice", "soak", "--allow-skip", "a"], main.ROOT).allow_skip, ["a"])

    def test_a_slice_builds_what_its_whole_would(self):
        built = {part.kind: main.targets_to_build(options.parse(["--slice", name], main.ROOT)) for name, part in SLICES.items()}
        self.assertEqual(built, {kind: ["busbar"] if "EndToEnd" in words else [] for kind, (_, words) in KINDS.items()})

    def test_the_committed_results_can_be_read(self):
        self.assertIn(SliceResults(main.ROOT).next().name, NAMES)


class RecordTests(RepositoryCase):
    def setUp(self):
        super().setUp()
        self.released = self.commit({records.SLICE_RESULTS: "", ".gitignore": ".build*\n"})
        self.head = self.commit({records.LAST_RELEASE: self.released})

    def record(self, names, commit, has_passed=True, time="1"):
        for name in names:
            SliceResults(self.root).record(SLICES[name], Outcome(has_passed, time, commit, 5))

    def assert_report(self, is_ready, pattern):
        verdict, text = SliceResults(self.root).report()
        self.assertEqual(verdict, is_ready, text)
        self.assertRegex(text, pattern)

    def run_tests(self, *arguments, status="passed", meanwhile=lambda: None, **variables):
        def phases(run):
            meanwhile()
            run.report.results.append(Result("test", status))

        with mock.patch.object(main, "ROOT", self.root), mock.patch.object(main.Run, "run_phases", phases), mock.patch.dict(os.environ, variables):
            main.run_and_record(options.parse(list(arguments), self.root), is_ci=arguments == ("--all",))
        return [line.split()[:2] for line in (self.root / records.SLICE_RESULTS).read_text().splitlines()[1:]]

    def test_the_turn_goes_to_a_failure_then_to_a_slice_without_a_pass_then_to_the_oldest(self):
        self.record(NAMES[:-1], self.head, time="2")
        self.record(NAMES[3:4], self.head)
        self.record(NAMES[5:6], self.head, has_passed=False, time="3")
        for name in (NAMES[5], NAMES[-1], NAMES[3], NAMES[0]):
            self.assertEqual(options.parse(["--slice"], self.root).slice.name, name)
            self.record([name], self.head, time="4")

    def test_a_release_needs_a_freeze_of_its_own(self):
        self.record(NAMES, self.head)
        self.assert_report(False, "there is no feature freeze")
        for text, pattern in {self.released: "that of the last release", "HEAD": "no commit", "0" * 40: "no commit", "": "no commit"}.items():
            self.write({records.FREEZE: text})
            self.assert_report(False, pattern)

    def test_a_release_needs_a_pass_of_each_slice_on_its_branch_since_the_freeze(self):
        self.commit({records.FREEZE: self.head})
        self.record(NAMES[:-1], self.head)
        self.assert_report(False, "soak: NOT RUN")
        self.record(["soak"], self.released)
        self.assert_report(False, "soak: .*BEFORE THE FREEZE")
        self.record(["soak"], self.git("commit-tree", "HEAD^{tree}", "-p", "HEAD", "-m", "aside"))
        self.assert_report(False, "soak: .*NOT ON THIS BRANCH")
        self.record(["soak"], self.head)
        self.commit({"Sources/fix": ""})
        self.assert_report(True, "soak: passed .*sources: 1")
        self.record(["soak"], self.head, has_passed=False)
        self.assert_report(False, "soak: FAILED")

    def test_a_conflict_in_the_results_is_refused(self):
        self.write({records.SLICE_RESULTS: "# Heading\n<<<<<<< HEAD\n"})
        with self.assertRaisesRegex(RecordError, "line 2 of"):
            SliceResults(self.root)

    def test_a_run_records_its_outcome_and_a_skip_is_a_failure(self):
        self.assertEqual(self.run_tests("--slice", "soak"), [["soak", "passed"]])
        self.assertEqual(self.run_tests("--slice", "soak", status="skipped"), [["soak", "passed"], ["soak", "failed"]])
        self.assertEqual(self.run_tests("--slice", "soak", "--allow-skip", "test", status="skipped", BUSBAR_ROUNDS="1"), [["soak", "passed"]])
        self.assert_report(False, f"soak: passed .* {self.head[:8]} .*WITH BUSBAR_ROUNDS --allow-skip 'test'")

    def test_only_a_whole_run_at_one_commit_is_recorded(self):
        def interrupt():
            raise KeyboardInterrupt

        for meanwhile in (interrupt, lambda: self.commit({}), lambda: self.write({"new": ""}), (self.root / "new").unlink):
            self.assertEqual(self.run_tests("--slice", "soak", meanwhile=meanwhile), [])

    def test_ci_records_only_a_plain_pass(self):
        self.run_tests("--all", status="failed")
        self.run_tests("--all", BUSBAR_BINARY="other")
        self.run_tests("--rest")
        self.assertFalse((self.root / records.CI_PASSES).exists())
        self.assertEqual(self.run_tests("--all", BUSBAR_INCREMENTAL="1"), [])
        self.assertEqual(os.listdir(self.root / records.CI_PASSES), [self.head])
