import TestSupport
import Testing

/// What one account can do with the buses, queues and functions of another, wherever the two are.
@Suite(.serialized) struct CrossAccountTests {
    @Test(arguments: ["one-cell", "two-cells", "two-edges"])
    func outcomesDoNotDependOnPlacement(placement: String) async throws {
        let accounts = placement == "one-cell" ? "*" : "111122223333"
        let nodes = ["west/west-1=\(accounts)@o-a1b2c3d4e5", "east/east-1=444455556666", "hub/hub-1=777788889999"]
        expectSuccess(try await runWithCluster("cross_account.py", nodes, with: [placement]))
    }

    @Test func targetsWorkWhileEitherAccountMoves() async throws {
        expectSuccess(try await runWithCluster("target_moves.py", ["west/west-1=*", "east/east-1=*"]))
    }

    @Test(.enabled(if: TestScale.isLong || Tools.formerBusbar != nil, "runs with deploy/test --long"))
    func targetsInTheLastReleaseWorkOrWait() async throws {
        for former in try Tools.earlierReleases() {
            let nodes = ["west/west-1=*", "east/east-1=*"]
            expectSuccess(try await runWithCluster("targets_between_releases.py", nodes, with: [former]))
        }
    }
}
