import EmbeddedStore
import EventModel
import NodeSettings
import Replication
import RootKeys
import StorePorts

/// Makes a restored store and the files of a recovery kit, which may be much older, fit each other.
package final class NodeAdaptation {
    private let node: NodeConfiguration
    private let wrapped: WrappedStoreKey?
    private let opens: (WrappedStoreKey) -> Bool
    private let warn: (String) -> Void
    /// The rows as they were last handled. A follower calls this after every poll.
    private var seen: [String: [UInt8]] = [:]
    private var usableKey: [UInt8]?

    /// `wrapped` is the form of the store key that has opened the bucket, if any. `opens` tries the node's root keys.
    package init(
        _ node: NodeConfiguration,
        wrapped: WrappedStoreKey?,
        opens: @escaping (WrappedStoreKey) -> Bool,
        warn: @escaping (String) -> Void
    ) {
        (self.node, self.wrapped, self.opens, self.warn, usableKey) = (node, wrapped, opens, warn, wrapped?.encoded)
    }

    /// Updates the files, and returns the changes for the store.
    package func settle(_ store: StandbyStore) throws -> [ConfigurationChange] {
        if node.cellMembers != nil { try updateKeyRing(from: store) }
        try updateIdentityFile(from: store)
        return try [rootKey(in: store), enrollment(in: store)].compactMap { $0 }
    }

    private func row(_ key: String, in store: StandbyStore) throws -> [UInt8]? {
        try store.configuration(prefix: key).first { $0.key == key }?.value
    }

    private func isNews(_ key: String, _ value: [UInt8]?) -> Bool {
        value.map { seen.updateValue($0, forKey: key) != $0 } ?? false
    }

    /// For a single node's store of format 6 or earlier, which would start with the keys of its identity file.
    package func updateIdentityFile(from store: StandbyStore) throws {
        guard let file = node.identities?.file, let copy = try row(CellState.formerCopyRow, in: store),
            seen[CellState.formerCopyRow] != copy
        else { return }
        try StoredIdentities(in: store).writeCopy(to: file)
        seen[CellState.formerCopyRow] = copy
    }

    /// A restored cell takes its key ring from the file.
    private func updateKeyRing(from store: StandbyStore) throws {
        let ringKey = "cell-state/entry/" + EntryKind.ringKey
        if let path = node.cluster?.gossip?.keyRing, let text = try row(ringKey, in: store) {
            let ring = try GossipKeyRing(String(decoding: text, as: UTF8.self))
            if isNews(ringKey, text), (try? GossipKeyRing.load(path)) != ring {
                do { try ring.save(path) } catch { warn("other cells may not accept the gossip key: \(error)") }
            }
        }
    }

    /// The store may be from before or after a rotation of the root key, and the kit from the other side.
    private func rootKey(in store: StandbyStore) throws -> ConfigurationChange? {
        guard let wrapped, let stored = try row(WrappedStoreKey.row, in: store), stored != usableKey else { return nil }
        if opens(try WrappedStoreKey(decoding: stored)) {
            usableKey = stored
            return nil
        }
        if isNews(WrappedStoreKey.row, stored) {
            warn("the original had another root key then; the copy uses \(wrapped.rootKey)")
        }
        return ConfigurationChange(key: WrappedStoreKey.row, value: wrapped.encoded)
    }

    private func enrollment(in store: StandbyStore) throws -> ConfigurationChange? {
        let key = "enrolled-node/\(node.cell)/\(node.node)"
        guard let record = try row(key, in: store) else { return nil }
        if try JSONValue(parsing: record).object?["revoked"] != nil, isNews(key, []) {
            warn(
                "\(node.node) is revoked, and would not serve. `busbar recover` gives the node a fresh identity"
            )
        }
        return Self.withoutAPICertificate(key, record)
    }

    /// For a restore that may not know its node: the changes that let each member of a cell keep the API certificate that it has.
    package static func enrollments(of cell: String, in store: StandbyStore) throws(StoreError) -> [ConfigurationChange]
    {
        try store.configuration(prefix: "enrolled-node/\(cell)/").compactMap { withoutAPICertificate($0.key, $0.value) }
    }

    /// The issuing cell would renew the API's certificate for the former hosts. Without a record, it adopts the installed one.
    private static func withoutAPICertificate(_ key: String, _ row: [UInt8]) -> ConfigurationChange? {
        guard var record = (try? JSONValue(parsing: row))?.object, record["api"] != nil else { return nil }
        record["api"] = nil
        return ConfigurationChange(key: key, value: JSONValue.object(record).bytes)
    }
}
