import EventModel
import SansIO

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

/// Where the present members of the issuing cell are. A node keeps this beside its certificate, because its configuration may name
/// only members that are long gone.
package struct IssuerAddresses: JSONRecord, Equatable, Sendable {
    /// `HOST:PORT` of their enrollment listeners.
    package var listeners: [String]
    /// `HOST:PORT` of their peer listeners, by their URIs.
    package var peers: [String: String] = [:]

    package init(listeners: [String] = []) { self.listeners = listeners }
}

/// The request of a node or an edge for a renewal, whose signing requests are verified.
struct RenewalProof {
    struct Part {
        let request: CertificateRequest
        /// That of the certificate in use.
        let fingerprint: String
        let chain: [Certificate]

        var key: String { request.keyID }
        var authority: String { chain.dropFirst().first?.fingerprint ?? "" }

        /// The certificate that the sender shows, if the CA has issued it for the proven key.
        func leaf(of signer: Signer) -> Certificate? {
            chain.first.flatMap { $0.keyID == key && signer.hasIssued($0) ? $0 : nil }
        }
    }

    let role: AuthorityKind
    let cell: String
    let node: String
    let peer: Part
    let api: Part?

    var id: String { Enrollee.id(role, cell: cell, node: node) }

    init(_ body: RenewalRequest, certificates: any CertificatePort) throws {
        func part(_ part: RenewalRequest.Part) throws -> Part {
            Part(
                request: try certificates.request(in: part.signingRequest),
                fingerprint: part.fingerprint,
                chain: try part.chain.map { try certificates.certificates(in: $0, name: "the certificate") } ?? []
            )
        }
        role = .node
        cell = body.cell
        node = body.node
        peer = try part(body.peer)
        api = try body.api.map(part)
    }

    /// An edge names itself only in its certificate.
    init(_ body: EnrollmentRequest, certificate: String, certificates: any CertificatePort) throws {
        let request: CertificateRequest = try certificates.request(in: body.signingRequest)
        let leaf: Certificate = try certificates.certificates(in: certificate, name: "the certificate")[0]
        guard leaf.keyID == request.keyID, let identity = leaf.identity.uris.first.flatMap({ NodeIdentity(uri: $0) })
        else {
            throw JoinFailure("this cell has not enrolled the edge; `busbar edge invite` prints a token")
        }
        role = .edge
        cell = identity.node
        node = identity.node
        peer = Part(request: request, fingerprint: leaf.fingerprint, chain: [leaf])
        api = nil
    }
}
