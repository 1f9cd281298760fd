import ArgumentParser
import Backups
import EmbeddedStore
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import SansIO
import StorePorts

/// A backup in a directory whose files can be read. A sealed one needs a recovery kit or a root key for that.
struct OpenedBackup {
    let backup: Backup
    /// Those that a sealed backup has beside its store.
    private let rows: [ConfigurationEntry]?

    /// `config` is a file that names root keys. Those of the kit count too.
    init(at path: String, kit: RecoveryKit?, config: String?) throws {
        let found: Backup = try Backup(at: path)
        guard let envelopes: [UInt8] = try found.envelopes() else {
            backup = found
            rows = nil
            return
        }
        let tools: BackupTools = .system
        var problems: String = ""
        let recipient: RecipientKey? = try kit?.secret?.key(for: tools.sealer)
        let key: DirectoryKey? = try DirectoryKey.open(envelopes, kit: recipient, tools: tools) { bytes in
            let wrapped: WrappedStoreKey = try WrappedStoreKey(decoding: bytes)
            if let config {
                do { return try RootKeyCheck.open(wrapped, with: config).bytes } catch { problems += "; \(error)" }
            }
            guard let kit else { return nil }
            do {
                return try kit.withFiles { try RootKeyCheck.open(wrapped, with: kit.configuration.path) }.bytes
            } catch {
                problems += "; \(error)"
                return nil
            }
        }
        guard let key else {
            throw RecoveryFailure(
                "\(path) is sealed, because the recovery kit of \(found.manifest.origin.cell) was replaced. "
                    + "Give --kit with a kit that was valid at \(found.manifest.time)\(problems)"
            )
        }
        backup = try found.opened(with: BackupSeal(key: key.key, envelopes: envelopes, cipher: tools.cipher))
        rows = key.rows
    }

    /// One of the rows that `DirectorySealer` names.
    func row(_ key: String) throws -> ConfigurationEntry? {
        guard let rows else { return try ReadOnlyRows.configuration(key, in: backup.path) }
        return rows.first { $0.key == key }
    }

    /// Nil if the store is not encrypted.
    func wrappedKey() throws -> WrappedStoreKey? {
        try row(WrappedStoreKey.row).map { try WrappedStoreKey(decoding: $0.value) }
    }

    /// Checks that a kit's file or a configuration opens a backup whose checksums are right, or else says what it needs.
    /// Returns the sentence that tells what opens it; nil if nothing was tried.
    static func checkKeys(of found: Backup, kit file: String?, config: String?) throws -> String? {
        guard !found.manifest.isSealed || file != nil || config != nil else {
            StandardStreams.say(
                "The backup is sealed, because a kit was replaced. Add --kit to check that a kit opens it."
            )
            return nil
        }
        do {
            let kit: RecoveryKit? = try file.map { try RecoveryKit(file: $0, opening: found.path) }
            let opened: OpenedBackup = try OpenedBackup(at: found.path, kit: kit, config: config)
            if found.manifest.isSealed { try opened.backup.verify() }
            if let file, let kit {
                _ = try RecoverySource(found.path, kit: kit, options: BucketOptions.parse([]), isReadOnly: true)
                return "\(file) opens it."
            }
            guard let wrapped: WrappedStoreKey = try opened.wrappedKey() else { return nil }
            guard let config else {
                StandardStreams.say(RootKeyCheck.reminder(wrapped.rootKey))
                return nil
            }
            try RootKeyCheck.open(wrapped, with: config)
            return "A root key of \(config) opens it."
        } catch let error as StoreError {
            throw RestoreFailure(error.message)
        }
    }
}
