import EventModel
import SansIO

/// An invitation as the operator carries it to a new machine: `busbar1.PAYLOAD.CHECKSUM`.
///
/// The payload is JSON in base64url, and readers skip unknown fields. The checksum only detects copying errors. The cell stores a
/// digest of the whole text, which detects deliberate changes.
package struct JoinToken: JSONRecord, Equatable, Sendable {
    /// What the invited node becomes: ``memberKind``, ``nodeKind``, ``repeatKind`` or ``edgeKind``.
    package var kind: String = JoinToken.memberKind
    /// Identifies the invitation in the store and in the audit log.
    package var id: String
    var secret: String
    /// The host in the URIs of the members' certificates.
    package var authority: String
    package var cell: String
    /// The peer address of each member, by name; for an edge, its enrollment address. Empty for the first node of a cell.
    package var members: [String: String]
    /// The SHA-256 fingerprints of the root certificates that the cell trusts; empty for an edge.
    package var roots: [String]
    /// Milliseconds since 1970.
    package var expires: Int64
    package var edge: EdgeInvitation?
    package var node: NodeInvitation?

    /// A member that has its certificate already.
    static let memberKind: String = "member"
    /// A member that gets its certificates with the token.
    package static let nodeKind: String = "node"
    /// A node that gets new certificates in place, and keeps its configuration and data.
    package static let repeatKind: String = "again"
    package static let edgeKind: String = "edge"
    private static let prefix: String = "busbar"
    private static let version: Int = 1
    package static let maximumBytes: Int = 64 << 10

    package init(
        cellOf issuer: NodeIdentity,
        members: [String: String],
        roots: [String],
        expires: Timestamp,
        using random: inout some RandomNumberGenerator
    ) {
        id = Hexadecimal.text(random.next() as UInt64)
        secret = Self.makeSecret(using: &random)
        (authority, cell) = (issuer.authority, issuer.cell)
        (self.members, self.roots, self.expires) = (members, roots, expires.milliseconds)
    }

    /// Parses a token. White space is ignored, because terminals and mail wrap long lines. Errors never quote the text.
    package init(text: String) throws(JoinFailure) {
        let parts = Self.compact(text).split(separator: ".", omittingEmptySubsequences: false)
        guard text.utf8.count <= Self.maximumBytes, let head = parts.first, head.hasPrefix(Self.prefix),
            let version = Int(head.dropFirst(Self.prefix.count))
        else { throw JoinFailure("this is not a join token; `busbar cell invite` or `busbar edge invite` prints one") }
        guard version == Self.version else {
            throw JoinFailure("the token has version \(version), which this program cannot read; upgrade Busbar here")
        }
        let altered = JoinFailure("the token is incomplete or was altered; copy it again, and put it in quotes")
        guard parts.count == 3, Self.checksum("\(head).\(parts[1])") == parts[2] else { throw altered }
        let padding = String(repeating: "=", count: (4 - parts[1].count % 4) % 4)
        let base64: [UInt8] = Array((Self.translated(parts[1], from: "-_", to: "+/") + padding).utf8)
        guard let payload = Base64.decode(base64.span, allowsStrayBits: true),
            let kind = (try? JSONValue(parsing: payload))?.object?["kind"]?.string
        else { throw altered }
        let hasCertificates: Bool = [Self.nodeKind, Self.repeatKind].contains(kind)
        guard hasCertificates || [Self.memberKind, Self.edgeKind].contains(kind) else {
            throw JoinFailure("the token invites a kind of node that this program cannot set up; upgrade Busbar here")
        }
        guard let token = Self(untrustedJSON: payload), !token.members.isEmpty || hasCertificates,
            token.peers.count == token.members.count, Hexadecimal.bytes(token.id)?.count == 8,
            (token.edge != nil) == (kind == Self.edgeKind), token.edge?.problem == nil,
            (token.node != nil) == hasCertificates, token.node.map(token.isValid) != false
        else { throw altered }
        self = token
    }

    package func text() throws -> String {
        let payload: String = Self.translated(Base64.encode(jsonBytes).prefix { $0 != "=" }, from: "+/", to: "-_")
        let body = "\(Self.prefix)\(Self.version).\(payload)"
        return "\(body).\(Self.checksum(body))"
    }

    /// The members, each with the identity that it must prove.
    package var peers: [PeerAddress] { peers(members, of: cell) }

    /// The port of a new node's peer listener, unless the operator names another.
    package var peerPort: UInt16 { peers.first?.endpoint.port ?? 7401 }

    /// The enrollment listeners at which the node gets its certificates.
    package var issuers: [PeerAddress] { node.map { peers($0.addresses, of: $0.issuer) } ?? [] }

    private func isValid(_ node: NodeInvitation) -> Bool {
        [cell, node.name].allSatisfy(NodeInvitation.isName) && !issuers.isEmpty && issuers.count == node.addresses.count
    }

    private func peers(_ members: [String: String], of cell: String) -> [PeerAddress] {
        members.sorted { $0.key < $1.key }.compactMap { name, address in
            guard let identity = NodeIdentity(authority: authority, cell: cell, node: name) else { return nil }
            return NodeEndpoint(text: address).map { PeerAddress(endpoint: $0, uri: identity.uri) }
        }
    }

    /// 128 random bits as hexadecimal digits.
    package static func makeSecret(using random: inout some RandomNumberGenerator) -> String {
        Hexadecimal.text(random.next() as UInt64) + Hexadecimal.text(random.next() as UInt64)
    }

    /// What the cell stores in place of a token or another secret.
    package static func digest(_ text: String) -> String {
        Hexadecimal.text(Digest.sha256(Array(compact(text).utf8)))
    }

    /// Whether a text begins like a token.
    package static func isStart(_ text: String) -> Bool {
        // Every payload begins with `{"`.
        let start: Substring = text.drop(while: \.isWhitespace)
        let rest: Substring = start.dropFirst(prefix.count)
        return start.hasPrefix(prefix) && rest.first?.isNumber == true && rest.drop(while: \.isNumber).hasPrefix(".ey")
    }

    private static func translated(_ text: Substring, from former: String, to next: String) -> String {
        let table: [Character: Character] = Dictionary(uniqueKeysWithValues: zip(former, next))
        return String(text.map { table[$0] ?? $0 })
    }

    private static func checksum(_ body: String) -> Substring { digest(body).prefix(8) }

    private static func compact(_ text: String) -> String { text.filter { !$0.isWhitespace } }
}
