"""The phases of deploy/test, in order. A failure stops only the phases that need its result."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

import fuzzing
import lint
import processes
import records
import sanitizers
from execution import Executor
from options import Options, parse
from results import Report, Result
from scenarios import Pytest
from selection import (
    END_TO_END,
    batches_of,
    matching,
    name_of,
    swift_targets,
    target_of,
)
from slices import GATE_MARKERS, Kind, gate_of
from tiers import CORE_TARGETS, Tier, left_out_by_core

ROOT: Path = Path(__file__).resolve().parents[2]
TOOLS: Path = ROOT / ".build-tools"
STEPS: Path = ROOT / "Tests/Runner/steps.sh"
SCENARIOS: Path = ROOT / "Tests/EndToEnd"
CORES: int = len(os.sched_getaffinity(0))
# Scenarios wait much of their time, and each has several nodes in memory.
SCENARIO_WORKERS: int = min(2 * CORES, 12)
PROGRAM: list[str] = [f"{ROOT}/.build/debug/busbarPackageTests.xctest", "--testing-library", "swift-testing"]
BENCHMARK_BUILD: list[str] = ["build", "debug", "--package-path", "Tests/Benchmarks"]
# Upgrades start from this commit.
LAST_RELEASE: str = (ROOT / records.LAST_RELEASE).read_text().strip()


def backtrace_options() -> str:
    """A release has a static runtime, which cannot find the toolchain's backtracer, and would say so at each start."""
    options = "enable=yes,interactive=no,threads=all,symbolicate=fast"
    if swift := shutil.which("swift"):
        backtracer = Path(swift).resolve().parents[1] / "libexec/swift/linux/swift-backtrace"
        if backtracer.is_file():
            return f"{options},swift-backtrace={backtracer}"
    return "enable=no" if os.environ.get("BUSBAR_BINARY") else options


