import EmbeddedStore
import Foundation
import NodeSettings
import StorePorts
import Synchronization

/// The copy of the identity file that the members of a cell share, in the configuration entries of their store.
///
/// Each account has an entry of its own, so that a change of one account is small. The secrets in it are sealed, as in the file.
package struct SharedIdentities: Equatable, Sendable {
    /// Names this version of the copy. No other version ever has the same name. Nil while there is no copy.
    var version: String?
    /// The accounts of the identity file as JSON, by their number.
    var accounts: [String: [UInt8]] = [:]
    /// The accounts that the configuration file of the member declares that was active last, in order. They are not shared.
    var declared: [String] = []

    package static let prefix = "identity/"
    private static let versionKey = prefix + "version"
    private static let declaredKey = prefix + "declared"
    private static let accountPrefix = prefix + "account/"

    init() {}

    /// Reads the entries whose keys begin with ``prefix``.
    package init(_ entries: [ConfigurationEntry]) {
        for entry in entries {
            let text = { String(decoding: entry.value, as: UTF8.self) }
            if entry.key == Self.versionKey {
                version = text()
            } else if entry.key == Self.declaredKey {
                declared = text().split(separator: " ").map(String.init)
            } else if entry.key.hasPrefix(Self.accountPrefix) {
                accounts[String(entry.key.dropFirst(Self.accountPrefix.count))] = entry.value
            }
        }
    }

    /// The changes of the store that make another copy of this one.
    func changes(to next: SharedIdentities) -> [ConfigurationChange] {
        var changes: [ConfigurationChange] = []
        func change(_ key: String, _ value: [UInt8]?) { changes.append(ConfigurationChange(key: key, value: value)) }
        for id in accounts.keys.sorted() where next.accounts[id] == nil { change(Self.accountPrefix + id, nil) }
        for (id, account) in next.accounts.sorted(by: { $0.key < $1.key }) where accounts[id] != account {
            change(Self.accountPrefix + id, account)
        }
        if next.version != version { change(Self.versionKey, next.version.map { Array($0.utf8) }) }
        if next.declared != declared { change(Self.declaredKey, Array(next.declared.joined(separator: " ").utf8)) }
        return changes
    }

    /// The accounts of an identity file as they are in a copy.
    static func accounts(of file: IdentityFile) throws -> [String: [UInt8]] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let pairs = try file.accounts.map { ($0.id, [UInt8](try encoder.encode($0))) }
        return Dictionary(pairs) { first, _ in first }
    }

    /// The identity file of which this is the copy.
    var file: IdentityFile {
        get throws {
            let decoder = JSONDecoder()
            var file = IdentityFile()
            file.accounts = try accounts.sorted { $0.key < $1.key }
                .map { try decoder.decode(IdentityFile.Account.self, from: Data($0.value)) }
            return file
        }
    }

    /// Takes the copy out of the store of a standby, on the thread of that store.
    final class Reading: Sendable {
        private let found = Mutex(SharedIdentities())

        var identities: SharedIdentities { found.withLock { $0 } }

        func read(_ store: StandbyStore) throws(StoreError) {
            let entries = try store.configuration(prefix: SharedIdentities.prefix)
            found.withLock { $0 = SharedIdentities(entries) }
        }
    }
}
