import SansIO

/// What a machine that takes the place of a lost cell or edge asks for.
package struct RecoveryOrder: Codable, Equatable, Sendable {
    package var role: AuthorityKind
    package var cell: String
    /// A name that no node of the cell has. An edge keeps its name.
    package var node: String
    /// The machine's own address first. A node also gets the names that all nodes of its cell share.
    package var hosts: [String]
    /// The certificate of the credential, and the last one of a lost node, as PEM text. They count only if the issuer was restored
    /// from a backup that lacks the credential or the cell.
    package var credential: String?
    package var formerCertificate: String?

    package init(role: AuthorityKind, cell: String, node: String, hosts: [String]) {
        self.role = role
        self.cell = cell
        self.node = node
        self.hosts = hosts
    }
}

/// A ``RecoveryOrder`` at the enrollment listener. It can be repeated with the same keys.
///
/// The response has status 200 and a ``NodeCredentialSet``, or otherwise is as for a ``JoinRequest``.
struct RecoveryRequest: JSONRecord, Sendable {
    var order: RecoveryOrder
    /// The signing requests for the new keys, as PEM text.
    var peer: String
    var api: String?
    /// A self-signed certificate, which carries the public half of the credential, and begins at the machine's time.
    var holder: String
    /// Of ``message``, hexadecimal. The public half is no secret, so a signing request would prove nothing.
    var signature: String = ""

    static let path: String = "/peer/v1/recover"

    /// The keys are private ones, as PEM text.
    init(
        _ order: RecoveryOrder,
        key: String,
        peerKey: String,
        apiKey: String?,
        certificates: any CertificatePort,
        now: Timestamp
    )
        throws
    {
        let draft: AuthorityDraft = AuthorityDraft(
            commonName: "recovery",
            permitted: nil,
            serial: [1],
            validity: now...(now + .seconds(86_400))
        )
        self.order = order
        peer = try certificates.request(forKey: peerKey).pem
        api = try apiKey.map { try certificates.request(forKey: $0).pem }
        holder = try certificates.makeRoot(key: key, draft).pem
        signature = Hexadecimal.text(try certificates.authority(certificate: holder, key: key).sign(message))
    }

    var message: [UInt8] {
        let parts: [String] = [order.role.rawValue, order.cell, order.node, peer, api ?? ""] + order.hosts
        return Array("busbar recovery\n".utf8) + RecordCoding.encode(parts)
    }
}

/// The recovery credentials that a cell or an edge has, as signing requests. The response lists a certificate for each active one.
struct CredentialSet: JSONRecord, Sendable {
    struct Response: JSONRecord, Sendable {
        var certificates: [String]
    }

    var active: [String]
    /// The latest ones that it has withdrawn. An issuer that was restored may not know that they ever existed.
    var revoked: [String]
    /// The certificates that it has for the active ones. They show such an issuer which keys were revoked with their holder.
    var held: [String]?

    static let path: String = "/peer/v1/recovery-credentials"
    static let maximumCount: Int = 16
}
