import AdminAPI
import ArgumentParser
import Backups
import Foundation
import NodeSettings
import Trust

/// The cells that a backup has, and that this machine knows to be removed since. Only a member of the group can know that.
struct LaterRemovals {
    /// Whether the running group was asked. The files of a machine miss a removal for which it was down.
    let isComplete: Bool
    private let cells: [String]

    /// `names` are the cells of the group according to the backup.
    init(among names: [String], kit: RecoveryKit) throws {
        // Another installation may have the same names, but shares no secret with the kit.
        let isMember: Bool =
            names.count > 1
            && kit.files.contains { !$0.isPublic && FileManager.default.contents(atPath: $0.path) == $0.content }
        guard isMember else {
            isComplete = false
            cells = []
            return
        }
        let file: String = kit.configuration.path
        let first: GroupCell =
            GroupCell(name: kit.cell, node: kit.node, file: file, credentials: try AdminCredentials.parse([]))
        let record: GroupRecord? = first.groupView(awaitsLeader: false)?.record
        let folder: String = URL(fileURLWithPath: file).deletingLastPathComponent().path
        isComplete = record != nil
        cells = names.filter { name in
            if let record { return record.state(of: name) == .removed }
            return FileManager.default.fileExists(atPath: "\(folder)/\(name).yaml.removed")
        }
    }

    /// A rehearsal fails. A recovery goes on, because it works if no edge and no other cell knows of the removal.
    func report(isRehearsal: Bool) throws {
        guard !cells.isEmpty else { return }
        let text: String =
            "the backup is older than the removal of \(cells.joined(separator: ", ")). A removed cell cannot be recovered, "
            + "so the accounts that it had then would be lost. Use a later backup"
        guard !isRehearsal else { throw RecoveryFailure(text) }
        StandardStreams.say("Warning: \(text).")
    }
}
