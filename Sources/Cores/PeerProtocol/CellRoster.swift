import SansIO

/// The members and the leader of a cell, as one member knows them.
///
/// A roster does not name its cell: the certificate of the sender does, so no node can describe another cell.
///
/// Layout, big-endian: `C` `R`; the term (8 bytes, 0 for none); the leader's name; the number of members (1 byte); for each member
/// its name, host and port (2 bytes), the number of its API URLs (1 byte) and the URLs. Each text follows its length (2 bytes).
/// Readers skip whatever comes after the last member.
public struct CellRoster: Equatable, Sendable {
    /// One member.
    public struct Member: Equatable, Sendable {
        /// The node name in its certificate.
        public var name: String
        /// Its peer listener.
        public var endpoint: NodeEndpoint
        /// Its API listeners, such as `https://10.0.0.1:443`.
        public var apiURLs: [String]

        /// Creates a member.
        public init(name: String, endpoint: NodeEndpoint, apiURLs: [String] = []) {
            (self.name, self.endpoint, self.apiURLs) = (name, endpoint, apiURLs)
        }
    }

    /// The members; empty while the sender waits to join.
    public var members: [Member]
    /// The name of the elected member, which may not serve yet.
    public var leader: String?
    /// The term in which the sender itself serves as the leader; nil if it does not.
    public var term: UInt64?

    /// The maximum number of members.
    public static let maximumMembers: Int = 16
    private static let maximumURLs: Int = 4
    private static let maximumTextBytes: Int = 272
    private static let mark: UInt16 = 0x4352

    /// Creates a roster.
    public init(members: [Member], leader: String? = nil, term: UInt64? = nil) {
        (self.members, self.leader, self.term) = (members, leader, term)
    }

    /// The bytes of the roster, without what exceeds the limits.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendInteger(Self.mark)
        bytes.appendInteger(term ?? 0)
        Self.append(leader ?? "", to: &bytes)
        bytes.append(UInt8(min(members.count, Self.maximumMembers)))
        for member in members.prefix(Self.maximumMembers) {
            Self.append(member.name, to: &bytes)
            Self.append(member.endpoint.host, to: &bytes)
            bytes.appendInteger(member.endpoint.port)
            bytes.append(UInt8(min(member.apiURLs.count, Self.maximumURLs)))
            for url in member.apiURLs.prefix(Self.maximumURLs) { Self.append(url, to: &bytes) }
        }
        return bytes
    }

    /// Decodes a roster.
    ///
    /// - Throws: ``FrameError`` if the bytes are not a roster, or exceed its limits.
    public init(decoding bytes: [UInt8]) throws(FrameError) {
        var reader = FrameReader(bytes)
        guard try reader.integer(UInt16.self) == Self.mark else {
            throw FrameError(.notAFrame, "the bytes do not begin like a roster")
        }
        let term = try reader.integer(UInt64.self)
        let leader = try Self.text(&reader)
        let count = Int(try reader.byte())
        guard count <= Self.maximumMembers else { throw FrameError(.tooLarge, "\(count) members in a roster") }
        var members: [Member] = []
        for _ in 0..<count { members.append(try Self.member(&reader)) }
        self.init(members: members, leader: leader.isEmpty ? nil : leader, term: term == 0 ? nil : term)
    }

    private static func member(_ reader: inout FrameReader) throws(FrameError) -> Member {
        let name = try text(&reader)
        let endpoint = NodeEndpoint(host: try text(&reader), port: try reader.integer(UInt16.self))
        guard !name.isEmpty, !endpoint.host.isEmpty, !endpoint.host.contains("/"), endpoint.port > 0 else {
            throw FrameError(.malformed, "a member of a roster has no valid name or address")
        }
        let count = Int(try reader.byte())
        guard count <= maximumURLs else { throw FrameError(.tooLarge, "\(count) URLs of a member") }
        var member = Member(name: name, endpoint: endpoint)
        for _ in 0..<count { member.apiURLs.append(try text(&reader)) }
        return member
    }

    private static func append(_ text: String, to bytes: inout [UInt8]) {
        var text: [UInt8] = Array(text.utf8)
        if text.count > maximumTextBytes { text.removeLast(text.count - maximumTextBytes) }
        bytes.appendInteger(UInt16(text.count))
        bytes.append(contentsOf: text)
    }

    /// Reads visible ASCII only, because the texts end up in logs, files and header fields.
    private static func text(_ reader: inout FrameReader) throws(FrameError) -> String {
        let range = try reader.skip(Int(reader.integer(UInt16.self)))
        let text = try reader.text(range, limit: maximumTextBytes, "a text of a roster")
        guard text.utf8.allSatisfy({ (0x21..<0x7F).contains($0) }) else {
            throw FrameError(.malformed, "a text of a roster is not visible ASCII")
        }
        return text
    }
}

extension PeerPath {
    /// Accepts by POST the ``CellRoster`` that the sender got last, or an empty body. A member responds with its roster as soon as
    /// that differs, or after ``rosterWait``. A lone node responds with status 204.
    public static let roster: String = "/peer/v1/cell"
    /// How long a member holds a request for an unchanged roster.
    public static let rosterWait: Duration = .seconds(45)
}
