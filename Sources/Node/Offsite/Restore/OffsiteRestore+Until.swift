import EmbeddedStore
import Encryption
import EventModel
import Foundation
import NodeSettings
import Replication
import SansIO
import StorePorts

extension OffsiteRestore {
    package struct PastState {
        package let point: RecoveryPoint
        /// The time of the state that has supplied identities, keys and revocations.
        package let accessTime: Timestamp
        /// What an operator should know about the difference.
        package let notes: [String]
    }

    private struct Probe: Error {}

    /// Restores the data of an earlier time with the ``AccessRows`` of the latest state. One state follows the other in the
    /// directory, so it needs the space of one. `isMember` is false for a single node.
    package func restore(until time: Timestamp, isMember: Bool, reader: OfflineReader) throws -> PastState {
        defer { close() }
        try requireCheckpoint(before: time)
        let latest = try begin(until: nil)
        let outcome = try Repository.attempt {
            try drain(latest, isResumable: false)
            try latest.chain.confirmEnd()
        }
        if case .failure(let damage) = outcome {
            // The second pass tells whether the requested time needs the object.
            warn("later revocations may be unknown, because \(damage)")
        } else if latest.chain.point.time <= time {
            let point = try publish(latest, isResumable: false)
            return PastState(point: point, accessTime: point.time, notes: [])
        }
        let (access, accessTime) = (try AccessRows(of: latest.store), latest.chain.point.time)
        let hosted = try accounts(in: latest.store, isMember: isMember)
        close()
        try directory.removeStore()

        let past = try begin(until: time)
        try drain(past, isResumable: false)
        try past.chain.confirmEnd()
        let former = try accounts(in: past.store, isMember: isMember)
        let gone = former.subtracting(hosted)
        let (changes, notes) = try access.changes(to: AccessRows(of: past.store), gone: gone, reader: reader)
        try past.overwrite(changes)
        let lists = [
            ("Accounts that have moved away or were removed later, and are not hosted", gone),
            ("Accounts that were added or have arrived later, and have no data", hosted.subtracting(former)),
        ]
        return PastState(
            point: try publish(past, isResumable: false),
            accessTime: accessTime,
            notes: lists.filter { !$1.isEmpty }.map { "\($0): \($1.sorted().joined(separator: ", "))" } + notes
        )
    }

    /// Fails before the first pass, which is long, if the time cannot be restored at all.
    private func requireCheckpoint(before time: Timestamp) throws {
        let folder = directory.download + ".probe"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        do { _ = try repository.restore(until: time, to: folder) { _ in throw Probe() } } catch is Probe {}
    }

    private func accounts(in store: StandbyStore, isMember: Bool) throws -> Set<String> {
        guard isMember else {
            guard let row = try store.configuration(prefix: IdentityMirror.row).first else { return [] }
            let file: IdentityFile = try CanonicalJSON.decode(row.value)
            return Set(file.accounts.map(\.id))
        }
        let paths = try CellState(rows: store.stateRows()).entries.keys.map { $0.split(separator: "/") }
        let kinds = [EntryKind.identity, .declared].map { Substring($0.rawValue) }
        return Set(paths.filter { $0.count == 2 && kinds.contains($0[0]) }.map { String($0[1]) })
    }
}
