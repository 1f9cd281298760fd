"""Tests of the records from which the tests of a release resume."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from passes import Passes
from results import Result
from test_dependencies import E2E, FILES, ONE, TWO, make_repository

SWIFT = ["StoreTests.A/first()", "StoreTests.A/second()"]
TESTS = {ONE: [ONE], TWO: [TWO], "StoreTests": SWIFT}


class PassesTests(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        make_repository(self.root, FILES)
        self.first = self.commit()

    def commit(self):
        git = "git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false"
        command = f"git add --all && {git} commit --quiet --message=test && git rev-parse --short=8 HEAD"
        return subprocess.check_output(command, shell=True, cwd=self.root, text=True).strip()

    def pending(self):
        return Passes(self.folder, self.root).pending(TESTS)

    def run_tests(self, statuses, independent=(), meanwhile=lambda: None):
        passes = Passes(self.folder, self.root)
        passes.pending(TESTS)
        meanwhile()
        passes.record([Result(name, status, "why", 2) for name, status in statuses.items()], set(independent))

    def edit(self):
        (self.root / E2E / "cells/one.py").write_text("changed = 1")

    def test_a_failure_voids_no_other_test_and_stays_known(self):
        self.run_tests({ONE: "failed", TWO: "passed"})
        self.assertEqual(self.pending(), [ONE, "StoreTests"])
        self.assertEqual((self.folder / "failures.txt").read_text(), f"{ONE}: why\n")
        self.run_tests({ONE: "passed"})
        self.assertIn(f"{ONE}: passed at commit {self.first} in 2 s, after it had FAILED\n", (self.folder / "results.txt").read_text())

    def test_a_target_passes_only_as_a_whole_and_in_one_run(self):
        for statuses in ({SWIFT[0]: "passed"}, {SWIFT[1]: "passed"}, {SWIFT[0]: "passed", SWIFT[1]: "failed"}):
            self.run_tests(statuses)
            self.assertIn("StoreTests", self.pending())
        self.run_tests(dict.fromkeys(SWIFT, "passed"))
        self.assertEqual(self.pending(), [ONE, TWO])

    def test_each_result_names_its_commit(self):
        self.run_tests(dict.fromkeys([ONE, TWO, *SWIFT], "passed"))
        self.edit()
        second = self.commit()
        self.assertEqual(self.pending(), [ONE])
        self.run_tests({ONE: "passed"})
        self.assertEqual((self.folder / "results.txt").read_text().splitlines(), [
            f"StoreTests: passed at commit {self.first} in 4 s", f"{ONE}: passed at commit {second} in 2 s", f"{TWO}: passed at commit {self.first} in 2 s",
        ])

    def test_a_failure_outside_the_tests_records_no_pass_unless_it_is_independent(self):
        self.run_tests({ONE: "passed", "thread sanitizer": "failed"})
        self.assertIn(ONE, self.pending())
        self.run_tests({ONE: "passed", "ruff": "failed"}, ["ruff"])
        self.assertNotIn(ONE, self.pending())

    def test_a_test_whose_files_change_while_it_runs_has_not_passed(self):
        self.run_tests({ONE: "passed", TWO: "passed"}, meanwhile=self.edit)
        (self.root / E2E / "cells/one.py").write_text(FILES[f"{E2E}/cells/one.py"])
        self.assertEqual(self.pending(), [ONE, "StoreTests"])
