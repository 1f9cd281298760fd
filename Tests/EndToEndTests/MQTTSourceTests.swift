import TestSupport
import Testing

@Suite struct MQTTSourceTests {
    @Test func lettersAndProblemsShowInTheCommands() async throws {
        expectSuccess(try await runWithCluster("mqtt_sources.py", ["west/west-1=111122223333"], within: 300))
    }
}
