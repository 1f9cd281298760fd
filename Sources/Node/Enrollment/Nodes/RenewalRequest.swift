import NodeSettings
import NodeSupport
import SansIO
import TLS

/// What a node posts to an enrollment listener of the issuing cell, again and again.
///
/// The leader holds the request until it has news, and then responds with status 200 and a ``RenewalResponse``, or after
/// ``longestWait`` with 204. Otherwise the response is as for a ``JoinRequest``.
struct RenewalRequest: JSONRecord, Sendable {
    struct Part: Codable, Sendable {
        /// PEM text, which proves that the node has the key.
        var signingRequest: String
        /// That of the certificate in use.
        var fingerprint: String
        /// The chain of that certificate, which may have expired. It can be large, so it is left out after a successful request.
        var chain: String?
    }

    var cell: String
    var node: String
    var peer: Part
    var api: Part?
    /// The ``RenewalResponse/version`` that the node has installed.
    var version: String?

    static let path: String = "/peer/v1/renew-node"
    static let longestWait: Duration = .seconds(10)
}

struct RenewalResponse: JSONRecord, Sendable {
    var credentials: NodeCredentialSet
    var issuers: IssuerAddresses
    /// A digest of everything but the node's own certificates.
    var version: String
}

/// Where the present members of the issuing cell are. A node keeps this in a file beside its certificate, because its configuration
/// may name only members that are long gone.
struct IssuerAddresses: JSONRecord, Equatable, Sendable {
    /// `HOST:PORT` of their enrollment listeners.
    var listeners: [String] = []
    /// `HOST:PORT` of their peer listeners, by their URIs.
    var peers: [String: String] = [:]

    static func path(beside files: CertificateFiles) -> String { (files.certificateChainFile ?? "") + ".issuers" }

    /// Empty if there is no usable file.
    static func read(beside files: CertificateFiles) -> IssuerAddresses {
        (try? TextFile.read(path(beside: files))).flatMap { Self(json: Array($0.utf8)) } ?? Self()
    }
}

/// A ``RenewalRequest`` whose signing requests are verified.
struct RenewalProof {
    struct Part {
        let request: SigningRequest
        let key: String
        let fingerprint: String
        private let chain: [X509Certificate]

        init(_ part: RenewalRequest.Part) throws {
            request = try SigningRequest(pem: part.signingRequest)
            (key, fingerprint) = (request.keyID, part.fingerprint)
            chain = try part.chain.map { try X509Certificate.parse($0, name: "the certificate") } ?? []
        }

        var authority: String { chain.dropFirst().first?.fingerprint ?? "" }

        /// The certificate that the node shows, if the CA has issued it for the proven key.
        func leaf(of certifier: NodeCertifier) -> X509Certificate? {
            chain.first.flatMap {
                $0.publicKeyDER == request.publicKeyDER && $0.isSigned(by: certifier.issuer.certificate) ? $0 : nil
            }
        }
    }

    let request: RenewalRequest
    let peer: Part
    let api: Part?

    init(_ request: RenewalRequest) throws {
        (self.request, peer, api) = (request, try Part(request.peer), try request.api.map(Part.init))
    }
}
