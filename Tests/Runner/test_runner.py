"""Tests of the runner itself, with small programs in place of the Swift tests."""

import json
import os
import re
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import lint
import options
import selection
from execution import Executor
from results import Report, Result
from tiers import CORE_TARGETS, Tier

FIRST, SECOND = "ATests.Suite/first()/A.swift:1:6", "ATests.Suite/second(x:)/A.swift:2:6"


def event(kind, test, time=0, text="", **fields):
    payload = {"kind": kind, "testID": test, "instant": {"absolute": time}, "messages": [{"text": text}], **fields}
    return json.dumps({"payload": payload}) + "\n"


def passes(test):
    return event("testStarted", test, 1) + event("testEnded", test, 3)


def execute(stream, ending="", timeout=600):
    script = f"import os, pathlib, signal, sys; pathlib.Path(sys.argv[-3]).write_text({stream!r}); {ending}"
    executor = Executor([sys.executable, "-c", script], dict(os.environ), timeout)
    report = Report()
    executor.run_batches([[FIRST, SECOND]], 1, report)
    return report.results


class ExecutionTests(unittest.TestCase):
    def test_verdicts_and_durations(self):
        issue = event("issueRecorded", SECOND, text="1 != 2", issue={"isKnown": False})
        results = execute(passes(FIRST) + issue + passes(SECOND), "sys.exit(1)")
        self.assertEqual([(r.status, r.reason, r.seconds) for r in results], [("passed", "", 2), ("failed", "1 != 2", 2)])

    def test_the_summary_has_the_end_of_a_long_reason(self):
        issue = event("issueRecorded", SECOND, text="1 != 2 " + "output " * 1000 + "the cause", issue={"isKnown": False})
        summary = Report(execute(passes(FIRST) + issue + passes(SECOND), "sys.exit(1)")).summary()
        self.assertRegex(summary, "1 != 2 .{,900}the cause")

    def test_a_killed_process_fails_its_unfinished_tests(self):
        results = execute(event("testStarted", FIRST) + '{"trunc', "os.kill(os.getpid(), 9)")
        self.assertEqual([result.status for result in results], ["failed", "failed"])
        self.assertEqual(results[0].reason, "not finished: the process was killed by signal 9")

    def test_success_needs_both_verdicts_and_a_clean_exit(self):
        self.assertEqual(execute(passes(FIRST))[-1].status, "failed")
        self.assertEqual(execute(passes(FIRST) + passes(SECOND), "sys.exit(1)")[-1].status, "failed")

    def test_a_hang_dumps_stacks_and_fails(self):
        with mock.patch("processes.native_stacks", return_value="") as stacks:
            results = execute("", "signal.pause()", timeout=0.1)
        stacks.assert_called_once()
        self.assertEqual({(r.status, r.reason) for r in results}, {("failed", "not run: the process hung for 0.1 s")})

    def test_an_interruption_keeps_the_batches_that_have_ended(self):
        class InterruptedResults(list):
            def __iadd__(self, results):
                self.extend(results)
                raise KeyboardInterrupt

        script = f"import pathlib, signal, sys; 'first' in str(sys.argv) and signal.pause(); pathlib.Path(sys.argv[-3]).write_text({passes(SECOND)!r})"
        report = Report(InterruptedResults())
        with self.assertRaises(KeyboardInterrupt):
            Executor([sys.executable, "-c", script], dict(os.environ), 600).run_batches([[FIRST], [SECOND]], 2, report)
        self.assertEqual([(r.name, r.status) for r in report.results], [(selection.name_of(SECOND), "passed")])

    def test_a_skipped_suite_skips_its_tests(self):
        results = execute(event("testSkipped", "ATests.Suite", text='Suite Suite skipped: "needs root"'))
        self.assertEqual({(r.status, r.reason) for r in results}, {("skipped", "needs root")})

    def test_only_expected_skips_are_accepted(self):
        report = Report([Result("a", "skipped", "runs with deploy/test --long"), Result("b", "skipped", "needs root")])
        report.fail_skips(["--long"])
        self.assertTrue(report.summary().endswith("b: unexpected skip: needs root\n\n0 passed, 1 failed, 1 skipped"))


