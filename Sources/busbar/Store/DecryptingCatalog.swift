import AdminAPI
import Compression
import EmbeddedStore
import Encryption
import Foundation
import RootKeys
import StorePorts
import TLS

/// Decrypts what a repair reads: the definitions of resources, and the groups of messages.
struct DecryptingCatalog: RepairCatalog {
    private let configuration: String?
    private let backup: String?
    private var names: CatalogNames = CatalogNames()
    private var reader: OfflineReader?
    private var hasKeyFromBackup: Bool = false

    /// Without one of these, all data of an encrypted store would be lost.
    private static let keyRows: [String] = [WrappedStoreKey.row, EncryptedStore.stateKey]

    /// `configuration` is the file that names the root key. `backup` supplies the store key if the store has lost it.
    init(configuration: String?, backup: String?) { (self.configuration, self.backup) = (configuration, backup) }

    mutating func prepare(reading read: (String) throws(StoreError) -> ConfigurationEntry?) throws(StoreError)
        -> [ConfigurationEntry]
    {
        var (rows, restored) = ([ConfigurationEntry](), [ConfigurationEntry]())
        for key in Self.keyRows {
            if let row = try read(key) {
                rows.append(row)
            } else if let backup, let row = try self.row(key, in: backup) {
                rows.append(row)
                restored.append(row)
            }
        }
        guard rows.count == Self.keyRows.count else { return [] }
        guard let configuration else {
            throw StoreError(.failed, "The store is corrupt and encrypted: use --config, which names its root key")
        }
        do {
            let key = try RootKeyCheck.open(WrappedStoreKey(decoding: rows[0].value), with: configuration)
            reader = OfflineReader(storeKey: key.bytes, cipher: OpenSSLCipher(), compressor: ZstdCompressor())
        } catch {
            throw StoreError(.failed, "The store is corrupt, and cannot be examined: \(error)")
        }
        hasKeyFromBackup = !restored.isEmpty
        return restored
    }

    /// It may also be a data directory, which has no manifest.
    private func row(_ key: String, in backup: String) throws(StoreError) -> ConfigurationEntry? {
        guard FileManager.default.fileExists(atPath: "\(backup)/\(BackupManifest.name)") else {
            return try ReadOnlyRows.configuration(key, in: backup)
        }
        do {
            return try OpenedBackup(at: backup, kit: nil, config: configuration).row(key)
        } catch {
            let advice: String =
                "Or restore it to another directory with `busbar restore DIRECTORY --kit`, and name that"
            throw error as? StoreError ?? StoreError(.failed, "\(error). \(advice)")
        }
    }

    mutating func add(_ entry: ConfigurationEntry) throws(StoreError) {
        guard entry.value.withUnsafeBytes(StoredPayload.isEncrypted) else { return names.add(entry) }
        if let value = reader?.open(entry.value, at: .configuration(entry.key)) {
            names.add(ConfigurationEntry(key: entry.key, value: value, revision: entry.revision))
        } else if reader == nil || hasKeyFromBackup {
            throw StoreError(
                .failed,
                "The store has lost its key: name an encrypted backup of this store, of any age, with --key-from"
            )
        }
    }

    func name(of place: StorePlace) -> String? { names.name(of: place) }

    /// A message under a tenant's key is not readable here. In a FIFO queue, all such messages form one group.
    func group(of content: [UInt8], key: MessageKey, in queue: UInt64) -> MessageGroup? {
        names.group(of: reader.map { $0.open(content, at: .message(queue: queue, key)) ?? [] } ?? content, in: queue)
    }
}
