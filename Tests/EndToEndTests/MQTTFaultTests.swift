import TestSupport
import Testing

extension DurabilityTests {
    /// Real nodes and Mosquitto lose no message that a source has acknowledged.
    @Suite struct MQTTFaultTests {
        @Test func aKilledNodeLosesNothing() async throws { try await survive("kill") }

        @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"), arguments: ["failover", "move"])
        func anotherNodeTakesOverTheSessions(fault: String) async throws { try await survive(fault) }

        @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"), .needsMounts, .needsNetworkNamespaces)
        func theBrokerKeepsTheBacklogOfAFullDisk() async throws { try await survive("full-disk") }

        private func survive(_ fault: String) async throws {
            let members = (1...3).map { "west/west-\($0)=111122223333" }
            expectSuccess(try await runWithCluster("mqtt_faults.py", members, with: [fault], within: 480))
        }
    }
}
