import Backups
import CellMember
import EmbeddedStore
import EventModel
import Foundation
import Offsite
import Replication
import SansIO
import ServiceKit
import StorePorts

/// A store that was set aside for a restore. It may know later revocations than any backup, and is only read.
struct ReplacedStore {
    let path: String
    /// When it was last changed.
    let time: Timestamp
    /// Whether it is the restored store at some other time, without a restore in between. One that was restored itself may have
    /// changed lately, and still lack revocations that the restored store has.
    let isContinuation: Bool

    /// `path` has the same store as `store`. Nil if it is a copy that has never served.
    init?(at path: String, beside store: StandbyStore) throws {
        guard try Unpromoted(in: path) == nil else { return nil }
        self.path = path
        isContinuation =
            try ReadOnlyRows.configuration(StoreOrigins.key, in: path)?.value == store.value(at: StoreOrigins.key)
        time = try CellDirectory.exists(in: path) ? CellHistory(at: path).endTime() ?? .zero : Self.lastWrite(in: path)
    }

    private static func lastWrite(in path: String) throws -> Timestamp {
        let rocks: String = path + "/rocksdb"
        // A reader may write to the other files.
        let names: [String] = try FileManager.default.contentsOfDirectory(atPath: rocks)
            .filter { $0.hasSuffix(".log") || $0.hasSuffix(".sst") }
        let dates: [Date] = try names.compactMap {
            try FileManager.default.attributesOfItem(atPath: "\(rocks)/\($0)")[.modificationDate] as? Date
        }
        return Timestamp(milliseconds: Int64((dates.max()?.timeIntervalSince1970 ?? 0) * 1_000))
    }

    /// Reads what does not go back from a copy in an empty directory. The store of a member lacks the end of its log.
    func latestState(by rules: RestoreRules, in scratch: EmbeddedStoreConfiguration) throws
        -> RestoreRules.State
    {
        let files: FileManager = FileManager.default
        try files.createDirectory(atPath: scratch.directory + "/rocksdb", withIntermediateDirectories: true)
        for name in try files.contentsOfDirectory(atPath: path + "/rocksdb") {
            let (source, target) = ("\(path)/rocksdb/\(name)", "\(scratch.directory)/rocksdb/\(name)")
            // Tables never change, so they need no space.
            let isLinked: Bool = (name.hasSuffix(".sst") || name.hasSuffix(".blob")) && link(source, target) == 0
            if !isLinked { try files.copyItem(atPath: source, toPath: target) }
        }
        for name in ["journal", "sequence", "changes", "format"] where files.fileExists(atPath: "\(path)/\(name)") {
            try files.copyItem(atPath: "\(path)/\(name)", toPath: "\(scratch.directory)/\(name)")
        }
        let store: StandbyStore = try StandbyStore.open(configuration: scratch)
        defer { store.close() }
        if CellDirectory.exists(in: path) { try CellHistory(at: path).repeatAfterBase(in: store) }
        return try rules.latestState(of: store)
    }
}
