import AdminAPI
import EmbeddedStore
import Encryption
import Logging
import NIOCore
import NodeSettings
import NodeSupport
import RootKeys
import Router
import SansIO
import StorePorts

/// Gives an open store its key, and encrypts a new store before the node serves.
struct EncryptionStart: Sendable {
    let core: NIOLoopBound<NodeCore>
    let keys: StoreKeyCache
    let configuration: NodeConfiguration
    let log: Logger

    /// Runs before the router starts.
    func unlock() async throws {
        let rows = try await core.perform { $0.store.configuration(keys: [WrappedStoreKey.row], completion: $1) }
        keys.follow(try rows[0].map { try WrappedStoreKey(decoding: $0.value) })
        if rows[0] == nil, configuration.encryption != nil { try await createKeyIfNew() }
        if configuration.encryption == nil, !configuration.allowsUnencryptedStore, try await isNew() {
            throw StartFailure(description: EncryptionSettings.requirement)
        }
        let key = try await askHolder { try await keys.key() }
        try await core.eventLoop.submit {
            let node = core.value
            if let key { node.router.encryption.unlock(storeKey: key.bytes) }
            node.admin.encryption = NodeEncryption(
                keys,
                node: node.parts,
                store: node.store,
                eventLoop: core.eventLoop,
                log: log
            )
            node.admin.backup.rootKey = { [keys] in keys.status.rootKey }
        }.get()
    }

    /// Runs after the router has started: a store that has a key never serves unencrypted.
    func enable() async throws {
        guard keys.status.wrapped != nil else { return }
        guard try await core.eventLoop.submit({ core.value.router.encryption.status.phase == .off }).get() else {
            return
        }
        try await core.perform { $0.router.encryption.enable(completion: $1) }
    }

    /// A store that was restored, or that has joined a cell, has rows.
    private func isNew() async throws -> Bool {
        try await core.perform {
            $0.store.configuration(from: "", before: nil, limit: 1, within: .node(bytes: 0), completion: $1)
        }.isEmpty
    }

    /// The key is the store's first row, so a crash cannot make a new store look like an existing one.
    private func createKeyIfNew() async throws {
        guard try await isNew() else {
            return log.notice("the store is not encrypted yet; `busbar encryption enable` converts it")
        }
        let key = try StoreKey.generate()
        let wrapped = try await askHolder { try await keys.wrap(key) }
        let row = ConfigurationChange(key: WrappedStoreKey.row, value: wrapped.encoded, expectedRevision: 0)
        try await core.perform { $0.store.configure([row], completion: $1) }
        keys.follow(wrapped, key: key)
        log.notice(
            "the new store and its backups are useless without the root key",
            metadata: ["rootKey": "\(wrapped.rootKey)"]
        )
    }

    /// A single node waits for the holder. A member fails, so that another one can try.
    private func askHolder<Value>(_ step: () async throws -> Value) async throws -> Value {
        guard configuration.cellMembers == nil else { return try await step() }
        return try await StoreKeyCache.waitingForHolder(log: log, step)
    }
}
