import NodeSupport
import SansIO
import TLS

/// The present roots of a cell, signed with the key of its edge CA or node CA. An edge or a node that has missed a change of the root CA cannot verify
/// the cell's certificate, but has that key in its own chain.
struct SignedRoots: JSONRecord, Sendable {
    struct Request: JSONRecord, Sendable {
        /// Random, so that an earlier response cannot bring a retired root back.
        var nonce: UInt64
    }

    /// PEM text.
    var roots: String
    /// Hexadecimal.
    var signature: String = ""

    static let path: String = "/peer/v1/edge-roots"
    static let nodePath: String = "/peer/v1/node-roots"

    init(_ roots: String, for request: Request, by issuer: CertificateIssuer) throws {
        self.roots = roots
        signature = Hexadecimal.text(try issuer.sign(message(request)))
    }

    func isSigned(by authority: X509Certificate, for request: Request) -> Bool {
        authority.verifies(Hexadecimal.bytes(signature) ?? [], of: message(request))
    }

    private func message(_ request: Request) -> [UInt8] { Array("busbar edge roots\n\(request.nonce)\n\(roots)".utf8) }
}
