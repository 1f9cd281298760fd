import Foundation
import TLS
import TransportFuzzing

extension TLSFuzzCheck {
    /// Two ends with certificates of this run.
    static func withNewCertificates() -> TLSFuzzCheck {
        let package = URL(fileURLWithPath: #filePath).resolvingSymlinksInPath()
            .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        let script = package.deletingLastPathComponent().deletingLastPathComponent()
            .appendingPathComponent("certs/make-dev-certs")
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("busbar-fuzz-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: folder) }
        do {
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            let process = Process()
            process.executableURL = script
            process.arguments = [folder.path]
            try process.run()
            process.waitUntilExit()
            let server = TLSConfiguration(
                certificateChainFile: folder.appendingPathComponent("node.pem").path,
                privateKeyFile: folder.appendingPathComponent("node.key").path,
                peerVerification: .none,
                minimumVersion: .tls12,
                applicationProtocols: .http2AndHTTP1
            )
            let client = TLSConfiguration(
                certificateChainFile: nil,
                privateKeyFile: nil,
                peerVerification: .required(caFile: folder.appendingPathComponent("ca.pem").path),
                applicationProtocols: .http2AndHTTP1
            )
            return TLSFuzzCheck(
                server: try TLSContext(role: .server, configuration: server),
                client: try TLSContext(role: .client, configuration: client)
            )
        } catch {
            preconditionFailure("cannot make certificates: \(error)")
        }
    }
}
