import SansIO

/// The present roots of a cell, signed with the key of its edge CA or node CA. An edge or a node that has missed a change of the root
/// CA cannot verify the cell's certificate, but has that key in its own chain.
struct SignedRoots: JSONRecord, Sendable {
    struct Request: JSONRecord, Sendable {
        /// Random, so that an earlier response cannot bring a retired root back.
        var nonce: UInt64
        /// The key of the CA in the sender's chain. Release 0.3.0 omits it.
        var key: String?
    }

    /// PEM text.
    var roots: String
    /// Hexadecimal.
    var signature: String = ""

    static let path: String = "/peer/v1/edge-roots"
    static let nodePath: String = "/peer/v1/node-roots"

    /// The sender may have missed the replacement of the CA too. One that does not name its key gets each with some request.
    init(for request: Request, by signer: Signer) throws {
        let keys: [any AuthorityKey] = [signer.key] + signer.former
        let key: any AuthorityKey =
            keys.first { $0.certificate.keyID == request.key } ?? keys[Int(request.nonce % UInt64(keys.count))]
        roots = signer.common.roots
        signature = Hexadecimal.text(try key.sign(message(request)))
    }

    func isSigned(by authority: Certificate, for request: Request, using port: any CertificatePort) -> Bool {
        port.verifies(Hexadecimal.bytes(signature) ?? [], of: message(request), by: authority)
    }

    private func message(_ request: Request) -> [UInt8] { Array("busbar edge roots\n\(request.nonce)\n\(roots)".utf8) }
}
