import Backups
import EmbeddedStore
import Foundation
import NodeSettings
import Offsite
import RootKeys
import SansIO
import StorePorts

/// A backup that a kit has opened, and the files that a new machine gets from the two. Opening it writes nothing.
struct RecoverySource {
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
            place = .bucket(
                try found.withFiles { try OffsiteBackup(source, config: found.configuration.path, kit: kit) }
            )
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
            files = found
        }
        self.kit = kit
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

    /// A recovery of these files that has taken no step yet.
    func begin(_ request: RecoveryProgress.Request) throws -> RecoveryProgress {
        let subject: Recovery.Subject = try files.subject(for: kit, credential: credential, now: .system)
        let recovery: Recovery = Recovery(request.purpose, of: subject, now: .system, random: .random(in: 1 ... .max))
        return RecoveryProgress(request, recovery: recovery)
    }

    var name: String {
        switch place {
        case .directory(let path): path
        case .bucket(let backup): "\(backup.url)"
        }
    }

    /// Where the configuration and keys come from.
    var summary: String {
        guard !hasEscrow else {
            return "The configuration and keys are those of \(files.node), from the backup's escrow."
        }
        return "The backup has no escrow for this kit, so the machine's files are those of \(kit.written): "
            + "repeat later changes of admin tokens, CAs and listeners, and write a new kit."
    }
}