class Run:
    def __init__(self, options: Options) -> None:
        self.options: Options = options
        self.report: Report = Report()
        # The environment of the tests. Builds get the caller's, so that SwiftPM's caches stay valid.
        self.environment: dict[str, str] = {**os.environ, "BUSBAR_LONG": "1" if options.long else "0"}
        self.environment.setdefault("SWIFT_BACKTRACE", backtrace_options())
        is_slow = options.long or options.filter or options.swift_arguments or options.sanitize
        self.timeout: int = options.timeout or (3600 if is_slow else 600)
        self.is_building: bool = False

    @contextlib.contextmanager
    def phase(self, name: str) -> Iterator[None]:
        print(f"\n==> Phase: {name}")
        started = time.monotonic()
        try:
            with self.attempt(name):
                yield
        finally:
            self.report.phase_seconds[name] = time.monotonic() - started

    @contextlib.contextmanager
    def attempt(self, name: str) -> Iterator[None]:
        try:
            yield
        except (OSError, subprocess.SubprocessError) as error:
            self.fail(name, str(error))

    def fail(self, name: str, reason: str) -> None:
        self.report.results.append(Result(name, "failed", reason))

    def command(self, name: str, *words: str | Path) -> bool:
        if not self.is_building:
            return self.succeeded(name, subprocess.call(words))
        # In one piece, so that the lines of the build do not tear it apart.
        with tempfile.TemporaryFile() as log:
            status = subprocess.call(words, stdout=log, stderr=log)
            log.seek(0)
            print(log.read().decode(errors="replace"), end="")
        return self.succeeded(name, status)

    def succeeded(self, name: str, status: int) -> bool:
        if status:
            self.fail(name, f"exit status {status}")
        return status == 0

    def step(self, *words: str) -> bool:
        """Calls a function of steps.sh."""
        return self.command(" ".join(words), STEPS, *words)

    def in_slice(self, tests: list[str]) -> list[str]:
        """Leaves out the tests of other slices. The source location of a Swift test does not count."""
        return [test for test in tests if not self.options.slice or self.options.slice.includes(name_of(test))]

    def require_selection(self) -> None:
        if not self.report.results:
            self.fail("selection", "no test matches")

    def run(self) -> None:
        self.run_phases()
        self.conclude()

    def run_phases(self) -> None:
        options = self.options
        if options.lint:
            with self.phase("script checks"):
                self.check_scripts()
            return
        with self.phase("system packages"):
            if not self.step("install_system"):
                return
        if options.soak:
            self.run_soak_test()
            return
        if options.fuzz:
            self.run_fuzzers(options.fuzz)
            return
        if options.slice and options.slice.kind is Kind.BENCHMARKS:
            with self.phase("build"):
                if self.step(*BENCHMARK_BUILD):
                    self.report.results.append(Result("benchmark build", "passed"))
            return
        with self.shifted_clock():
            if options.sanitize:
                self.run_with_sanitizers()
            elif options.swift_arguments:
                self.run_swift_test()
            else:
                self.run_tests()
        if options.long and options.selects_everything and not options.sanitize:
            with self.phase("benchmark and fuzz builds"):
                self.step(*BENCHMARK_BUILD)
                self.step(*fuzzing.BUILD)

    def conclude(self) -> None:
        """Also follows an interruption, which keeps the results so far."""
        options = self.options
        if os.environ.get("CI", "").lower() in ("true", "1") and not options.lint:
            expected = ["BUSBAR_CLOCK_AHEAD_DAYS", "BUSBAR_JSONATA_CASES"] if options.long else ["--long"]
            self.report.fail_skips(expected + options.allow_skip)

    def check_scripts(self) -> None:
        with self.attempt("script checks"):
            self.step("install_packages", "git")
            checks = {"runner tests": [sys.executable, "-B", "-m", "unittest", "discover", "-b", "-s", "Tests/Runner"]}
            checks["swift format"] = [str(STEPS), "check_formatting"]
            checks["swift style"] = [sys.executable, "-B", "Tests/Runner/swift_style.py"]
            if self.step("install_python_tools", "lint"):
                checks |= {name: [f"{TOOLS}/lint/bin/{name}", *words] for name, words in lint.commands(ROOT).items()}
            if self.step("install_web_linters"):
                web, biome = "Sources/Node/WebConsole/web", f"{TOOLS}/biome/bin/biome"
                checks["tsc"] = ["node", f"{TOOLS}/typescript/usr/share/nodejs/typescript/lib/tsc.js", "--project", web]
                if os.path.exists(biome):
                    checks["biome"] = ["env", "-C", web, biome, "ci", "--error-on-warnings"]
                else:
                    self.report.results.append(Result("biome", "skipped", reason="install micromamba to get Biome"))
            for name, words in checks.items():
                if self.command(name, *words):
                    self.report.results.append(Result(name, "passed"))

    def build_program_beside(self, work: Callable[[], None]) -> bool:
        """Builds the program, and does other work meanwhile. Returns whether the build succeeded."""
        if self.options.skip_build or self.environment.get("BUSBAR_BINARY"):
            work()
            return True
        with subprocess.Popen([STEPS, "build", "debug", "--product", "busbar"]) as build:
            try:
                self.is_building = True
                work()
                return self.succeeded("build", build.wait())
            finally:
                self.is_building = False
                if build.poll() is None:
                    processes.signal_family(build.pid, signal.SIGKILL)

    def pytest(self, environment: dict[str, str]) -> Pytest:
        return Pytest(TOOLS / "python/bin/python3", SCENARIOS, environment, self.options.timeout)

    def run_tests(self) -> None:
        """The scenarios start as soon as the program links. The Swift tests are built and run beside them."""
        options = self.options
        scenarios: list[str] = []
        is_built: bool = not options.has_scenarios
        if options.no_scenarios:
            self.report.left_out = ["the end-to-end scenarios: run deploy/test EndToEnd"]
        if options.has_scenarios:
            with self.phase("build of the program, beside the tools"):
                is_built = self.build_program_beside(lambda: scenarios.extend(self.prepare_scenarios(options.tier.value)))
        if not is_built:
            scenarios.clear()
        exclusive: list[str] = []
        if options.long and scenarios:
            self.build_for_long_scenarios(scenarios)
            exclusive = self.take_exclusive(scenarios)
        with contextlib.ExitStack() as running:
            running.enter_context(self.pytest(self.environment).running(scenarios, SCENARIO_WORKERS, self.report))
            if options.selects_everything and options.tier is not Tier.CORE:
                with self.phase("linters"):
                    self.check_scripts()
            if is_built and options.has_swift_tests:
                self.run_swift_tests()
            if scenarios:
                with self.phase("scenarios that are still running"):
                    running.close()
        if exclusive:
            with self.phase("scenarios that run alone"), self.pytest(self.environment).running(exclusive, 1, self.report):
                pass
        self.require_selection()

    def take_exclusive(self, scenarios: list[str]) -> list[str]:
        """Removes the scenarios that need the machine for themselves, and returns them."""
        exclusive: list[str] = []
        with self.attempt("scenarios that run alone"):
            exclusive = [scenario for scenario in self.pytest(self.environment).collect("exclusive") if scenario in scenarios]
        for scenario in exclusive:
            scenarios.remove(scenario)
        return exclusive

    def run_swift_tests(self) -> None:
        options = self.options
        executor = Executor(PROGRAM, self.environment, self.timeout)
        tests: list[str] = []
        with self.phase("build of the Swift tests"):
            self.install_tools_of_swift_tests()
            if not (options.skip_build or self.step("build", "debug", "--build-tests")):
                return
            built: list[str] = executor.list_tests()
            wanted: set[str] = set(filter(options.tier.includes, options.targets or [*swift_targets(ROOT), *map(target_of, built)]))
            if missing := wanted - {END_TO_END, *map(target_of, built)}:
                self.fail("selection", f"the build has no tests of {', '.join(sorted(missing))}")
            tests = self.in_slice(matching([test for test in built if target_of(test) in wanted], options.filter, options.skip))
        with self.phase("Swift tests"):
            executor.run_batches(batches_of(tests), CORES + 1, self.report)

    def prepare_scenarios(self, marker: str) -> list[str]:
        """Selects the scenarios, and installs the programs that they run."""
        options = self.options
        with self.attempt("scenarios"):
            if not self.step("install_python_tools", "python"):
                return []
            pytest: Pytest = self.pytest(self.environment)
            scenarios: list[str] = matching(pytest.collect(marker), options.filter, options.skip)
            rest: list[str] = pytest.collect(Tier.REST.value)
            if options.selects_everything and not scenarios:
                self.fail("selection", "no scenario matches")
            if options.exclusive:
                exclusive: list[str] = pytest.collect("exclusive")
                scenarios = [scenario for scenario in scenarios if (scenario in exclusive) == (options.exclusive == "only")]
            if options.gate or (options.slice and options.slice.kind is Kind.SCENARIOS):
                gate: list[str] = gate_of(scenarios, pytest.collect(GATE_MARKERS))
                scenarios = [scenario for scenario in scenarios if (scenario in gate) == options.gate]
            scenarios = self.in_slice(scenarios)
            if marker == Tier.CORE.value:
                self.report.left_out = left_out_by_core(sorted(swift_targets(ROOT)), len(rest))
            if set(scenarios) & set(rest):
                self.install_tools()
            return scenarios
        return []

    def run_swift_test(self) -> None:
        if self.options.has_scenarios:
            self.report.left_out = ["the end-to-end scenarios: run BUSBAR_BINARY=PROGRAM deploy/test EndToEnd"]
        with self.phase("swift test"):
            self.install_tools_of_swift_tests()
            executor = Executor(["swift", "test"], self.environment, self.timeout)
            self.report.results += executor.run(self.options.for_swift_test)

    def run_with_sanitizers(self) -> None:
        options = self.options
        for kind in options.sanitize:
            with self.preloaded(sanitizers.LIBRARIES.get(kind)), sanitizers.watching(kind, self.report) as variables:
                environment = {**self.environment, **variables}
                if not options.selects_everything and options.has_swift_tests:
                    self.run_sanitized_modules(kind, environment)
                if options.has_scenarios:
                    self.run_sanitized_nodes(kind, environment)
        self.require_selection()

    def run_sanitized_modules(self, kind: str, environment: dict[str, str]) -> None:
        options = self.options
        arguments = [*sanitizers.build_arguments(kind), "-debug-info-format", "none"]
        with self.phase(f"swift test, {kind} sanitizer"):
            self.install_tools_of_swift_tests()
            self.report.results += Executor(["swift", "test"], environment, self.timeout).run(arguments + options.for_swift_test)

    def run_sanitized_nodes(self, kind: str, environment: dict[str, str]) -> None:
        """Sanitized nodes are slow, so one scenario runs at a time."""
        options = self.options
        pytest: Pytest = self.pytest({**environment, "BUSBAR_BINARY": f"{ROOT}/{sanitizers.folder(kind)}/debug/busbar"})
        build: list[str] = ["build", "debug", "--product", "busbar", *sanitizers.build_arguments(kind)]
        with self.phase(f"scenarios, {kind} sanitizer"):
            scenarios: list[str] = self.prepare_scenarios(Tier.ALL.value if options.filter else "sanitized")
            if scenarios and (options.skip_build or self.step(*build)):
                with pytest.running(scenarios, 1, self.report):
                    pass

    def run_fuzzers(self, seconds: int) -> None:
        options = self.options
        names = self.in_slice(matching(fuzzing.names(ROOT), options.filter, options.skip))
        if not names:
            self.fail("selection", "no fuzzer matches")
            return
        with self.phase("build"):
            if not (options.skip_build or self.step(*fuzzing.BUILD)):
                return
        with self.phase("fuzzers"):
            for name in names:
                self.report.results.append(fuzzing.run(ROOT, name, seconds))

    def run_soak_test(self) -> None:
        options = self.options
        with self.phase("build"):
            is_built = options.skip_build or "BUSBAR_BINARY" in os.environ or self.step("build", "debug", "--product", "busbar")
            if not (is_built and self.step("install_python_tools", "python") and self.step("install_mosquitto")):
                return
        assert options.soak is not None
        if options.actions != "recovery":
            self.build_last_release()
            self.soak("soak test", f"--minutes={options.soak}", *([f"--actions={options.actions}"] if options.actions else []))
        if options.slice and options.slice.kind is Kind.SOAK:
            return
        if options.actions in (None, "recovery") and self.step("install_minio"):
            minutes: int = options.soak if options.actions else max(options.soak // 3, 1)
            self.soak("soak test of recoveries", f"--minutes={minutes}", "--actions=recovery", "--bucket=minio")

    def soak(self, name: str, *arguments: str) -> None:
        started: float = time.monotonic()
        words: list[str] = [f"{TOOLS}/python/bin/python3", "-B", "-u", f"{SCENARIOS}/soak/soak.py", *arguments]
        words += [] if self.options.seed is None else [f"--seed={self.options.seed}"]
        with self.phase(name):
            if self.succeeded(name, subprocess.call(words, env=self.environment)):
                self.report.results.append(Result(name, "passed", seconds=time.monotonic() - started))

    def install_tools_of_swift_tests(self) -> None:
        self.step("install_packages", "git")
        if self.options.targets and "BusbarTests" not in self.options.targets:
            return
        self.step("install_python_tools", "python")
        if self.options.long:
            self.step("install_minio")
            self.step("install_seaweedfs")

    def install_tools(self) -> None:
        """Installs the external programs of the scenarios outside the core."""
        names: list[str] = ["moto", "lambda", "cloudevents", "webhooks", "reference", "old-boto3"]
        names += ["celery", "stacks", "recipes", "oidc"] if self.options.long else []
        with self.attempt("test tools"), ThreadPoolExecutor(len(names)) as pool:
            environments: list[Future[bool]] = [pool.submit(self.step, "install_python_tools", name) for name in names]
            self.step("install_packages", "curl", "git", "iproute2")
            self.step("install_function_tools")
            self.step("install_systemd_analyze")
            self.step("install_promtool")
            self.step("install_helm")
            self.step("install_mosquitto")
            self.step("install_reverse_proxies")
            if self.options.long:
                self.step("install_minio")
                self.step("install_seaweedfs")
                self.step("install_vault")
                self.step("install_kubernetes")
                self.step("install_rabbitmq")
                self.step("install_nats")
                self.step("install_old_aws_command")
                self.step("install_postgresql")
                self.step("install_arm64_tools")
                self.step("install_packages", "chromium", "valgrind", "gcc", "libc6-dev")
            self.step("install_tinyproxy")
            for environment in environments:
                environment.result()

    def build_for_long_scenarios(self, scenarios: list[str]) -> None:
        pytest: Pytest = self.pytest(self.environment)
        with self.attempt("programs of the long scenarios"):
            # Some scenarios without the marker do more if they get this program, and a recorded pass must include that.
            if self.options.gate or self.options.slice or set(scenarios) & set(pytest.collect("former_release")):
                self.build_last_release()
            if set(scenarios) & set(pytest.collect("release_build")):
                self.build_for_budgets()

    def build_last_release(self) -> None:
        if self.environment.get("BUSBAR_FORMER_BINARY"):
            return
        program: str = f"{TOOLS}/releases/{LAST_RELEASE}/busbar"
        with self.phase(f"build of the release {LAST_RELEASE}"):
            if self.step("build_release", LAST_RELEASE, program):
                self.environment["BUSBAR_FORMER_BINARY"] = program

    def build_for_budgets(self) -> None:
        if not self.environment.get("BUSBAR_RELEASE_BINARY"):
            with self.phase("release build"):
                if self.options.skip_build or self.step("build_program"):
                    self.environment["BUSBAR_RELEASE_BINARY"] = f"{ROOT}/.build/release/busbar"

    @contextlib.contextmanager
    def shifted_clock(self) -> Iterator[None]:
        """Preloads the library that implements BUSBAR_CLOCK_AHEAD_DAYS into the tests."""
        if days := os.environ.get("BUSBAR_CLOCK_AHEAD_DAYS"):
            print(f"The clock of the tests is {days} days ahead.")
        with self.preloaded(SCENARIOS / "lib/clock.c" if days else None):
            yield

    @contextlib.contextmanager
    def preloaded(self, source: Path | None) -> Iterator[None]:
        """Compiles a library, and preloads it into the tests."""
        former = self.environment
        with tempfile.TemporaryDirectory() as folder:
            library = f"{folder}/library.so"
            if source and self.command(f"{source.stem} library", "clang", "-shared", "-fPIC", "-O2", "-o", library, source):
                # Some tests start programs as another user.
                for path in (folder, library):
                    os.chmod(path, 0o755)
                self.environment = {**former, "LD_PRELOAD": f"{library} {former.get('LD_PRELOAD', '')}".strip()}
            try:
                yield
            finally:
                self.environment = former


def targets_to_build(options: Options) -> list[str]:
    """The targets that Package.swift keeps, with their dependencies; empty for all."""
    if options.tier is Tier.CORE and not (options.soak or options.fuzz or options.sanitize):
        return [*CORE_TARGETS, "busbar"]
    return ["busbar" if target == END_TO_END else target for target in options.targets]


def resolve_program(variable: str, path: str) -> str:
    if not (os.path.isfile(path) and os.access(path, os.X_OK)):
        sys.exit(f"deploy/test: {variable} is {path}, which is not a program")
    return os.path.abspath(path)


def resolve_programs() -> None:
    """Makes the caller's paths absolute, because the tests run in other directories."""
    for name in ("BUSBAR_BINARY", "BUSBAR_RELEASE_BINARY", "BUSBAR_FORMER_BINARY"):
        if path := os.environ.get(name):
            os.environ[name] = resolve_program(name, path)


def record(options: Options, outcome: records.Outcome) -> None:
    """Records the result of a slice, or a pass of CI, if the working tree is still at the commit at which the run began."""
    if records.clean_commit(ROOT) != outcome.commit:
        print("The result is not recorded, because the working tree changed during the run.")
    elif options.slice:
        records.SliceResults(ROOT).record(options.slice, outcome)
        print(f"The result of {options.slice.name} is in {records.SLICE_RESULTS}: commit that file.")
    elif outcome.has_passed and not outcome.settings:
        records.record_ci_pass(ROOT, outcome)


def run_and_record(options: Options, is_ci: bool) -> Report:
    commit: str | None = records.clean_commit(ROOT) if options.slice or is_ci else None
    settings: str = " ".join([*records.changed_settings(), *(f"--allow-skip {text!r}" for text in options.allow_skip)])
    if options.slice:
        print(f"Slice {options.slice.name}" + ("" if commit else ": its result will not be recorded, because the working tree has changes"))
        os.environ.update(options.slice.environment)
    os.environ["BUSBAR_TESTS"] = ",".join(targets_to_build(options))
    started: float = time.monotonic()
    run = Run(options)
    try:
        run.run()
    except KeyboardInterrupt:
        run.conclude()
        run.fail("deploy/test", "interrupted")
        return run.report
    if commit:
        with run.attempt("record of the result"):
            record(options, records.Outcome.now(not run.report.with_status("failed"), commit, time.monotonic() - started, settings))
    return run.report


def main() -> int:
    options = parse(sys.argv[1:], ROOT)
    if options.slices:
        is_ready, text = records.SliceResults(ROOT).report()
        print(text)
        return 0 if is_ready else 1
    resolve_programs()
    os.chdir(ROOT)
    for number in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    report: Report = run_and_record(options, is_ci=sys.argv[1:] == ["--all"] and os.environ.get("CI") == "true")
    print(f"\n{report.summary()}")
    return 1 if report.with_status("failed") else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except records.RecordError as problem:
        sys.exit(f"deploy/test: {problem}")
