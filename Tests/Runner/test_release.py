"""deploy/release in a scratch repository, with stand-ins for the checks and the toolchain."""

import fcntl
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# A stand-in logs its step, and runs $ACTION if $AT names that step.
STEP = '#!/bin/bash -e\nstep() { echo "$1" >>.build/calls; [ "$1" != "${AT:-}" ] || eval "$ACTION"; }\n'
BUILD = """
install_system() { :; }
products() { echo "$root/.build"; }
build_program() { (cd "$root" && .build/bin/compile); }
build_optimized_program() { build_program && install -D "$root/.build/busbar" "$optimized_program"; }
"""
FILES = {
    ".ci/run": STEP + '[ -z "${BUSBAR_BINARY:-}" ]; step ci',
    ".gitignore": ".build*/\nPackage.resolved\ndist/\n",
    ".build/bin/compile": STEP + "step build; cp Sources/program .build/busbar",
    ".build/bin/dpkg-query": "#!/bin/sh\ncat .build/packages",
    ".build/bin/id": "#!/bin/sh\necho 0",
    ".build/packages": "installed libssl3 1\n",
    ".build-tools/helm/bin/helm": "#!/bin/sh\n",
    ".build-tools/releases/former/busbar": "1",
    ".build-tools/rocksdb/lib/library": "1",
    "LICENSE": "",
    "Package.resolved": '"revision" : "1"\n',
    "Sources/Node/NodeSettings/Release.swift": 'static let version: String = "1.0.0"\n',
    "Sources/program": "#!/bin/sh\necho 1.0.0\n",
    "Tests/Runner/last-release.txt": "last\n",
    "deploy/bench": STEP + '[ "$1" = regression ]; [ -x "$BUSBAR_BINARY" ]; step speed',
    "deploy/chart/Chart.yaml": "version: 1.0.0\nappVersion: 1.0.0\n",
    "deploy/manifests": STEP + "step chart",
    "deploy/package": STEP + '[ "$1" != --check ] || step packages',
    "deploy/test": STEP + """case $* in
        "EndToEnd --long --exclusive only"*) [ -x "$BUSBAR_BINARY" ]; step exclusive ;;
        "EndToEnd --long --exclusive skip --gate"*) [ -x "$BUSBAR_BINARY" ]; step scenarios ;;
        "--soak 10") [ -x "$BUSBAR_BINARY" ]; step soak ;;
        --slices) if [ -e .build/stale ]; then echo "fuzz: NOT RUN"; exit 1; else echo "fuzz: passed"; fi ;;
        *) exit 2 ;;
    esac""",
    "docs/changelog.md": "## 1.0.0\n",
    **{f".build/bin/{name}": "#!/bin/sh\necho 1" for name in ("swift", "clang", "python3", "node", "helm", "promtool", "terraform")},
}
STEPS = ["chart", "ci", "build", "speed", "exclusive", "scenarios", "soak", "packages"]
OF_PROGRAM = ["speed", "exclusive", "scenarios", "soak", "packages"]
RECORDS = ".build-tools/release-records"


