import Foundation
import TestSupport
import Testing

/// Guards the hot path with counts, because times are too noisy for a test.
@Suite struct EventCostTests {
    @Test(
        .disabled(
            if: ProcessInfo.processInfo.environment["BUSBAR_UNOPTIMIZED"] == "1",
            "the budgets assume optimized cores"
        )
    )
    func anEventStaysWithinItsAllocationsAndWrites() async throws {
        expectSuccess(try await runWithCluster("event_cost.py", ["west/west-1=111122223333"], within: 120))
    }

    @Test(
        .enabled(if: TestScale.isLong, "runs with deploy/test --long"),
        .serialized,
        arguments: ["batches", "single-entry", "production"]
    )
    func theReleaseBuildStaysWithinItsBudgets(workload: String) async throws {
        expectSuccess(
            try await runWithCluster("release_cost.py", ["west/west-1=111122223333"], with: [workload], within: 900)
        )
    }
}
