import Foundation
import Testing

extension ClientTests {
    /// Services with AWS's interface as targets, played by moto.
    @Suite struct ServiceTests {
        @Test(.enabled(if: Tools.moto != nil, "no moto_server: deploy/test installs one"))
        func everyServiceGetsTheEventsOfItsRule() async throws {
            let moto = try #require(Tools.moto).path
            let result = try await onThread {
                let place = FileManager.default.temporaryDirectory
                    .appendingPathComponent("busbar-services-\(UUID().uuidString)")
                try FileManager.default.createDirectory(at: place, withIntermediateDirectories: true)
                defer { try? FileManager.default.removeItem(at: place) }
                let script = try ChildProcess(
                    try Tools.python(),
                    ["-u", Tools.scripts.appendingPathComponent("services.py").path, moto],
                    environment: [
                        "BUSBAR_BINARY": try Tools.busbar().path, "BUSBAR_WORK": place.path,
                        // The node has no peers and needs no certificates.
                        "BUSBAR_CERTS": place.path, "AWS_EC2_METADATA_DISABLED": "true", "PYTHONDONTWRITEBYTECODE": "1",
                    ]
                )
                try script.closeInput()
                return try script.wait(within: 120)
            }
            expectSuccess(result)
        }
    }
}
