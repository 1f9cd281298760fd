"""Tests of how the runner reads pytest's report."""

import tempfile
import unittest
from pathlib import Path

from scenarios import read_report

SCENARIO = "cells/test_cells.py::test_failover[a/b.py]"


def case(content=""):
    return f'<testcase classname="cells.test_cells" name="test_failover[a/b.py]" time="2">{content}</testcase>'


def outcomes(cases, status):
    with tempfile.TemporaryDirectory() as folder:
        junit = Path(folder, "report.xml")
        if cases is not None:
            junit.write_text(f"<testsuites><testsuite>{cases}</testsuite></testsuites>")
        return [f"{result.status}: {result.reason}" for result in read_report(junit, [SCENARIO], status)]


class ReportTests(unittest.TestCase):
    def test_verdicts(self):
        self.assertEqual(outcomes(case("<properties/>"), 0), ["passed: "])
        self.assertEqual(outcomes(case('<skipped message="needs root"/>'), 0), ["skipped: needs root"])
        self.assertEqual(outcomes(case('<failure message="lost"/>'), 1), ["failed: lost"])

    def test_an_error_in_the_teardown_fails_the_scenario(self):
        self.assertEqual(outcomes(case() + case('<error message="a node is left"/>'), 1), ["failed: a node is left"])

    def test_a_scenario_without_a_verdict_fails(self):
        self.assertEqual(outcomes("", 0), ["failed: not run: pytest exited with status 0"])
        self.assertEqual(outcomes(None, -9), ["failed: not run: pytest exited with status -9"])

    def test_success_needs_a_clean_exit(self):
        self.assertEqual(outcomes(case(), 3), ["passed: ", "failed: pytest exited with status 3"])
