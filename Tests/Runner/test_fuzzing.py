"""The fuzzer's package is built only on demand, so this checks that it still has what its sources import."""

import re
import unittest

import fuzzing
from main import ROOT


class FuzzPackageTests(unittest.TestCase):
    def test_every_imported_module_is_linked_and_declared(self):
        package = ROOT / fuzzing.PACKAGE
        manifest = (package / "Package.swift").read_text()
        own = {path.name for path in ROOT.glob("Sources/*/*") if path.is_dir()}
        for folder in (package / "Sources").iterdir():
            self.assertTrue(folder.is_dir() and f'"{folder.name}"' in manifest, folder.name)
            for file in folder.rglob("*.swift"):
                for name in own.intersection(re.findall(r"^(?:\S+ )?import (\w+)$", file.read_text(), re.MULTILINE)):
                    self.assertTrue((package / "Sources" / name).is_dir(), f"{file} imports {name}")
