import Foundation
import Replication

/// Keeps the node's own files up to date: the key ring, and the copies of the revocation lists.
extension StateFiles {
    /// Writes the committed state to them, and removes the commands that it has run. An unsubmitted edit of the ring stays.
    ///
    /// - Returns: an error for each file that remains out of date.
    package mutating func write(_ state: CellState) -> [String] {
        var failures: [String] = []
        func attempt(_ work: () throws -> Void) {
            do { try work() } catch { failures.append("\(error)") }
        }
        attempt { try writeRing(state) }
        for lists in SharedRevocations.allCases { attempt { try lists.save(state, in: configuration.dataDirectory) } }
        attempt { try queue.remove(queue.commands().filter(state.hasRun)) }
        if failures.isEmpty, FileSource.allCases.allSatisfy({ state.knows($0, of: configuration.node) }) {
            first.removeRecords()
        }
        return failures
    }

    /// Brings the files up to date for a member that becomes a lone node.
    ///
    /// - Returns: warnings about the settings that only the cell has.
    /// - Throws: ``IdentityFile/Failure`` if the files would grant access that the cell does not.
    package mutating func leave(_ state: CellState) throws -> [String] {
        try read(against: state)
        var failures = write(state).map { "\($0) (if the file is corrupt, delete it)" }
        let isShared = state.entries[CellState.membersKey] != nil
        // The node takes a file that the store does not know as a whole.
        let isKnown: Bool = state.knows(.accounts, of: configuration.node)
        let grants = differing(from: state).filter { edit in
            isShared && !isKnown && EntryKind.declared.contains(edit.key) && edit.value != nil
                && (edit.isAddition || EntryPath(edit.key).kind == "key")
        }
        failures += grants.map {
            "remove \(EntryPath($0.key).subject) from \(file), because the cell lacks it or has replaced it"
        }
        guard failures.isEmpty else {
            throw IdentityFile.Failure(
                description: "the store is complete, but the files do not have the state of the cell: "
                    + failures.joined(separator: "; ")
            )
        }
        return (isShared ? differences(from: state) : []).map { "Warning: \(file) differs from the cell: \($0)" }
    }

    private mutating func writeRing(_ state: CellState) throws {
        guard let path = configuration.cluster?.gossip?.keyRing, let shared = state.entries[EntryKind.ringKey] else {
            return
        }
        let own: String? = FileManager.default.fileExists(atPath: path) ? try GossipKeyRing.load(path).text : nil
        if own != shared, own.map(ring.matches) != false {
            try GossipKeyRing(shared).save(path)
            ring.note(shared)
        }
        try ring.save()
    }
}
