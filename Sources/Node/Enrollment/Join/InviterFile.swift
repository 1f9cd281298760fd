import Foundation
import NodeSettings

/// A lone node's counterpart of the ids of members, in ``Invitation/issuers``. A restore deletes it, so that a backup cannot revive
/// a token that was used.
package enum InviterFile {
    private static func path(in data: String) -> String { data + "/inviter-id" }

    /// Reads the id, or creates one.
    package static func id(in data: String) throws -> UInt64 {
        if let id = (try? TextFile.read(path(in: data))).flatMap({ UInt64($0.asSecret) }) { return id }
        let id = UInt64.random(in: .min ... .max)
        try DurableFile.write("\(id)\n", to: path(in: data))
        return id
    }

    package static func remove(in data: String) throws {
        guard FileManager.default.fileExists(atPath: path(in: data)) else { return }
        try FileManager.default.removeItem(atPath: path(in: data))
    }
}
