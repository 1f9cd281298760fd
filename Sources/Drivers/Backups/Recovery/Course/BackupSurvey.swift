import EventModel
import SansIO

package enum BackupMedium: Sendable {
    case bucket(Repository)
    /// `digest` is that of the manifest.
    case directory(time: Timestamp, digest: String)

    var repository: Repository? { if case .bucket(let repository) = self { repository } else { nil } }

    /// Identifies a directory's files, or the store whose backup a bucket has.
    var content: String {
        switch self {
        case .bucket(let repository): Hexadecimal.text(repository.sealer.store)
        case .directory(_, let digest): digest
        }
    }
}

/// What a backup would give, as far as a plan needs it. Making it changes neither the backup nor the machine.
package struct BackupSurvey: Codable, Equatable, Sendable {
    /// See ``BackupMedium/content``.
    let content: String
    /// The recovery point, in milliseconds since 1970.
    package internal(set) var time: Int64?
    /// Why that is unknown.
    var problem: String?
    /// Only for an earlier time.
    var accounts: AccountHistory?
}

extension BackupSurvey {
    init(of backup: any RecoveryBackup, until goal: Timestamp?) throws {
        content = backup.medium.content
        switch backup.medium {
        case .directory(let taken, _): time = taken.milliseconds
        case .bucket(let repository):
            if let goal {
                time = try repository.recoveryTime(until: goal).milliseconds
                accounts = try backup.accountHistory(until: goal)
                return
            }
            // A warm copy may need no checkpoint, so only the restore can tell whether damage matters.
            switch try Repository.attempt({ try repository.recoveryTime(until: nil) }) {
            case .success(let reached): time = reached.milliseconds
            case .failure(let damage): problem = "\(damage)"
            }
        }
    }
}
