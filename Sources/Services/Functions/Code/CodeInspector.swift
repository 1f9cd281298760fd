import SansIO
import SigV4

/// Decodes, hashes and validates uploads on another thread. It takes one at a time, and accounts take turns.
package final class CodeInspector {
    /// A zip that has passed the inspection.
    package struct Zip: Sendable {
        package let bytes: [UInt8]
        /// In base64.
        package let sha256: String
    }

    package let side: any SidePort
    package let digest: any SigV4Digest & Sendable
    private let fault: @Sendable ([UInt8]) -> String?
    private let turns: SerialChanges = SerialChanges()

    /// `fault` tells why a zip cannot be unpacked safely.
    package init(
        side: any SidePort,
        digest: any SigV4Digest & Sendable,
        fault: @escaping @Sendable ([UInt8]) -> String?
    ) {
        (self.side, self.digest, self.fault) = (side, digest, fault)
    }

    /// Inspects the base64 text of a zip.
    package func inspect(
        _ text: String,
        for account: UInt64,
        completion: @escaping (Result<Zip, DeploymentFault>) -> Void
    ) {
        turns.run(for: account) { [side, digest, fault] end in
            side.run({ Self.read(text, digest, fault) }) { result in end { completion(result) } }
        }
    }

    private static func read(_ text: String, _ digest: any SigV4Digest, _ fault: ([UInt8]) -> String?) -> Result<
        Zip, DeploymentFault
    > {
        guard let bytes = Base64.decode(text.utf8.span) else {
            return .failure(.invalid("ZipFile is not valid base64."))
        }
        guard bytes.count <= FunctionCode.maximumZipBytes else {
            let limit: Int = FunctionCode.maximumZipBytes
            return .failure(.invalid("The zip has \(bytes.count) bytes. The limit is \(limit)."))
        }
        if let reason = fault(bytes) { return .failure(.invalid("Could not unzip uploaded file: \(reason).")) }
        var hash = [UInt8](repeating: 0, count: 32)
        hash.withUnsafeMutableBytes { result in bytes.withUnsafeBytes { digest.sha256($0, into: result) } }
        return .success(Zip(bytes: bytes, sha256: Base64.encode(hash)))
    }
}
