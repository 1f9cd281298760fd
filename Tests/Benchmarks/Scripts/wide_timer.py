"""Times the operations of a wide case of the benchmark `scale`, and checks that each has done its whole job."""

import math
import statistics
import sys
import time
from collections.abc import Callable
from typing import NamedTuple

from botocore.exceptions import ClientError


class Operation(NamedTuple):
    name: str
    interface: str


class Timer:
    """`expect` is what an action must return. An action that changes something runs once, and a short one that only reads three times."""

    SHORT_MILLISECONDS: int = 300

    def __init__(self) -> None:
        self.milliseconds: dict[Operation, float] = {}

    def read(self, name: str, interface: str, action: Callable[[], object], expect: object = None) -> None:
        """Nothing depends on a read, so the case goes on after its failure, and the time is NaN."""
        try:
            runs = [self._time(name, interface, action, expect)]
            if runs[0] < self.SHORT_MILLISECONDS:
                runs += [self._time(name, interface, action, expect) for _ in range(2)]
        except (OSError, ClientError) as failure:
            print(f"{name} ({interface}) failed: {failure}", file=sys.stderr, flush=True)
            runs = [math.nan]
        self.milliseconds[Operation(name, interface)] = statistics.median(runs)

    def change(self, name: str, interface: str, action: Callable[[], object], expect: object = None) -> None:
        self.milliseconds[Operation(name, interface)] = self._time(name, interface, action, expect)

    @staticmethod
    def _time(name: str, interface: str, action: Callable[[], object], expect: object) -> float:
        start = time.monotonic()
        result = action()
        took = (time.monotonic() - start) * 1000
        if expect is not None and result != expect:
            raise OSError(f"the result of `{name}` is {str(result)[:300]}, and not {expect}")
        return took
