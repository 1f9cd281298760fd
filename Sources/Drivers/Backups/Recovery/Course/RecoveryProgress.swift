import SansIO

/// How far `busbar recover` has come. It stays in the data directory, where the node learns from it that it must revoke lost nodes.
package struct RecoveryProgress: JSONRecord, Equatable, Sendable {
    /// What a later run must repeat to continue this one.
    package struct Request: Codable, Equatable, Sendable {
        package var source: String
        package var purpose: Recovery.Purpose
        package var address: String?
        package var until: String?

        package init(source: String, purpose: Recovery.Purpose, address: String?, until: String?) {
            self.source = source
            self.purpose = purpose
            self.address = address
            self.until = until
        }
    }

    /// The private keys of a node, as PEM text.
    package struct Keys: Codable, Equatable, Sendable {
        package let peer: String
        package let api: String

        package init(peer: String, api: String) {
            self.peer = peer
            self.api = api
        }
    }

    package let request: Request
    package var recovery: Recovery
    /// The node's new keys, from before the issuer is asked until they are installed.
    var keys: Keys?
    /// How late the backup's knowledge of accounts is, in milliseconds since 1970; nil before the restore.
    var backupTime: Int64?
    /// What the plan was made of.
    var survey: BackupSurvey?
    /// The ID of the incarnation that has superseded the original. `busbar promote` may have chosen it.
    var promotedID: UInt64?
    /// The cells of the group that the restored store knows to be retired.
    var retiredCells: [String]?
    /// Whether the accounts of the group were compared. Later moves are the operator's.
    var isSettled: Bool?

    package init(_ request: Request, recovery: Recovery) {
        self.request = request
        self.recovery = recovery
    }

    /// Whether a backup at the place of the request is still the one that this recovery has restored.
    func isOf(_ medium: BackupMedium) throws -> Bool {
        if let survey, survey.content != medium.content { return false }
        switch medium {
        case .directory: return true
        case .bucket(let repository):
            // The recovered node adds to the bucket, so only its own promotion tells it from another state of the same store.
            guard recovery.next == nil || recovery.next == .serve else { return true }
            return try repository.highestIncarnation().id == promotedID ?? recovery.incarnationID
        }
    }
}
