"""The two tiers of tests. The rest is whatever is not in the core, so every test is in exactly one of them."""

import enum

CORE_TARGETS: list[str] = ["AccessPolicyTests", "DeliveryTests", "EmbeddedStoreTests", "EventPatternTests", "SimulationTests"]


class Tier(enum.Enum):
    """The value is the marker expression that selects the tier's scenarios."""

    CORE = "core"
    REST = "not core"
    ALL = ""

    def includes(self, target: str) -> bool:
        return self is Tier.ALL or (target in CORE_TARGETS) == (self is Tier.CORE)


def left_out_by_core(targets: list[str], scenario_count: int) -> list[str]:
    names: list[str] = [target.removesuffix("Tests") for target in targets if Tier.REST.includes(target)]
    return [
        f"{len(names)} Swift test targets: {', '.join(names)}",
        f"{scenario_count} end-to-end scenarios",
        "the linters, and the tests of the scripts",
        "Run these with deploy/test --rest, or everything with deploy/test --all. Both reuse this build.",
    ]
