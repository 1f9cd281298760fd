import Testing

extension ClientTests {
    @Suite struct MQTTAccessTests {
        @Test(.needsMounts, .needsNetworkNamespaces) func brokersAreVerifiedGrantedAndGuarded() async throws {
            expectSuccess(try await runWithCluster("mqtt_access.py", ["west/west-1=111122223333"], within: 480))
        }
    }
}
