import Foundation
import NodeSettings
import NodeSupport
import SansIO
import Transport

/// Remembers that the issuing cell has revoked this member's certificate, so that a restart does not put the member on the shared
/// ports until it has asked again. The record names the certificate, so it lapses when the member gets another one.
final class RevocationRecord {
    private let path: String
    private var certificate: String?

    init(in data: String) throws {
        path = data + "/revoked"
        certificate = FileManager.default.fileExists(atPath: path) ? try TextFile.read(path) : nil
    }

    func covers(_ status: CertificateStatus) -> Bool { certificate != nil && certificate == Self.name(of: status) }

    /// After a failure, only this process remembers the revocation.
    func add(_ status: CertificateStatus) throws {
        guard let name: String = Self.name(of: status), name != certificate else { return }
        certificate = name
        try DurableFile.write(name, to: path)
    }

    private static func name(of status: CertificateStatus) -> String? {
        status.validities.first { $0.kind == .own }.map { "\($0.notBefore.milliseconds)-\($0.notAfter.milliseconds)" }
    }
}
