import TestSupport
import Testing

extension LightNodeTests {
    @Suite struct RelayTests {
        /// With `BUSBAR_FORMER_BINARY`, a relay and an edge run that release.
        @Test func edgesAreReachedThroughRelays() async throws {
            for former in Tools.formerBusbar == nil ? [[]] : try Tools.earlierReleases().map({ [$0] }) {
                expectSuccess(try await runWithCluster("tunnels.py", ["east/east-1=*"], with: former, within: 300))
            }
        }
    }
}
