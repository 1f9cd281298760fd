import Foundation
import Replication

/// The kinds of entries in the ``CellState``, by the first component of their keys.
package enum EntryKind: String, Sendable {
    /// A setting of the configuration file; see ``SharedSettings``.
    case setting
    /// A setting of the section `offsite`; see ``SharedOffsite``.
    case offsite
    /// An account, principal, access key or client certificate of the configuration file.
    case declared
    /// An account, principal or access key of the identity file.
    case identity
    /// The sealed secret of a declared access key.
    case secret
    case gossip
    case crl
    /// A local property that a member needs to lead; see ``MemberSecrets/traits(of:)``.
    case requires
    /// Bookkeeping of the leader.
    case cell

    package static let ringKey: String = gossip.key("ring")
    static let identityVersionKey: String = cell.key("identityVersion")

    package init?(key: String) { self.init(rawValue: String(key.prefix { $0 != "/" })) }

    func key(_ name: String) -> String { "\(rawValue)/\(name)" }

    func contains(_ key: String) -> Bool {
        let name = rawValue.utf8
        return key.utf8.starts(with: name) && key.utf8.dropFirst(name.count).first == UInt8(ascii: "/")
    }

    func entries(in all: [String: String]) -> [String: String] { all.filter { contains($0.key) } }

    /// Whether an entry comes from the configuration file, which a node never writes.
    package static func isConfigured(_ key: String) -> Bool {
        setting.contains(key) || offsite.contains(key) || declared.contains(key)
    }
}

/// The key of an account, or of something in it.
struct EntryPath {
    let key: String
    private let components: [Substring]

    init(_ key: String) {
        self.key = key
        components = key.utf8.split(separator: UInt8(ascii: "/")).map(Substring.init)
    }

    static func child(of parent: String, _ kind: String, _ name: String) -> String {
        "\(parent)/\(escaped(kind))/\(escaped(name))"
    }

    static func escaped(_ name: String) -> String {
        guard name.isEmpty || name.utf8.contains(where: "%/".utf8.contains) else { return name }
        return name.isEmpty ? "%" : name.replacing("%", with: "%25").replacing("/", with: "%2F")
    }

    var account: String { String(components.dropFirst().first ?? "") }
    var name: String { components.last.map { $0.removingPercentEncoding ?? String($0) } ?? "" }
    /// `account`, `user`, `role`, `key` or `certificate`.
    var kind: Substring { components.count > 3 ? components[components.count - 2] : "account" }

    /// What reports call the entry. Only accounts may have the same subject in both files.
    var subject: String {
        switch kind {
        case "account": "account \(account)"
        case "key": "access key \(name)"
        case "certificate": "client certificate \(name)"
        default: "\(kind) \(name) of account \(account)"
        }
    }
}

/// Entries by their parent, to rebuild accounts.
struct EntryTree {
    private let children: [String?: [(key: String, value: String)]]

    init(_ kind: EntryKind, in entries: [String: String]) {
        children = Dictionary(grouping: kind.entries(in: entries).sorted { $0.key < $1.key }) {
            CellState.parent(of: $0.key)
        }
    }

    /// Converts the children of an entry, or the accounts if `parent` is nil.
    func map<Value>(
        _ parent: EntryPath?,
        where isIncluded: (Substring) -> Bool = { _ in true },
        _ transform: (EntryPath, String) throws -> Value?
    ) rethrows -> [Value] {
        try (children[parent?.key] ?? []).compactMap { key, value in
            let path = EntryPath(key)
            return isIncluded(path.kind) ? try transform(path, value) : nil
        }
    }
}

/// JSON in which equal values have equal texts.
package enum CanonicalJSON {
    package static func encode(_ value: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(value), as: UTF8.self)
    }

    package static func decode<Value: Decodable>(_ bytes: some Sequence<UInt8>) throws -> Value {
        try JSONDecoder().decode(Value.self, from: Data(bytes))
    }
}
