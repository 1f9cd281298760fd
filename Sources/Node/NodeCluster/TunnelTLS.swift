import Cluster
import NIOCore
import SansIO
import TLS

/// The TLS of a tunnel, with the certificate, authorities and revocation lists of all other peer links.
final class TunnelTLS: TunnelCipher {
    private let session: TLSSession

    private init(_ context: TLSContext) throws {
        session = try TLSSession(context: context)
    }

    /// `client` is the context of the node's peer links.
    static func factory(_ certificates: CertificateStore, client: TLSContext) throws -> TunnelCipher.Factory {
        let server = try certificates.makeContext(role: .server, verification: .required, minimumVersion: .tls13)
        return { try TunnelTLS($0 ? client : server) }
    }

    var peer: CertificateIdentity? { session.peerIdentity }

    var hasFormerCertificate: Bool { session.hasFormerCertificate }

    func decrypt(_ bytes: [UInt8]) throws -> [UInt8] {
        session.receive(ByteBuffer(bytes: bytes))
        defer { session.releaseInput() }
        switch session.handshake() {
        case .needsInput: return []
        case .failed(let error): throw error
        case .complete: break
        }
        return try withUnsafeTemporaryAllocation(byteCount: 16 << 10, alignment: 1) { record in
            var plaintext: [UInt8] = []
            while true {
                switch session.read(into: record) {
                case .bytes(let count): plaintext.append(contentsOf: record[..<count])
                case .needsInput: return plaintext
                case .closed: throw TLSError(operation: "read", reason: "closed by the other end")
                case .failed(let error): throw error
                }
            }
        }
    }

    func encrypt(_ bytes: [UInt8]) throws {
        if let error = bytes.withUnsafeBytes(session.write) { throw error }
    }

    func takeOutput() -> [UInt8] {
        guard session.outputBytes > 0 else { return [] }
        var output = ByteBuffer()
        session.swapOutput(with: &output)
        return Array(buffer: output)
    }

    func revalidate() throws {
        session.releaseSpareMemory()
        if let error = session.revalidate() { throw error }
    }
}
