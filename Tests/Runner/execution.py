"""Runs the processes of the Swift tests under a watchdog. Nothing is ever run a second time."""

import contextlib
import re
import signal
import subprocess
import tempfile
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from dataclasses import dataclass, field
from pathlib import Path

import processes
from results import Report, Result, declared_tests, read_results
from selection import filter_for, name_of

PROGRESS_LINE: re.Pattern[str] = re.compile(r"[◇✔➜] |↳ (Testing Library Version|Target Platform)|$")


def stream_options(stream: Path) -> list[str]:
    return ["--event-stream-output-path", str(stream), "--event-stream-version", "0"]


@dataclass
class Executor:
    program: list[str]
    environment: dict[str, str]
    # Seconds without a test event after which a process counts as hung.
    timeout: float
    interrupted: threading.Event = field(default_factory=threading.Event)

    def list_tests(self) -> list[str]:
        with tempfile.NamedTemporaryFile() as file:
            command = [*self.program, "--list-tests", *stream_options(Path(file.name))]
            subprocess.run(command, env=self.environment, stdout=subprocess.DEVNULL, timeout=600, check=True)
            return declared_tests(Path(file.name))

    def run_batches(self, batches: list[list[str]], workers: int, report: Report) -> None:
        """Reports each batch when it ends, so that an interruption loses only those that are still running."""
        with ThreadPoolExecutor(workers) as pool:
            try:
                futures: list[Future[list[Result]]] = [
                    pool.submit(self.run, ["--no-parallel", "--quiet", "--filter", filter_for(batch)], batch) for batch in batches
                ]
                for future in as_completed(futures):
                    report.results += future.result()
            except BaseException:
                self.interrupted.set()
                raise

    def run(self, arguments: list[str], expected: list[str] | None = None) -> list[Result]:
        """Runs one process and prints its output. By default, it must report on the tests that it declares."""
        if self.interrupted.is_set():
            return []
        started = time.monotonic()
        with tempfile.NamedTemporaryFile() as events, tempfile.TemporaryFile() as log:
            stream = Path(events.name)
            process = subprocess.Popen(
                [*self.program, *arguments, *stream_options(stream)],
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
            try:
                problem = self.watch(process, stream)
            finally:
                processes.signal_family(process.pid, signal.SIGKILL)
                process.wait()
            results = read_results(stream, expected or declared_tests(stream), problem or "the process exited early")
            log.seek(0)
            lines = [line for line in log.read().decode(errors="replace").splitlines() if not PROGRESS_LINE.match(line)]
        label = f"{len(results)} tests" + (f" from {name_of(expected[0])}" if expected else "")
        failed = any(result.status == "failed" for result in results)
        if problem and not failed:
            results.append(Result(label, "failed", problem))
        lines.append(f"{'FAIL' if problem or failed else 'ok  '} {time.monotonic() - started:6.1f} s  {label}\n")
        print("\n".join(lines), end="")
        return results

    def watch(self, process: subprocess.Popen[bytes], stream: Path) -> str | None:
        """Waits for a process, and returns what went wrong with it, if anything."""
        size, deadline = 0, time.monotonic() + self.timeout
        while time.monotonic() < deadline:
            if self.interrupted.is_set():
                return "interrupted"
            with contextlib.suppress(subprocess.TimeoutExpired):
                status = process.wait(0.5)
                if status < 0:
                    return f"the process was killed by signal {-status}"
                return f"the process exited with status {status}" if status else None
            if stream.stat().st_size > size:
                size, deadline = stream.stat().st_size, time.monotonic() + self.timeout
        problem = f"the process hung for {self.timeout:g} s"
        print(f"Stacks, because {problem}:\n{processes.stacks(process.pid)}")
        # Swift's runtime prints a backtrace of its own, also where gdb is missing or may not attach.
        process.send_signal(signal.SIGABRT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(60)
        return problem
