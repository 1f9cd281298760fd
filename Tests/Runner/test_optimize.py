"""deploy/lib/optimize.py, with stand-ins for the compilers that record their calls."""

import json
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SCRIPT = ROOT / "deploy/lib/optimize.py"
MODULES = re.findall(r'"(\w+)"', re.search(r"^MODULES.*?= \[(.*?)\]", SCRIPT.read_text(), re.DOTALL | re.MULTILINE)[1])
TOOL = '#!/bin/bash\necho "${0##*/} $*" >>"${0%/*}/../calls"\necho output >"${@: -1}"\n[[ ${FAIL:-nothing} != "${0##*/}" ]]\n'
TRAINING = 'test -f "$0" && touch "$BUSBAR_PROFILES/1.profraw"'


class OptimizeTests(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(suffix=" with a space")))
        self.program = self.folder / "out/busbar"
        for name in ("bin/swiftc", "bin/clang", "bin/llvm-profdata"):
            self.write(name, TOOL).chmod(0o755)
        machine = subprocess.check_output(["uname", "-m"], text=True).strip()
        self.write(f"lib/clang/1/lib/linux/libclang_rt.profile-{machine}.a", "")
        swiftc, manifest, objects = str(self.folder / "bin/swiftc"), "commands:\n", []
        for module in ["Commands", *MODULES, "Cold"]:
            outputs = [str(self.write(f"{module}.build/{name}.o", "")) for name in "ab"]
            arguments = [swiftc, "-module-name", module, "-c", "-output-file-map", "map", "-O", *(["-Onone"] if module == "Commands" else [])]
            manifest += f'  "C.{module}-x86_64-linux-release.module":\n    outputs: {json.dumps(outputs)}\n    args: {json.dumps(arguments)}\n\n'
            objects += outputs
        listing = self.write("objects", "\n".join(f"'{name}'" for name in objects))
        linker = json.dumps([swiftc, "-o", "ordinary", f"@{listing}", "-lz"])
        self.write("release.yaml", f'{manifest}  "C.busbar-x86_64-linux-release.exe":\n    outputs: []\n    args: {linker}\n')

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def optimize(self, training=TRAINING, fail="", error=None):
        """Returns the calls of the compilers."""
        calls = self.write("calls", "")
        command = [sys.executable, "-B", SCRIPT, self.folder, self.program.parent, "/bin/sh", "-c", training]
        done = subprocess.run(command, env={"FAIL": fail}, capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode == 0, self.program.exists()), (not error, not error), done.stderr)
        self.assertIn(error or "", done.stderr)
        return calls.read_text()

    def test_the_modules_exist(self):
        manifest = (ROOT / "Package.swift").read_text()
        self.assertEqual([module for module in MODULES if f'"{module}"' not in manifest], [])

    def test_none_of_them_is_left_unoptimized(self):
        listed = re.search(r"^let coldModules.*?: \[(\".*?)\]", (ROOT / "Package.swift").read_text(), re.DOTALL | re.MULTILINE)[1]
        cold = set(re.findall(r'"(\w+)"', listed))
        self.assertIn("busbar", cold)
        self.assertEqual(cold & set(MODULES), set())

    def test_optimized_objects_replace_those_of_their_modules(self):
        self.assertIn("swiftc -module-name SansIO -O -emit-module-path", self.optimize())
        linked = re.findall(r"(\w+(?:\.build/\w|\.optimized))\.o", (self.folder / "out/optimized.objects").read_text())
        others = ["Cold.build/a", "Cold.build/b", "Commands.build/a", "Commands.build/b"]
        self.assertEqual(linked, [f"{module}.optimized" for module in MODULES] + others, "unoptimized objects come last")

    def test_a_failed_step_leaves_no_program(self):
        self.optimize()
        self.optimize(training="false", error="the training has failed")
        self.optimize(training="true", error="no profile")
        self.optimize(fail="llvm-profdata", error="llvm-profdata has failed")

    def test_the_output_of_a_failed_compiler_is_not_reused(self):
        self.optimize(fail="swiftc", error="swiftc has failed")
        self.assertEqual(self.optimize().count("-emit-ir"), len(MODULES))

    def test_another_manifest_is_refused(self):
        self.write("release.yaml", "commands: {}\n")
        self.optimize(error="no command for busbar")
