"""Divides the long checks between the release gate and the slices (docs/internals/releasing.md#slices).

A hash of its name assigns a test to a slice. So no list names the tests, and a new test moves no other.
"""

import enum
import hashlib
from dataclasses import dataclass

# The gate has the scenarios with these markers, and those whose ID begins with one of these paths.
GATE_MARKERS: str = "core or former_release or exclusive or release_build"
GATE_PATHS: tuple[str, ...] = ("upgrades/", "stores/", "backups/test_recovery.py::")


class Kind(enum.Enum):
    SCENARIOS = "scenarios"
    SWIFT = "swift"
    THREAD = "thread"
    ADDRESS = "address"
    FUZZ = "fuzz"
    BENCHMARKS = "benchmarks"
    RECOVERIES = "recoveries"
    SOAK = "soak"


# The number of slices of each kind, and the arguments of deploy/test whose tests they divide.
KINDS: dict[Kind, tuple[int, list[str]]] = {
    Kind.SCENARIOS: (12, ["EndToEnd", "--long"]),
    Kind.SWIFT: (4, ["--long", "--no-scenarios"]),
    Kind.THREAD: (2, ["EndToEnd", "--sanitize", "thread"]),
    Kind.ADDRESS: (2, ["EndToEnd", "--sanitize", "address"]),
    Kind.FUZZ: (2, ["--fuzz"]),
    Kind.BENCHMARKS: (1, ["--long"]),
    Kind.RECOVERIES: (1, ["--soak", "20", "--actions", "recovery"]),
    Kind.SOAK: (1, ["--soak", "60"]),
}


@dataclass(frozen=True)
class Slice:
    kind: Kind
    # From 1 to `count`.
    number: int
    count: int

    @property
    def name(self) -> str:
        """It has the count, so that no pass outlives another division."""
        return self.kind.value if self.count == 1 else f"{self.kind.value}-{self.number}/{self.count}"

    @property
    def arguments(self) -> list[str]:
        return KINDS[self.kind][1]

    @property
    def environment(self) -> dict[str, str]:
        """A skipped test fails a slice. The long simulations need the optimized layers."""
        return {"CI": "true"} | ({"BUSBAR_OPTIMIZED": "1"} if self.kind is Kind.SWIFT else {})

    def includes(self, test: str) -> bool:
        return int.from_bytes(hashlib.sha256(test.encode()).digest()[:8], "big") % self.count == self.number - 1


SLICES: dict[str, Slice] = {
    part.name: part for kind, (count, _) in KINDS.items() for part in (Slice(kind, index + 1, count) for index in range(count))
}


def gate_of(scenarios: list[str], marked: list[str]) -> list[str]:
    """The scenarios of the gate, given those that have one of its markers."""
    return [scenario for scenario in scenarios if scenario in marked or scenario.startswith(GATE_PATHS)]
