"""Which change voids which result, in a small repository and in this one."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from dependencies import Dependencies, digests_of

ROOT = Path(__file__).resolve().parents[2]
# Not written out, because a test of the repository requires every page that is named here to exist.
DOCS = "docs"
E2E = "Tests/EndToEnd"
FILES = {
    "Package.swift": "",
    "Sources/Cores/Base/Base.swift": "",
    "Sources/Cores/Parser/Parser.swift": "package import Base\n",
    "Sources/Cores/Store/Store.swift": "",
    "Tests/Cores/ParserTests/A.swift": f'@testable import Parser\n// {DOCS}/cited.md\nread("{DOCS}/swift/\\(name).md", "grammar")\n',
    "Tests/Cores/StoreTests/A.swift": f'import Store\nimport Helper\nread("{E2E}/cells/shapes.json")\n',
    "Tests/Support/Helper/A.swift": "",
    "Tests/RepositoryTests/A.swift": "",
    "Tests/Fuzz/Inputs/ParserFuzzer/1": "",
    "Tests/Fuzz/Inputs/OtherFuzzer/1": "",
    f"{E2E}/cells/test_a.py": 'def test_one(w):\n    w.script("one.py")\n\n\ndef test_two(w):\n    w.script("two.py", "second")\n',
    f"{E2E}/cells/one.py": f'"""As {DOCS}/cited.md says."""\nimport helper\nimport runbook\n',
    f"{E2E}/cells/two.py": f'read(f"{DOCS}/tutorials/{{name}}.md")\n',
    f"{E2E}/cells/helper.py": "",
    f"{E2E}/cells/shapes.json": "",
    f"{E2E}/edges/test_a.py": f'def test_any():\n    read(f"{DOCS}/tutorials/{{choose()}}.md")\n',
    f"{E2E}/lib/runbook.py": f'read("{DOCS}/runbook.md")\n',
    f"{E2E}/lib/soak_run.py": 'recipe("soaking.md")\n',
    f"{E2E}/soak/soak.py": 'import_module("soak_run")\n',
    **{f"{DOCS}/{name}.md": "" for name in ("cited", "runbook", "soaking", "swift/grammar", "swift/other", "tutorials/first", "tutorials/second")},
}
ONE, TWO, ANY = "cells/test_a.py::test_one", "cells/test_a.py::test_two[a/b]", "edges/test_a.py::test_any"
SCRIPTS = [ONE, TWO, ANY, "soak test"]
FUZZERS = ["ParserFuzzer", "OtherFuzzer"]
TESTS = [*SCRIPTS, "ParserTests", "StoreTests", *FUZZERS]


def make_repository(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    subprocess.run(["git", "init", "--quiet"], cwd=root, check=True)


class DependencyTests(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        make_repository(self.root, FILES)
        (self.root / "Tests/Fuzz/Parser").symlink_to("../../Sources/Cores/Parser")

    def expect(self, cases):
        """Changes or adds each file, and compares what that voids. The tests of the repository read every file."""
        names = [*TESTS, "RepositoryTests"]
        for path, expected in cases.items():
            before = digests_of(self.root, names)
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            with (self.root / path).open("a") as file:
                file.write("\n")
            after = digests_of(self.root, names)
            self.assertEqual([name for name in names if before[name] != after[name]], [*expected, "RepositoryTests"], path)

    def test_a_page_voids_the_tests_that_read_it(self):
        self.expect({
            f"{DOCS}/changelog.md": [], f"{DOCS}/cited.md": [], "README.md": [], f"{DOCS}/runbook.md": [ONE], f"{DOCS}/soaking.md": ["soak test"],
        })

    def test_a_computed_name_stands_for_the_pages_that_the_test_names_or_else_for_all(self):
        self.expect({
            f"{DOCS}/tutorials/second.md": [TWO, ANY], f"{DOCS}/tutorials/first.md": [ANY],
            f"{DOCS}/swift/grammar.md": ["ParserTests"], f"{DOCS}/swift/other.md": [],
        })

    def test_a_script_voids_the_tests_that_run_it(self):
        self.expect({
            f"{E2E}/cells/one.py": [ONE], f"{E2E}/cells/helper.py": [ONE], f"{E2E}/cells/two.py": [TWO], f"{E2E}/cells/new.py": [],
            f"{E2E}/cells/test_a.py": [ONE, TWO], f"{E2E}/cells/shapes.json": [ONE, TWO, "StoreTests"], f"{E2E}/soak/soak.py": ["soak test"],
        })

    def test_the_libraries_void_every_scenario(self):
        self.expect({f"{E2E}/{name}": SCRIPTS for name in ("lib/new.c", "lib/runbook.py", "conftest.py", "pytest.ini")})

    def test_a_module_voids_what_is_built_from_it(self):
        self.expect({
            "Sources/Cores/Base/Base.swift": [*SCRIPTS, "ParserTests"], "Sources/Cores/Store/New.swift": [*SCRIPTS, "StoreTests"],
            "Sources/Cores/Parser/Parser.swift": [*SCRIPTS, "ParserTests", *FUZZERS], "Tests/Support/Helper/A.swift": ["StoreTests"],
            "Tests/Cores/ParserTests/B.swift": ["ParserTests"], "Tests/Fuzz/Inputs/ParserFuzzer/2": ["ParserFuzzer"],
        })

    def test_an_unknown_file_voids_everything(self):
        self.expect({"Package.swift": TESTS, "unknown": TESTS, "Tests/Runner/main.py": TESTS, "Tests/Runner/test_new.py": []})

    def test_the_scenarios_of_this_repository_are_told_apart(self):
        dependencies = Dependencies(ROOT)
        backup = dependencies.files_of("backups/test_backups.py::test_a_node_is_restored_from_a_backup_and_drained")
        self.assertIn(f"{E2E}/backups/backup.py", backup)
        self.assertNotIn(f"{E2E}/backups/promotion.py", backup)
        for files in (backup, *map(dependencies.files_of, ("soak test", "BusbarTests", "SimulationTests", "PolicyFuzzer"))):
            self.assertNotIn(f"{DOCS}/changelog.md", files)
        self.assertIn(f"{DOCS}/reference/admin-api.md", dependencies.files_of("BusbarTests"))
