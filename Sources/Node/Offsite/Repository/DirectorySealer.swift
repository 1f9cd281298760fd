import Backups
import EmbeddedStore
import Encryption
import RootKeys
import SansIO
import StorePorts

/// Seals the backups in directories of a store whose kit was replaced. The holder of an earlier kit may have the store key.
package struct DirectorySealer: Sendable {
    private let keys: SharedBackupKeys
    private let wrap: @Sendable ([UInt8]) throws -> [UInt8]?

    /// What `busbar recover` and `busbar store repair` read of a backup.
    private static let rows: [String] = [Escrow.row, WrappedStoreKey.row, EncryptedStore.stateKey]

    /// For a node that has not loaded its keys.
    package init() {
        self.init(keys: SharedBackupKeys(nil)) { _ in throw RecoveryFailure("the node is starting") }
    }

    /// `wrap` encrypts a key with the store's present root key, or returns nil if it cannot use that.
    package init(keys: SharedBackupKeys, wrap: @escaping @Sendable ([UInt8]) throws -> [UInt8]?) {
        self.keys = keys
        self.wrap = wrap
    }

    /// A `BackupSeal.Maker`. The backup's own rows say who may read it, so no replacement can come in between.
    package func seal(for store: String) throws -> BackupSeal? {
        guard !keys.isFirstGeneration,
            let row: ConfigurationEntry = try ReadOnlyRows.configuration(BackupKeys.row, in: store)
        else { return nil }
        guard let readers: BackupKeys = BackupKeys(row: row.value) else {
            throw RecoveryFailure("the row \(BackupKeys.row) cannot be read")
        }
        guard readers.generation > 0 else { return nil }
        let tools: BackupTools = .system
        let rows: [ConfigurationEntry] = try Self.rows.compactMap { try ReadOnlyRows.configuration($0, in: store) }
        let key: DirectoryKey = try DirectoryKey(rows: rows, tools: tools)
        let envelopes: [UInt8] = try key.envelopes(for: readers, tools: tools) { secret in
            // A replaced kit still has its login to Vault or KMS.
            guard try Self.isOfFile(rows.first { $0.key == WrappedStoreKey.row }?.value) else { return nil }
            let wrapped: [UInt8]? = try wrap(secret)
            return try Self.isOfFile(wrapped) ? wrapped : nil
        }
        return BackupSeal(key: key.key, envelopes: envelopes, cipher: tools.cipher)
    }

    private static func isOfFile(_ wrapped: [UInt8]?) throws -> Bool {
        guard let wrapped else { return false }
        return try WrappedStoreKey(decoding: wrapped).fileFingerprint != nil
    }
}
