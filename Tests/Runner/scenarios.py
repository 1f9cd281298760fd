"""Lists and runs the end-to-end scenarios with pytest, and reads its report."""

import contextlib
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

import processes
from results import Report, Result

NO_TESTS_COLLECTED: int = 5
NOT_RUN: str = "not run"


@dataclass(frozen=True)
class Pytest:
    python: Path
    # The folder with pytest.ini. The IDs of scenarios are relative to it.
    folder: Path
    environment: dict[str, str]
    timeout: int | None = None

    def collect(self, marker: str) -> list[str]:
        command: list[str] = [str(self.python), "-m", "pytest", str(self.folder), "--collect-only", "--verbosity=-1", "-m", marker]
        listing = subprocess.run(command, env=self.environment, stdout=subprocess.PIPE, text=True, check=False)
        if listing.returncode not in (0, NO_TESTS_COLLECTED):
            print("\n".join(line for line in listing.stdout.splitlines() if ".py::" not in line))
            raise subprocess.SubprocessError("pytest cannot collect the scenarios; its message is above")
        return [line for line in listing.stdout.splitlines() if ".py::" in line]

    @contextlib.contextmanager
    def running(self, scenarios: list[str], workers: int, report: Report) -> Iterator[None]:
        """Runs scenarios beside the body of the `with` statement, and then waits for their results."""
        if not scenarios:
            yield
            return
        with tempfile.TemporaryDirectory() as folder:
            junit: Path = Path(folder, "report.xml")
            command: list[str] = [str(self.python), "-m", "pytest", "--verbosity=1", f"--junitxml={junit}"]
            command += [f"--numprocesses={min(workers, len(scenarios))}"]
            command += [f"--deadline={self.timeout}"] if self.timeout else []
            command += [f"{self.folder}/{scenario}" for scenario in scenarios]
            process = subprocess.Popen(command, env=self.environment, stdin=subprocess.DEVNULL, start_new_session=True)
            try:
                yield
                process.wait()
            except KeyboardInterrupt:
                stop(process)
                results: list[Result] = read_report(junit, scenarios, 0)
                report.results += [result for result in results if not result.reason.startswith(NOT_RUN)]
                raise
            finally:
                stop(process)
            report.results += read_report(junit, scenarios, process.returncode)


def stop(process: subprocess.Popen[bytes]) -> None:
    """Gives pytest the time to stop its nodes and remove their files, and then kills what is left."""
    try:
        if process.poll() is None:
            processes.signal_family(process.pid, signal.SIGINT)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(20)
    finally:
        processes.signal_family(process.pid, signal.SIGKILL)
        process.wait()


def junit_name(scenario: str) -> str:
    path, _, name = scenario.partition(".py::")
    return f"{path.replace('/', '.')}.{name}".replace("::", ".")


def read_report(junit: Path, scenarios: list[str], status: int) -> list[Result]:
    """One result for each scenario. One without a verdict fails, and so does an exit status that no verdict explains."""
    ending: str = f"pytest exited with status {status}"
    cases: dict[str, list[ElementTree.Element]] = {}
    if junit.exists():
        for case in ElementTree.parse(junit).iter("testcase"):
            cases.setdefault(f"{case.get('classname')}.{case.get('name')}".replace("::", "."), []).append(case)
    results: list[Result] = [result_of(scenario, cases.get(junit_name(scenario), []), ending) for scenario in scenarios]
    if status and not any(result.status == "failed" for result in results):
        results.append(Result("pytest", "failed", ending))
    return results


def result_of(scenario: str, cases: list[ElementTree.Element], ending: str) -> Result:
    """A scenario has a second case if both its body and its teardown fail."""
    if not cases:
        return Result(scenario, "failed", f"{NOT_RUN}: {ending}")
    seconds: float = sum(float(case.get("time", 0)) for case in cases)
    messages: dict[str, str] = {child.tag: child.get("message", "") for case in cases for child in case}
    for tag in ("failure", "error"):
        if tag in messages:
            return Result(scenario, "failed", messages[tag], seconds)
    if "skipped" in messages:
        return Result(scenario, "skipped", messages["skipped"])
    return Result(scenario, "passed", "", seconds)
