import Foundation
import Testing

extension ClientTests {
    @Suite struct FleetCommandTests {
        @Test(.needsMounts, .needsNetworkNamespaces) func anOperatorAppliesResumesAndRollsBack() async throws {
            expectSuccess(try await runWithOwnNodes("fleet_commands.py", within: 400))
        }
    }
}
