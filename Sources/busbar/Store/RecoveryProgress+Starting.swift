import Backups
import CellMember
import EmbeddedStore
import NodeSettings
import SansIO
import StorePorts

extension RecoveryProgress {
    /// Keeps the node of an unfinished recovery from serving beside the original, and from revoking the original's nodes.
    static func requireFinished(in data: String) throws {
        let stored: RecoveryProgress?
        // The node warns of a file that it cannot read, and then revokes nobody.
        do { stored = try RecoveryProgress(in: data) } catch { return }
        guard let recovery: Recovery = stored?.recovery, let step: Recovery.Step = recovery.next, step != .serve,
            try !isPromoted(data, since: recovery.time)
        else { return }
        throw RecoveryFailure(
            "the recovery in \(data) has stopped at the step `\(step.rawValue)`: run `busbar recover` again. If the "
                + "directory has another store by now, delete \(path(in: data))"
        )
    }

    /// `busbar promote` may have completed the work.
    private static func isPromoted(_ data: String, since time: Int64) throws -> Bool {
        guard FilePart.size(of: data + "/rocksdb/CURRENT") != nil,
            let row: ConfigurationEntry = try ReadOnlyRows.configuration(SuccessionRows.ownKey, in: data)
        else { return false }
        return CellSuccession(bytes: row.value).map { $0.time >= time } ?? false
    }
}
