import Backups
import EmbeddedStore
import EventModel
import Foundation
import NodeSettings
import Offsite
import RootKeys
import SansIO
import StorePorts
import Transport

/// A backup that a kit has opened, and the files that a new machine gets from the two. Opening it writes nothing.
struct RecoverySource: RecoveryBackup {
    enum Place {
        case directory(String)
        case bucket(OffsiteBackup)
    }

    let kit: RecoveryKit
    let place: Place
    /// Those of the escrow, or else the kit's own.
    let files: RecoveryKit
    let hasEscrow: Bool
    /// The certificate of the kit's recovery credential.
    let credential: String?
    let medium: BackupMedium
    /// The parent of temporary directories; nil for the system's.
    var scratch: String?
    let options: BucketOptions
    /// False if the operator has said that the bucket is lost too.
    var hasBucket: Bool = true
    var consent: GainConsent = .reporting

    /// `text` is a URL or a directory.
    init(_ text: String, kit: RecoveryKit, options: BucketOptions, keyHolders: [String] = [], isReadOnly: Bool) throws {
        let opened: Escrow.Opened?
        if BucketURL.isURL(text) {
            let url: BucketURL = try BucketURL(text)
            let source: OpenBucket = try kit.withFiles {
                try OpenBucket(url, config: kit.configuration.path, options: options, isReadOnly: isReadOnly)
            }
            opened = try kit.secret.flatMap { secret in
                try Repository.escrow(in: source.bucket) { try Escrow.open($0, with: secret, tools: .system) }
            }
            let found: RecoveryKit = try kit.recoveryFiles(escrow: opened?.content, accepted: keyHolders)
            let backup: OffsiteBackup = try found.withFiles {
                try OffsiteBackup(source, config: found.configuration.path, kit: kit)
            }
            place = .bucket(backup)
            medium = .bucket(backup.repository)
            files = found
        } else {
            let path: String = URL(fileURLWithPath: text).standardizedFileURL.path
            let backup: OpenedBackup = try Self.open(path, with: kit)
            opened = try kit.secret.flatMap { secret in
                try backup.row(Escrow.row).flatMap { try Escrow.open($0.value, with: secret, tools: .system) }
            }
            let found: RecoveryKit = try kit.recoveryFiles(escrow: opened?.content, accepted: keyHolders)
            if let wrapped: WrappedStoreKey = try backup.wrappedKey() {
                _ = try found.withFiles { try RootKeyCheck.open(wrapped, with: found.configuration.path) }
            }
            place = .directory(path)
            medium = Self.medium(of: backup.backup.manifest)
            files = found
        }
        self.kit = kit
        self.options = options
        hasEscrow = opened != nil
        credential = opened?.credential
    }

    private static func open(_ directory: String, with kit: RecoveryKit) throws -> OpenedBackup {
        let cell: String = try Backup(at: directory).manifest.origin.cell
        guard cell == kit.cell else {
            throw RecoveryFailure("the backup is of cell \(cell), and the kit of \(kit.cell)")
        }
        return try OpenedBackup(at: directory, kit: kit, config: nil)
    }

    private static func medium(of manifest: BackupManifest) -> BackupMedium {
        let entries: [String] = [manifest.time] + manifest.files.map { "\($0.path) \($0.byteCount) \($0.checksum)" }
        let digest: [UInt8] = Digest.sha256(Array(entries.joined(separator: "\n").utf8))
        return .directory(time: Timestamp(rfc3339: manifest.time) ?? .zero, digest: Hexadecimal.text(digest))
    }

    var name: String {
        switch place {
        case .directory(let path): path
        case .bucket(let backup): "\(backup.url)"
        }
    }

    var cell: String { kit.cell }
    var kitTime: String { kit.written }

    func subject(now: Timestamp) throws -> Recovery.Subject {
        try files.subject(for: kit, credential: credential, now: now)
    }

    func formerCertificate() throws -> Certificate? { try files.peerCertificate() }

    func membership() throws -> GroupMembership {
        let isIssuing: Bool = try files.setting(["enrollment", "nodes", "key"]) != nil
        return GroupMembership(record: files.group, listed: try files.groupCells(), isIssuing: isIssuing)
    }

    func retiredCells(among names: [String]) throws -> [String] { try files.retiredCells(among: names) }

    func accountHistory(until time: Timestamp) throws -> AccountHistory {
        guard case .bucket(let backup) = place else { preconditionFailure("a directory has one state") }
        let folder: RehearsalDirectory = try RehearsalDirectory(in: scratch)
        defer { folder.remove() }
        var store: EmbeddedStoreConfiguration = backup.node.store
        store.directory = folder.path + "/data"
        FileDescriptorLimit.raise()
        do { return try backup.accountHistory(until: time, in: store) } catch let error as StoreError {
            throw RecoveryFailure(
                "the plan needs a copy of the store in \(folder.path): \(error.message). --scratch chooses another place"
            )
        }
    }
}

extension OffsiteBackup {
    /// It prints no progress, because the plan comes first.
    fileprivate func accountHistory(until time: Timestamp, in store: EmbeddedStoreConfiguration) throws
        -> AccountHistory
    {
        let restore: OffsiteRestore =
            try OffsiteRestore(repository, url: "\(url)", store: store, reader: reader) { line in
                if line.hasPrefix("warning:") { StandardStreams.say(line) }
            }
        return try restore.accountHistory(until: time)
    }
}
