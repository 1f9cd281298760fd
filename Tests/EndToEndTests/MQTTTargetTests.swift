import Foundation
import TestSupport
import Testing

/// The guide of MQTT destinations, with Mosquitto and unmodified clients.
@Suite struct MQTTTargetTests {
    private static let nodes = ["west/west-1=111122223333"]

    @Test func theAWSCommandAttachesADestination() async throws {
        expectSuccess(try await runWithCluster("mqtt_targets.py", Self.nodes, within: 300))
    }

    @Test(
        .long,
        .enabled(
            if: Tools.onPath("terraform") != nil && Tools.terraformMirror != nil,
            "terraform, or a local mirror of its AWS provider, is not on this machine"
        ),
        .disabled(
            if: ProcessInfo.processInfo.environment["BUSBAR_CLOCK_AHEAD_DAYS"] != nil,
            "terraform bypasses the C library's clock, and so BUSBAR_CLOCK_AHEAD_DAYS"
        )
    )
    func terraformAttachesADestination() async throws {
        let arguments = [try #require(Tools.onPath("terraform")), try #require(Tools.terraformMirror).path]
        expectSuccess(try await runWithCluster("mqtt_targets.py", Self.nodes, with: arguments, within: 900))
    }
}
