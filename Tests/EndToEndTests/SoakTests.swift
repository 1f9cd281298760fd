import TestSupport
import Testing

/// `deploy/test --soak` runs the whole soak test.
@Suite struct SoakTests {
    @Test func eachCheckFindsAPlantedViolation() async throws {
        expectSuccess(try await runWithOwnNodes("soak_planted.py"))
    }

    @Test(.enabled(if: TestScale.isLong, "runs with --long"), .needsMounts, .needsNetworkNamespaces)
    func aFewActionsWithFaultsLoseNothing() async throws {
        let arguments = ["--steps=3", "--seed=1", "--actions=move,restore,recreate"]
        expectSuccess(try await runWithOwnNodes("soak.py", arguments, within: 900))
    }
}
