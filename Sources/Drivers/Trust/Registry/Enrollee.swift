import EventModel
import SansIO

/// The latest certificate for a key. Times are milliseconds since 1970.
package struct IssuedCertificate: Codable, Equatable, Sendable {
    /// See `Digest.keyID`.
    package var key: String
    package var pem: String = ""
    package var fingerprint: String = ""
    var serial: EdgeSerial?
    /// A digest of its DNS names.
    var names: String = ""
    package var start: Int64 = 0
    package var end: Int64 = 0
    /// The fingerprint of the CA's certificate in the holder's chain. Empty if the certificate must be replaced.
    package var authority: String = ""

    static func digest(_ texts: [String]) -> String {
        Hexadecimal.text(Digest.sha256(Array(texts.joined(separator: " ").utf8)).prefix(16))
    }
}

extension IssuedCertificate {
    init(_ leaf: Certificate, authority: String) {
        self.init(
            key: leaf.keyID,
            pem: leaf.pem,
            fingerprint: leaf.fingerprint,
            serial: EdgeSerial(leaf.serial),
            names: Self.digest(leaf.identity.dnsNames),
            start: leaf.notBefore.milliseconds,
            end: leaf.notAfter.milliseconds,
            authority: authority
        )
    }
}

/// A node or an edge that this cell has enrolled. Times are milliseconds since 1970.
package struct Enrollee: Equatable, Sendable {
    /// Certificates that cover more than the node's cell may still speak for, and are yet to be revoked.
    struct Ending: Codable, Equatable, Sendable {
        /// The latest start of these certificates.
        var cutoff: Int64
        /// When this was noticed, or else when the node has begun to use a later certificate.
        var since: Int64
        var isReplaced: Bool = false
    }

    package let role: AuthorityKind
    package let identity: NodeIdentity
    /// Its key stays until it enrolls again.
    package var peer: IssuedCertificate
    /// That of a node's listeners, for ``hosts``.
    package var api: IssuedCertificate?
    /// A node's own address, and then its further names.
    package var hosts: [String] = []
    /// An edge's accounts and organization, as DNS names without ranges. A node has those that are granted to its cell.
    package var ownNames: [String] = []
    var endings: [Ending] = []
    package var revoked: Int64?
    /// When a node has enrolled; nil if it was adopted, or if its row is of format 4.
    var enrolled: Int64?
    /// When an edge's latest certificate was issued.
    package var issued: Int64 = 0
    /// Of an edge's certificates that may still be valid.
    var serials: [EdgeSerial] = []
    /// Until when an edge has a certificate of an earlier CA, which the present one cannot revoke.
    var formerAuthorityUntil: Int64?
    /// The digest of the roots and the CA that an edge is known to have installed.
    var anchors: String?
    package var contact: EdgeContact?
    /// How many seconds an edge's clock was last ahead of the cell's; nil if they agreed.
    package var skew: Int64?

    /// Unique within its role: `CELL/NODE`, or the name of an edge.
    package var id: String { Self.id(role, cell: cell, node: node) }
    package var cell: String { identity.cell }
    package var node: String { identity.node }
    package var uri: String { identity.uri }
    var accountIDs: [AccountID] { ownNames.compactMap(Self.account(in:)) }
    package var accounts: [String] { accountIDs.map(\.description) }

    package var organization: String? {
        ownNames.first { $0.hasPrefix("o-") }.map { String($0.prefix { $0 != "." }) }
    }

    /// Whether its latest certificate for peers is past half of its lifetime.
    package func isLate(at now: Timestamp) -> Bool { now.milliseconds > peer.start / 2 + peer.end / 2 }

    static func id(_ role: AuthorityKind, cell: String, node: String) -> String {
        role == .edge ? node : "\(cell)/\(node)"
    }

    static func account(in name: String) -> AccountID? { AccountID(name.prefix { $0 != "." }) }

    /// Makes a certificate for its key the latest one.
    mutating func note(_ certificate: IssuedCertificate, issued time: Timestamp) {
        assert(certificate.key == peer.key, "an enrollee keeps its key")
        peer = certificate
        guard role == .edge else { return }
        issued = time.milliseconds
        // Nodes tolerate a clock skew of up to an hour.
        serials.removeAll { $0.end + 3_600 < time.seconds || $0 == certificate.serial }
        serials += [certificate.serial].compactMap { $0 }
    }

    /// Takes accounts out of an edge's next certificates, for good. Returns whether there were any.
    @discardableResult
    mutating func release(where isGone: (AccountID) -> Bool) -> Bool {
        let kept: [String] = ownNames.filter { Self.account(in: $0).map(isGone) != true }
        guard kept != ownNames else { return false }
        ownNames = kept
        peer.authority = ""
        return true
    }

    /// Whether no certificate of it can be used or renewed any more.
    func isObsolete(at now: Timestamp) -> Bool {
        (serials + [peer.serial].compactMap { $0 }).allSatisfy { $0.isObsolete(at: now) }
    }
}
