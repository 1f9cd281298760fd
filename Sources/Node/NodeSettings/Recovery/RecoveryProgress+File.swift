import Backups
import Foundation
import SansIO

/// The file in the data directory.
extension RecoveryProgress {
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
