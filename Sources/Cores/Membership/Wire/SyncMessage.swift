import SansIO

/// A full-state sync: two exchanges over a peer link.
///
/// 1. The first node sends its own claim and chain, and a digest with one entry for each known member. The other one
///    answers with the claims that are newer here or missing there (with their chains), with the entries that differ,
///    and with the keys of members for which the digest shows something newer.
/// 2. The first node sends the claims of those members, if there are any, and a digest of the edges, if the sums
///    differ. The answer contains the edges' claims and attachments.
///
/// Either message may name missing lists of accounts; the answer contains those that the other node has. A request for
/// lists alone is an exchange of the second kind.
///
/// A body consists of the format version, kind, trust domain, the sums of the members and of the edges, and then
/// sections (kind, 4 bytes of length, content). Sections of unknown kinds are skipped. Nothing is accepted because of
/// its sender: claims carry the signatures of their subjects, and a different state of a member only makes this node
/// probe the member itself.
package struct SyncMessage: Equatable {
    package enum Kind: UInt8 {
        case pull = 1
        case pullAnswer = 2
        case push = 3
        case pushAnswer = 4
    }

    package enum SectionKind: UInt8 {
        case chain = 1
        case claim = 2
        case suspicion = 3
        case attachment = 4
        case digest = 5
        case wanted = 6
        case edgeDigest = 7
        case listRequest = 8
        case accountList = 9
    }

    /// What one side knows about one member.
    package struct Entry: Equatable {
        static let bytes = 29

        var key: NodeKey
        var incarnation: UInt64
        /// The last 4 bytes of the certificate's fingerprint.
        var certificate: UInt32
        var state: Member.State

        package init(key: NodeKey, incarnation: UInt64, certificate: UInt32, state: Member.State) {
            self.key = key
            self.incarnation = incarnation
            self.certificate = certificate
            self.state = state
        }
    }

    static let formatVersion: UInt8 = 1
    /// The maximum size of the claims and chains in one body; the rest follows with the next sync.
    static let contentBytes = 700_000
    /// The maximum size of a body that is processed.
    static let maximumBytes = 4_000_000
    /// The maximum number of sections in a body that is processed, unknown ones included. A body with ``contentBytes``
    /// of the shortest sections has fewer.
    static let maximumSections = 8192
    /// The number of wrong signatures in one body after which the rest of it is ignored.
    static let maximumForgeries: UInt64 = 8

    var kind: Kind
    var domain: UInt64
    var viewSum: UInt64
    var edgeSum: UInt64
    var sections: [(kind: SectionKind, range: Range<Int>)] = []

    package static func == (left: SyncMessage, right: SyncMessage) -> Bool {
        left.kind == right.kind && left.domain == right.domain && left.viewSum == right.viewSum
    }

    package static func begin(_ kind: Kind, domain: UInt64, viewSum: UInt64, edgeSum: UInt64) -> [UInt8] {
        var bytes: [UInt8] = [formatVersion, kind.rawValue]
        bytes.appendInteger(domain)
        bytes.appendInteger(viewSum)
        bytes.appendInteger(edgeSum)
        return bytes
    }

    package static func append(_ kind: SectionKind, _ content: [UInt8], to bytes: inout [UInt8]) {
        bytes.append(kind.rawValue)
        bytes.appendInteger(UInt32(truncatingIfNeeded: content.count))
        bytes.append(contentsOf: content)
    }

    init?(_ bytes: [UInt8]) {
        guard bytes.count <= Self.maximumBytes else { return nil }
        var reader = ByteReader(bytes)
        guard reader.byte() == Self.formatVersion, let kind = reader.byte().flatMap(Kind.init(rawValue:)),
            let domain = reader.integer(UInt64.self), let viewSum = reader.integer(UInt64.self),
            let edgeSum = reader.integer(UInt64.self)
        else { return nil }
        self.kind = kind
        self.domain = domain
        self.viewSum = viewSum
        self.edgeSum = edgeSum
        var count = 0
        while reader.remaining > 0 {
            count += 1
            guard count <= Self.maximumSections else { return nil }
            guard let section = reader.byte(), let count = reader.integer(UInt32.self),
                let range = reader.range(Int(count))
            else {
                return nil
            }
            if let section = SectionKind(rawValue: section) { sections.append((section, range)) }
        }
    }

    package static func append(_ entry: Entry, to bytes: inout [UInt8]) {
        bytes.append(entry.key.digest)
        bytes.appendInteger(entry.incarnation)
        bytes.appendInteger(entry.certificate)
        bytes.append(PingBody.code(entry.state))
    }

    /// The entries in all sections of a kind: the first one for each key, and at most `limit`.
    func entries(_ kind: SectionKind, in bytes: [UInt8], limit: Int) -> [Entry] {
        var known: Set<NodeKey> = []
        var entries: [Entry] = []
        for section in sections where section.kind == kind && entries.count < limit {
            for entry in Self.entries(bytes, section.range, limit: limit) where entries.count < limit {
                if known.insert(entry.key).inserted { entries.append(entry) }
            }
        }
        return entries
    }

    /// The keys in all sections of wanted members: each once, and at most `limit`.
    func wanted(in bytes: [UInt8], limit: Int) -> [NodeKey] {
        var known: Set<NodeKey> = []
        var keys: [NodeKey] = []
        for section in sections where section.kind == .wanted {
            var reader = ByteReader(bytes, section.range)
            while keys.count < limit, let digest = reader.digest() {
                if known.insert(NodeKey(digest)).inserted { keys.append(NodeKey(digest)) }
            }
        }
        return keys
    }

    /// The names of the requested lists: each once, and at most `limit`.
    func listNames(in bytes: [UInt8], limit: Int) -> [AccountListName] {
        var names: [AccountListName] = []
        for section in sections where section.kind == .listRequest {
            var reader = ByteReader(bytes, section.range)
            while names.count < limit, let name = reader.accountListName() {
                if !names.contains(name) { names.append(name) }
            }
        }
        return names
    }

    private static func entries(_ bytes: [UInt8], _ range: Range<Int>, limit: Int) -> [Entry] {
        var reader = ByteReader(bytes, range)
        var entries: [Entry] = []
        while reader.remaining >= Entry.bytes, entries.count < limit {
            guard let key = reader.digest(), let incarnation = reader.integer(UInt64.self),
                let certificate = reader.integer(UInt32.self),
                let state = reader.byte().flatMap(PingBody.state)
            else { break }
            entries.append(
                Entry(key: NodeKey(key), incarnation: incarnation, certificate: certificate, state: state)
            )
        }
        return entries
    }
}
