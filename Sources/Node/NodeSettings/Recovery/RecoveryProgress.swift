import Backups
import Foundation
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

    package let request: Request
    package var recovery: Recovery
    /// The node's new keys, from before the issuer is asked until they are installed.
    package var keys: NodeKeys?
    /// How late the backup's knowledge of accounts is, in milliseconds since 1970; nil before the restore.
    package var backupTime: Int64?

    package init(_ request: Request, recovery: Recovery) {
        self.request = request
        self.recovery = recovery
    }

    /// Nil if the directory has none.
    package init?(in data: String) throws {
        let path: String = Self.path(in: data)
        guard RecoveryKit.exists(path) else { return nil }
        guard let stored: RecoveryProgress = RecoveryProgress(json: Array(try TextFile.read(path).utf8)) else {
            throw RecoveryFailure("\(path) is corrupt; delete it")
        }
        self = stored
    }

    /// The file gets the owner of the directory.
    package func write(in data: String) throws {
        var status: stat = stat()
        let isForOwner: Bool = geteuid() == 0 && stat(data, &status) == 0
        try DurableFile.write(
            jsonBytes,
            to: Self.path(in: data),
            owner: isForOwner ? (status.st_uid, status.st_gid) : nil
        )
    }

    package static func path(in data: String) -> String { "\(data)/recovery.json" }
}
