"""Tests of the records from which the scenarios resume."""

import tempfile
import unittest
from pathlib import Path

from passes import Passes
from results import Result

JOURNEY = "test_journeys.py::test_main[a/b]"
CELLS = ["cells/test_a.py::test_one", "cells/test_b.py::test_two"]
EDGE = "edges/test_a.py::test_one"


class PassesTests(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for subject in ("cells", "edges"):
            (self.folder / subject).mkdir()
            (self.folder / subject / "script.py").write_text("1")

    def passes(self):
        return Passes(self.folder / "records", self.folder, [JOURNEY, *CELLS, EDGE])

    def record(self, statuses):
        self.passes().record([Result(name, status) for name, status in statuses.items()])

    def test_a_subject_passes_only_as_a_whole_and_in_one_run(self):
        self.record({JOURNEY: "passed", CELLS[0]: "passed", EDGE: "passed"})
        self.assertEqual(self.passes().pending, [JOURNEY, *CELLS])
        self.record({CELLS[0]: "failed", CELLS[1]: "passed"})
        self.assertEqual(self.passes().pending, [JOURNEY, *CELLS])
        self.record(dict.fromkeys(CELLS, "passed"))
        self.assertEqual(self.passes().pending, [JOURNEY])
        self.assertEqual([file.read_text() for file in self.folder.glob("records/cells-*.failed")], [f"{CELLS[0]}\n"])

    def test_a_changed_subject_runs_again(self):
        self.record(dict.fromkeys([*CELLS, EDGE], "passed"))
        (self.folder / "edges/script.py").write_text("2")
        (self.folder / "cells/__pycache__").mkdir()
        (self.folder / "cells/__pycache__/script.pyc").write_text("1")
        self.assertEqual(self.passes().pending, [JOURNEY, EDGE])
        self.assertEqual(self.passes().reused, ["cells"])
