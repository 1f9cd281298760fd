import TestSupport
import Testing

extension NodeTests {
    /// Tenants of several cells at one address. The scripts issue the certificates that they need.
    @Suite struct GatewayClusterTests {
        private let node = ["west/west-1=111122223333"]

        @Test func everyKindOfRequestReachesItsCell() async throws {
            expectSuccess(try await runWithCluster("gateway.py", node, within: 240))
        }

        @Test func standbysAreGatewaysAndHostingCellsFailOver() async throws {
            expectSuccess(try await runWithCluster("gateway_cell.py", node, within: 360))
        }

        @Test func aCallWhoseResponseIsLostTakesEffectOnce() async throws {
            expectSuccess(try await runWithCluster("lost_responses.py", node, within: 240))
        }

        @Test func theDemonstrationMovesATenantUnderLoad() async throws {
            expectSuccess(try await runWithCluster("gateway_demonstration.py", node, within: 360))
        }

        @Test(.enabled(if: TestScale.isLong || Tools.formerBusbar != nil, "runs with deploy/test --long"))
        func aCellOfTheLastReleaseIsReachedOrNamed() async throws {
            for former in try Tools.earlierReleases() {
                expectSuccess(try await runWithCluster("gateway_releases.py", node, with: [former], within: 240))
            }
        }
    }
}
