import Certificates
import SansIO

/// A revocation list of an edge CA, with the certificate of that CA. Any node can verify it, so any node may pass it on.
package struct EdgeRevocations: Sendable {
    /// Both as PEM text, as they are sent and stored.
    package let text: String
    package let digest: String
    package let issuer: Certificate
    package let issuerKey: String
    package let list: CRL
    package let serials: Set<EdgeSerial>
    /// Also one for each of `names`.
    package let keys: Set<String>
    package let names: NameRevocation.Index

    package static let maximumBytes: Int = 2 << 20

    /// Parses the text, and verifies the signature of the list.
    package init(_ pem: String, using port: any CertificatePort) throws {
        guard pem.utf8.count <= Self.maximumBytes else {
            throw JoinFailure("the revocation list exceeds \(Self.maximumBytes >> 20) MB; replace the edge CA")
        }
        issuer = try port.certificates(in: pem, name: "an edge CA")[0]
        list = try port.lists(in: pem, name: "the list of an edge CA")[0]
        let entries: [[UInt8]] = port.serials(of: list)
        let parsed = entries.map(EdgeSerial.init)
        guard issuer.isAuthority, !issuer.permitted.uris.isEmpty, !parsed.contains(nil),
            (1..<Int64.max).contains(list.number), port.isSigned(list, by: issuer)
        else { throw JoinFailure("the list of \(list.issuer) is not signed by an edge CA") }
        text = issuer.pem + list.pem
        digest = Hexadecimal.text(Digest.sha256(Array(text.utf8)).prefix(16))
        issuerKey = issuer.keyID
        serials = Set(parsed.compactMap { $0 })
        keys = Set(serials.map(\.key))
        names = NameRevocation.Index(serials: entries)
    }

    /// Whether it is the list of a node CA, which has the same form.
    package func isOfNodes(in trustDomain: String) -> Bool { issuer.permitted.uris == [trustDomain] }

    package func precedes(_ other: EdgeRevocations) -> Bool {
        (list.number, digest) < (other.list.number, other.digest)
    }

    /// Whether this is a later list of the same CA that takes no revocation back.
    package func replaces(_ other: EdgeRevocations) -> Bool {
        guard issuerKey == other.issuerKey, other.precedes(self) else { return false }
        let time = list.thisUpdate
        let missing = other.serials.filter { !serials.contains($0) && !$0.isObsolete(at: time) }
        return missing.isEmpty || missing.isSubset(of: EdgeSerial.superseded(in: serials.union(missing)))
    }
}

/// The lists of all edge CAs that a node knows.
///
/// A CA normally has one. A cell that was restored from a backup may sign one that lacks revocations. Nodes then keep and pass on
/// both, until that cell has received the other one and signed their union.
package struct RevocationSet: Sendable {
    /// In the order of their arrival.
    package private(set) var lists: [EdgeRevocations] = []
    /// The digests of those whose root is gone. They stay in force, but other nodes would refuse them.
    private var retired: Set<String> = []
    private let port: any CertificatePort

    private static let maximumVersions: Int = 4
    private static let maximumLists: Int = 256
    /// Otherwise a cell that keeps giving up accounts would fill the list. Earlier releases take no list that drops such entries.
    private static let mostSuperseded: Int = 5_000
    private static let validity: Duration = .seconds(30 * 86_400)
    private static let refresh: Duration = .seconds(7 * 86_400)
    /// A node whose clock is behind must not see a list from the future, with which it would refuse every edge.
    private static let backdating: Duration = .seconds(-3_600)

    package init(using port: any CertificatePort) { self.port = port }

    private func isSigned(_ list: EdgeRevocations, byOneOf roots: [Certificate]) -> Bool {
        roots.contains { port.isSigned(list.issuer, by: $0) }
    }

    /// The lists that nodes compare and exchange.
    package var current: [EdgeRevocations] { lists.filter { !retired.contains($0.digest) } }

    package var digests: [String] { current.map(\.digest).sorted() }

    package mutating func follow(roots: [Certificate]) {
        retired = Set(lists.filter { !isSigned($0, byOneOf: roots) }.map(\.digest))
    }

    /// OpenSSL uses one list for each CA. It is the one that came first, so that no revoked edge is accepted again.
    package var inForce: [CRL] {
        var seen: Set<String> = []
        return lists.filter { seen.insert($0.issuerKey).inserted }.map(\.list)
    }

    /// Adds a list that is trusted, unless it is outdated or there is no room.
    package mutating func insert(_ new: EdgeRevocations) {
        guard !lists.contains(where: { $0.digest == new.digest || $0.replaces(new) }) else { return }
        var kept = lists.filter { !new.replaces($0) }
        guard kept.count < Self.maximumLists,
            kept.count(where: { $0.issuerKey == new.issuerKey }) < Self.maximumVersions
        else { return }
        kept.insert(new, at: lists.firstIndex(where: new.replaces) ?? kept.count)
        lists = kept
    }

    /// Adds a list from another node.
    package mutating func receive(_ text: String, roots: [Certificate], now: Timestamp) throws {
        let new = try EdgeRevocations(text, using: port)
        // While a root is being removed, the nodes that still have it offer its lists to those that have retired them.
        guard !lists.contains(where: { $0.digest == new.digest }) else { return }
        // A CA further down could take the name of another one, and displace its list.
        guard isSigned(new, byOneOf: roots) else {
            throw JoinFailure("no root of this node has signed \(new.issuer.subject)")
        }
        guard new.list.thisUpdate <= now else {
            throw JoinFailure("the list of \(new.issuer.subject) is not valid yet; check the clocks")
        }
        insert(new)
    }

    /// Signs a new list if there is something to add or to merge, or if the present one is due or begins before `earliest`.
    package mutating func sign(
        adding added: [EdgeSerial],
        by issuer: any AuthorityKey,
        from earliest: Timestamp = .zero,
        now: Timestamp
    ) throws {
        let key = issuer.certificate.keyID
        let own = lists.filter { $0.issuerKey == key }
        if own.count == 1, own[0].serials.isSuperset(of: added), own[0].list.thisUpdate >= earliest,
            own[0].issuer.fingerprint == issuer.certificate.fingerprint,
            (.zero..<Self.refresh).contains(now - own[0].list.thisUpdate)
        {
            return
        }
        let start = own.map(\.list.thisUpdate).filter { $0 <= now }.reduce(max(earliest, now + Self.backdating), max)
        var serials = own.reduce(Set(added)) { $0.union($1.serials) }.filter { !$0.isObsolete(at: start) }
        let superseded = EdgeSerial.superseded(in: serials)
        if superseded.count > Self.mostSuperseded { serials.subtract(superseded) }
        let number = (own.map(\.list.number).max() ?? 0) + 1
        let list = try issuer.revoke(serials.map(\.bytes), number: number, validity: start...(now + Self.validity))
        lists = lists.filter { $0.issuerKey != key } + [try EdgeRevocations(issuer.certificate.pem + list, using: port)]
    }
}