class SelectionTests(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        files = {f"Sources/Cores/{name}/Code.swift": "" for name in "ABCD"} | {
            "Tests/Cores/ATests/A.swift": "import B\nimport C\n",
            "Tests/OtherTests/Other.swift": "import C\n@testable import A\n@testable import B\n",
            "Tests/Cores/ATests/script.py": "",
            "deploy/new.py": "",
            "deploy/old.py": "",
            "deploy/tool": "#!/usr/bin/env bash\n",
            lint.EXEMPT_LIST: "deploy/old.py\n",
        }
        for path, text in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(text)

    def test_modules_lead_to_test_targets(self):
        found = [selection.targets_of(name, self.root) for name in ("A", "ATests", "B", "C")]
        self.assertEqual(found, [["ATests"], ["ATests"], ["OtherTests"], ["ATests", "OtherTests"]])
        for name, message in (("D", "no test target imports"), ("E", "choose from: A, B, C, D, EndToEnd, Other$")):
            with self.assertRaisesRegex(selection.SelectionError, message):
                selection.targets_of(name, self.root)

    def test_values_of_options_are_not_modules(self):
        parsed = options.parse(["--filter", "B", "A", "-c", "release"], self.root)
        self.assertEqual((parsed.targets, parsed.filter, parsed.swift_arguments), (["ATests"], ["B"], ["-c", "release"]))

    def test_options_without_an_effect_are_refused(self):
        for words in ("--lint A", "--lint --typo", "--soak 1 --timeout 3", "--all --rest", "--all --fuzz", "EndToEnd -c release"):
            with self.subTest(words), self.assertRaises(SystemExit):
                options.parse(words.split(), self.root)

    def test_filters_and_skips(self):
        self.assertEqual(selection.matching([FIRST, SECOND, "BTests.b()"], ["Suite", "none"], ["first"]), [SECOND])

    def test_each_test_runs_exactly_once(self):
        suites = ["ATests.A", "PeerTests.A", "TransportTests.A"]
        tests = [f"{suite}/test()/A.swift:1:{column}" for suite in suites for column in range(101)]
        batches = selection.batches_of(tests)
        patterns = [re.compile(selection.filter_for(batch)) for batch in batches]
        self.assertCountEqual([test for pattern in patterns for test in tests if pattern.search(test)], tests)

    def test_the_tiers_divide_the_targets(self):
        targets = list(selection.swift_targets(Path(__file__).parents[2]))
        core = list(filter(Tier.CORE.includes, targets))
        self.assertCountEqual(core, CORE_TARGETS)
        self.assertCountEqual([*core, *filter(Tier.REST.includes, targets)], targets)

    def test_only_a_run_without_a_selection_is_limited_to_the_core(self):
        with mock.patch.dict(os.environ, BUSBAR_LONG="0"):
            tiers = [options.parse(words.split(), self.root).tier for words in ("", "--rest", "--all", "--long", "A", "--filter x")]
        self.assertEqual(tiers, [Tier.CORE, Tier.REST] + [Tier.ALL] * 4)

    def test_the_longest_batches_start_first(self):
        durations = self.root / "durations.txt"
        durations.write_text("# Seconds\n5 A.b\n4 A.c\n3 A.d\n")
        with mock.patch("selection.DURATIONS", durations):
            ordered = selection.longest_first([["A.a"], ["A.b1", "A.b2"], ["A.c", "A.d"]])
        self.assertEqual(ordered, [["A.c", "A.d"], ["A.b1", "A.b2"], ["A.a"]])

    def test_linters_get_new_files_only(self):
        commands = lint.commands(self.root)
        files = {name: [word for word in words if (self.root / word).is_file()] for name, words in commands.items()}
        self.assertEqual(files["ruff"], ["Tests/Cores/ATests/script.py", "deploy/new.py"])
        self.assertEqual(files["mypy"], ["deploy/new.py"])
        self.assertEqual(files["shellcheck"], ["deploy/tool"])

    def test_exempt_files_exist(self):
        root = Path(__file__).parents[2]
        self.assertEqual([path for path in lint.exempt_files(root) if not (root / path).is_file()], [])
