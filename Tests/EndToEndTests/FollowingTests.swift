import TestSupport
import Testing

extension NodeTests {
    /// What talks to a cell of three nodes from outside.
    @Suite struct FollowingTests {
        private let members = (1...3).map { "west/west-\($0)=111122223333" }

        @Test func cellsEdgesAndWorkersFollowTheLeader() async throws {
            let result = try await runWithCluster("cell_following.py", members, within: 480)
            expectSuccess(result)
            reportFigures(result)
        }

        @Test(
            .enabled(if: TestScale.isLong || Tools.formerBusbar != nil, "runs with deploy/test --long"),
            arguments: ["cell", "others"]
        )
        func allPathsWorkWithTheLastRelease(side: String) async throws {
            for former in try Tools.earlierReleases() {
                expectSuccess(
                    try await runWithCluster("cell_following_releases.py", members, with: [former, side], within: 480)
                )
            }
        }

        @Test(.needsMounts) func aWorkerLeavesAPartitionedMember() async throws {
            expectSuccess(try await runWithCluster("cell_worker.py", members, within: 240))
        }
    }
}
