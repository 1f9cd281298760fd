import EventModel
import NodeSettings
import NodeSupport
import SansIO
import TLS

/// A node with certificates of the node CA, as the issuing cell stores it. Times are milliseconds since 1970.
package struct NodeRecord: JSONRecord, Equatable, Sendable {
    /// The latest certificate for one of its keys.
    struct Certificate: Codable, Equatable, Sendable {
        /// See ``EdgeSerial/keyID(_:)``.
        var key: String
        var pem: String
        var fingerprint: String
        var serial: EdgeSerial?
        /// A digest of its DNS names.
        var names: String
        var start: Int64
        var end: Int64
        /// The fingerprint of the CA's certificate in the node's chain.
        var authority: String

        init(_ leaf: X509Certificate, authority: String) {
            (key, serial) = (EdgeSerial.keyID(leaf.publicKeyDER), EdgeSerial(leaf.serial))
            (pem, fingerprint, names) = (leaf.pem, leaf.fingerprint, Self.digest(leaf.identity.dnsNames))
            (start, end, self.authority) = (leaf.notBefore.milliseconds, leaf.notAfter.milliseconds, authority)
        }

        static func digest(_ texts: [String]) -> String {
            Hexadecimal.text(OpenSSLDigest.sha256(Array(texts.joined(separator: " ").utf8)).prefix(16))
        }

        func leaf() throws -> X509Certificate { try X509Certificate.parse(pem, name: "a stored certificate")[0] }

        /// After a third of the lifetime, and at once if the CA has a new certificate or the clock was ahead at the issue.
        func due(_ certifier: NodeCertifier, now: Timestamp) -> Timestamp {
            guard authority == certifier.fingerprint, start <= now.milliseconds + 60_000 else { return now }
            let issued = start + certifier.backdating.milliseconds
            return Timestamp(milliseconds: issued + min(end - issued, certifier.lifetime.milliseconds) / 3)
        }
    }

    /// Certificates that cover more than the node's cell may still speak for, and are yet to be revoked.
    struct Ending: Codable, Equatable, Sendable {
        /// The latest start of these certificates.
        var cutoff: Int64
        /// When this was noticed, or else when the node has begun to use a later certificate.
        var since: Int64
        var isReplaced: Bool = false
    }

    package var cell: String
    package var node: String
    var peer: Certificate
    var api: Certificate?
    var hosts: [String] = []
    var endings: [Ending] = []
    package var revoked: Int64?

    /// Unique among the records.
    package var id: String { "\(cell)/\(node)" }

    /// Whether its latest certificate for peers is past half of its lifetime.
    package func isLate(at now: Timestamp) -> Bool { now.milliseconds > (peer.start + peer.end) / 2 }
}

/// What the lists of the node CA say. Usually there is one, but see ``RevocationSet``.
struct NodeRevocations {
    private let lists: [(keys: Set<String>, names: NameRevocation.Index)]

    init(_ set: RevocationSet, of certifier: NodeCertifier) {
        lists = set.lists.filter { $0.issuerKey == certifier.key }.map { ($0.keys, $0.names) }
    }

    init(_ all: [RevocationList], of certifier: NodeCertifier) {
        lists = all.filter { $0.isSigned(by: certifier.issuer.certificate) }.map(\.serials).map { serials in
            (Set(serials.compactMap { EdgeSerial($0)?.key }), NameRevocation.Index(serials: serials))
        }
    }

    /// The entries that revoke a node. The second name matches no certificate: it tells this apart from the end of a coverage.
    static func entries(revoking node: NodeIdentity, cutoff: Timestamp) -> [EdgeSerial] {
        [node.uri, mark(node)].compactMap { EdgeSerial(NameRevocation(uri: $0, cutoff: cutoff).serial) }
    }

    private static func mark(_ node: NodeIdentity) -> String { node.uri + "#revoked" }

    func lists(key: String) -> Bool { lists.contains { $0.keys.contains(key) } }

    /// Certificates that begin at this time or earlier are revoked.
    func cutoff(of node: NodeIdentity) -> Timestamp? { lists.compactMap { $0.names.cutoff(for: node.uri) }.max() }

    /// Whether the node itself was revoked after it got a certificate.
    func bars(_ certificate: NodeRecord.Certificate, of node: NodeIdentity) -> Bool {
        lists(key: certificate.key)
            || lists.compactMap { $0.names.cutoff(for: Self.mark(node)) }.contains {
                certificate.start <= $0.milliseconds
            }
    }
}