class ReleaseTests(unittest.TestCase):
    def setUp(self):
        self.tree = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {"PATH": f"{self.tree}/.build/bin:/usr/bin:/bin"}
        for name in ("deploy/release", "deploy/lib/records.sh", "Tests/Runner/steps.sh"):
            self.write(name, (ROOT / name).read_text())
        self.write("deploy/lib/common.sh", (ROOT / "deploy/lib/common.sh").read_text() + BUILD)
        for name, text in FILES.items():
            self.write(name, text)
        self.call("git", "init")
        self.commit()
        self.call("git", "tag", "last")
        self.last = f".build-tools/releases/{self.call('git', 'rev-parse', 'HEAD').strip()}/busbar"

    def write(self, name, text):
        path = self.tree / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def call(self, *words, succeeds=True, **variables):
        command = ["setsid", "--wait", "env", "--default-signal", *words]
        done = subprocess.run(command, cwd=self.tree, env=self.environment | variables, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode == 0, succeeds, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def commit(self):
        self.call("git", "add", "--all")
        self.call("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--message=test")

    def release(self, *options, **keywords):
        """Returns the steps that ran."""
        self.write(".build/calls", "")
        shutil.rmtree(self.tree / "dist", ignore_errors=True)
        self.output = self.call("deploy/release", *options, **keywords)
        return (self.tree / ".build/calls").read_text().split()

    def pending(self, *options, **variables):
        self.assertEqual(self.release("--status", *options, **variables), [])
        return [name for name in STEPS if f"{name}: NOT RUN" in self.output]

    def test_status_writes_nothing(self):
        self.assertEqual(self.pending(), STEPS)
        self.assertFalse((self.tree / ".build-tools/release-records").exists())

    def test_a_slower_build_is_no_release(self):
        self.assertEqual(self.release(AT="speed", ACTION="false", succeeds=False), STEPS)
        self.assertFalse((self.tree / "dist").exists())

    def test_speed_is_compared_again_with_another_program_of_the_last_release(self):
        self.write("docs/changelog.md", "## 1.0.0\nMore.\n")
        self.commit()
        self.write(self.last, "1")
        self.release()
        self.write(self.last, "2")
        self.assertEqual(self.pending(), ["speed", "scenarios", "soak"])

    def test_the_optimized_program_of_the_last_release_is_built_once(self):
        self.call("git", "add", "--force", ".build/bin/compile")
        self.commit()
        command = ["Tests/Runner/steps.sh", "keep_release", "HEAD"]
        folder = self.tree / ".build-tools/releases" / self.call("git", "rev-parse", "HEAD").strip()
        self.call(*command)
        self.assertEqual(self.call(folder / "busbar"), "1.0.0\n")
        shutil.rmtree(folder / "busbar.source")
        self.call(*command)
        self.assertEqual(os.listdir(folder), ["busbar"])

    def test_a_release_that_had_a_profile_is_built_with_one_again(self):
        self.write("deploy/optimize", '#!/bin/bash -e\ncd "${0%/*}/.."; install -D Sources/program .build/optimized/busbar; echo optimizing')
        self.commit()
        self.assertIn("optimizing", self.call("Tests/Runner/steps.sh", "keep_release", "HEAD"))
        self.assertEqual(self.call(f".build-tools/releases/{self.call('git', 'rev-parse', 'HEAD').strip()}/busbar"), "1.0.0\n")

    def test_a_run_goes_on_after_failures_lists_them_and_resumes_with_them(self):
        self.write("docs/changelog.md", "## 0.9.0\n")
        self.commit()
        action = r"printf '==> Skipped\n  c: no\n\n==> Failed\n  a: lost\n  b: late\n\n0 passed\n'; false"
        self.assertEqual(self.release(AT="scenarios", ACTION=action, succeeds=False), STEPS)
        self.assertRegex(self.output, r"scenarios: FAILED on \S+ at commit \w{8} in \d+ s\n    a: lost\n    b: late\n")
        self.assertIn("these checks failed: version scenarios\n", self.output)
        self.assertFalse((self.tree / "dist").exists())
        self.assertEqual(self.release("--skip", "version", "--status"), [])
        self.assertIn("scenarios: NOT RUN (it failed on ", self.output)
        (self.tree / ".build/busbar").unlink()
        self.assertEqual(self.release("--skip", "version"), ["scenarios"])
        times = (self.tree / RECORDS / "times.txt").read_text()
        self.assertEqual(re.findall(r"^scenarios: (\w+) .* in \d+ s$", times, re.MULTILINE), ["FAILED", "passed"])
        self.assertIn("earlier attempt of scenarios: FAILED", (self.tree / "dist/release/checks.txt").read_text())

    def test_a_check_ends_at_its_first_failed_command(self):
        self.release("--only", "chart", AT="chart", ACTION="false", succeeds=False)
        self.assertIn("chart: FAILED", self.output)

    def test_the_list_of_checks_names_the_commit_and_time_of_each_result(self):
        self.release()
        first = self.call("git", "rev-parse", "--short=8", "HEAD").strip()
        self.write("README.md", "new")
        self.commit()
        second = self.call("git", "rev-parse", "--short=8", "HEAD").strip()
        self.release()
        text = (self.tree / "dist/release/checks.txt").read_text()
        commits = dict(re.findall(r"^(\S+): passed on \S+ at commit (\w+) in \d+ s$", text, re.MULTILINE))
        self.assertEqual(commits, dict.fromkeys(STEPS, second) | dict.fromkeys(["version", "chart", "build", "speed"], first))
        self.assertIn("\n[slices]\nfuzz: passed\n", text)
        self.assertNotIn("TRIAL", text)

    def test_a_recorded_pass_of_ci_counts_only_at_its_commit(self):
        self.release("--only", "ci", AT="ci", ACTION="false", succeeds=False)
        os.utime(self.tree / RECORDS / "ci.failed", (0, 0))
        self.write(f".build-tools/ci-passes/{self.call('git', 'rev-parse', 'HEAD').strip()}", "on some day\n")
        self.assertEqual(self.release(), [step for step in STEPS if step != "ci"])
        self.assertIn("ci: passed on some day\n", (self.tree / "dist/release/checks.txt").read_text())
        self.write("README.md", "new")
        self.commit()
        self.assertEqual(self.release("--only", "ci", BUSBAR_BINARY="other"), ["ci"])

    def test_a_release_needs_the_slices_even_if_all_its_steps_have_passed(self):
        self.release()
        self.write(".build/stale", "")
        self.assertEqual(self.release(succeeds=False), [])
        self.assertRegex(self.output, r"(?s)fuzz: NOT RUN.*since the feature freeze")
        self.assertFalse((self.tree / "dist").exists())
        self.assertEqual(self.pending(), [])
        self.assertIn("fuzz: NOT RUN", self.output)

    def test_a_trial_needs_no_slices_and_is_marked(self):
        self.write(".build/stale", "")
        self.write("docs/changelog.md", "## Unreleased\n## 1.0.0\n")
        self.commit()
        self.assertEqual(self.release("--trial"), STEPS)
        self.assertIn("TRIAL, not a release", self.output)
        self.assertEqual(os.listdir(self.tree / "dist"), ["trial"])
        self.assertRegex((self.tree / "dist/trial/checks.txt").read_text(), r"(?s)^TRIAL.*fuzz: NOT RUN")
        self.assertEqual(os.listdir(self.tree / ".build-tools/releases"), ["former"])
        (self.tree / ".build/stale").unlink()
        self.assertEqual(self.release(succeeds=False), [])
        self.assertIn("these checks failed: version\n", self.output)

    def test_speed_and_exclusive_have_the_machine_for_themselves(self):
        for step in ("speed", "exclusive", "scenarios"):
            probes = f"for mode in shared exclusive; do flock -n --$mode {RECORDS}/machine.lock echo free for $mode || :; done"
            self.release("--only", step, AT=step, ACTION=probes)
            self.assertEqual(re.findall(r"free for (\w+)", self.output), ["shared"] if step == "scenarios" else [])

    def test_a_check_waits_for_the_machine(self):
        self.write(f"{RECORDS}/machine.lock", "")
        command = ["deploy/release", "--only", "ci"]
        lock = self.enterContext((self.tree / RECORDS / "machine.lock").open())
        fcntl.flock(lock, fcntl.LOCK_EX)
        with subprocess.Popen(command, cwd=self.tree, env=self.environment, stdout=subprocess.PIPE, text=True) as process:
            has_waited = any("ci waits" in line for line in process.stdout)
            has_run = (self.tree / ".build/calls").exists()
            lock.close()
            output = process.stdout.read()
        self.assertEqual([has_waited, has_run, process.returncode], [True, False, 0], output)

    def test_an_interrupted_check_has_not_passed(self):
        for name in ("INT", "TERM", "HUP"):
            self.assertEqual(self.release(AT="chart", ACTION=f"kill -{name} 0", succeeds=False), ["chart"])
            self.assertIn(f"Not passed: {' '.join(STEPS)}\n", self.output)

    def test_a_failed_build_does_not_keep_an_older_program(self):
        self.write(".build/busbar", "older")
        self.assertEqual(self.release(AT="build", ACTION="false", succeeds=False), [step for step in STEPS if step not in OF_PROGRAM])
        self.assertIn("soak: NOT RUN (the program must be built first)", self.output)
        self.assertEqual(self.pending(), ["build", *OF_PROGRAM])

    def test_a_file_repeats_only_the_steps_that_can_read_it(self):
        self.release()
        cases = {
            "docs/quickstart.md": [], "Tests/EndToEnd/lib/a.py": [], "deploy/debian/new": [], "deploy/chart/new": ["chart"],
            "Tests/EndToEnd/lib/a.c": ["speed"], "Tests/Benchmarks/load": ["build", "speed"], "unknown": ["build", "speed"],
        }
        for name, repeated in cases.items():
            self.write(name, "new")
            self.assertCountEqual(self.pending(), [*repeated, "ci", *STEPS[4:]], name)
            (self.tree / name).unlink()

    def test_a_changed_command_repeats_only_its_step(self):
        self.release()
        self.write("deploy/release", (ROOT / "deploy/release").read_text().replace("deploy/bench regression", "deploy/bench regression --json"))
        self.assertEqual(self.pending(), ["ci", *STEPS[3:]])
        self.assertEqual(re.findall(r"(\w+): NOT RUN \(settings changed", self.output), ["speed"])

    def test_a_changed_dependency_invalidates_passes(self):
        self.release(AT="soak", ACTION="echo installed chromium 1 >>.build/packages")
        self.assertEqual(self.pending(), [])
        for name, expected in {
            ".build/bin/swift": STEPS,
            ".build/packages": STEPS,
            ".build-tools/rocksdb/lib/library": STEPS,
            ".build-tools/release-records/program/busbar": ["build", *OF_PROGRAM],
            ".build-tools/releases/former/busbar": ["scenarios", "soak"],
            "Package.resolved": STEPS,
            "Sources/program": STEPS[1:],
        }.items():
            former = (self.tree / name).read_text()
            self.write(name, former.replace("1", "2"))
            self.assertEqual(self.pending(), expected, name)
            self.write(name, former)

    def test_options_and_variables_are_inputs(self):
        self.release("--allow-skip", "Vault")
        self.assertEqual(self.pending(), ["exclusive", "scenarios"])
        self.assertEqual(self.pending(BUSBAR_ROUNDS="1"), STEPS)
        self.write(".build/other", FILES["Sources/program"] + "# other")
        self.assertEqual(self.release("--allow-skip", "Vault", "--program", ".build/other"), OF_PROGRAM)

    def test_a_pass_is_not_recorded_after_a_change_during_the_check(self):
        for action, succeeds in {"echo installed libssl3 2 >.build/packages": True, "echo more >LICENSE": False}.items():
            self.release("--skip", ",".join(["ci", *OF_PROGRAM]), AT="chart", ACTION=action, succeeds=succeeds)
            self.assertFalse((self.tree / ".build-tools/release-records/chart").exists())

    def test_a_skipped_check_has_not_passed(self):
        self.assertEqual(self.release("--skip", "scenarios,soak", "--skip", "packages"), STEPS[:5])
        self.assertIn("scenarios: SKIPPED", self.output)
        self.assertEqual(self.pending(), STEPS[5:])

    def test_one_release_runs_at_a_time(self):
        self.write(".build-tools/release-records/lock", "")
        with (self.tree / ".build-tools/release-records/lock").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertEqual(self.release(succeeds=False), [])
        self.assertIn("another release", self.output)

    def test_single_checks_are_recorded_and_make_no_release(self):
        self.assertEqual(self.release("--only", "ci"), ["ci"])
        self.assertEqual(self.release("--only", "soak,packages"), ["build", "soak", "packages"])
        self.assertEqual(self.release("--only", "build"), [])
        self.assertIn("Not passed: version chart speed exclusive scenarios\n", self.output)
        self.assertFalse((self.tree / "dist").exists())
        self.assertEqual(self.release(), ["chart", "speed", "exclusive", "scenarios"])

    def test_only_different_checks_overlap(self):
        self.release("--only", "build")
        for other, succeeds in {"--only ci": True, "--only soak": False, "": False}.items():
            (self.tree / ".build-tools/release-records/soak").unlink(missing_ok=True)
            steps = self.release("--only", "soak", AT="soak", ACTION=f"env -u AT -u BUSBAR_BINARY deploy/release {other}", succeeds=succeeds)
            self.assertEqual(steps, ["soak", "ci"] if succeeds else ["soak"])
            self.assertEqual("another release" in self.output, not succeeds)

    def test_a_wrong_selection_runs_nothing(self):
        for options in ("--only test", "--only soak --skip ci", "--skip build", "--skip slices", "--only build --program Sources/program"):
            self.assertEqual(self.release(*options.split(), succeeds=False), [])

    def test_upgrade_tests_get_the_released_program(self):
        self.release("--skip", "chart,ci,soak,packages")
        self.call("Tests/Runner/steps.sh", "build_release", "HEAD", self.tree / ".build/last/busbar")
        self.assertEqual(self.call(".build/last/busbar"), "1.0.0\n")
        self.assertEqual(os.listdir(self.tree / ".build/last"), ["busbar"])

    def test_a_former_release_is_built_once(self):
        build = f'build() {{ echo building; install -D "$root/Sources/program" "$root/.build/debug/busbar"; }}\n{BUILD}'
        self.write("deploy/lib/common.sh", (ROOT / "deploy/lib/common.sh").read_text() + build)
        self.commit()
        command = ["Tests/Runner/steps.sh", "build_release", "HEAD", self.tree / ".build/last/busbar"]
        self.assertIn("building", self.call(*command))
        self.assertNotIn("building", self.call(*command))
