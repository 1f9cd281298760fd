import Backups
import CellMember
import EmbeddedStore
import Encryption
import EventModel
import Foundation
import NodeSettings
import Offsite
import Replication
import RootKeys
import SansIO
import ServiceKit
import StorePorts

/// A store that was set aside for a restore. It may know later revocations than any backup, and is only read.
struct ReplacedStore {
    let path: String
    /// When it was last changed.
    let time: Timestamp

    /// The directories to which `busbar recover` and the manual move the former content of a data directory.
    private static func directories(beside data: String) throws -> [String] {
        let own: String = URL(fileURLWithPath: data).standardizedFileURL.path
        let files: FileManager = FileManager.default
        let names: [String] = files.fileExists(atPath: own) ? try files.contentsOfDirectory(atPath: own) : []
        let places: [String] = names.filter { $0.hasPrefix("former") }.sorted().map { "\(own)/\($0)" }
        return places + [own + ".former"]
    }

    /// Those of them that have a store.
    static func places(beside data: String) throws -> [String] {
        try directories(beside: data).filter { FileManager.default.fileExists(atPath: $0 + "/rocksdb/CURRENT") }
    }

    /// Copies the commands that wait in those directories, and in that of a cell's log, to `data`. Returns what there is to say.
    static func carryCommands(to data: String, log: String? = nil) throws -> [String] {
        var seen: Set<String> = []
        var lines: [String] = []
        for place in try directories(beside: data) + [log].compactMap({ $0 }) {
            let commands: [IdentityCommand]
            do { commands = try CommandQueue(in: place).commands().filter { seen.insert($0.id ?? "").inserted } } catch
            {
                StandardStreams.say(
                    "warning: repeat the commands that wait in \(place), which cannot be read: \(error)"
                )
                continue
            }
            guard !commands.isEmpty else { continue }
            try CommandQueue(in: data).adopt(commands)
            lines.append("The commands that wait in \(place) are carried forward. The node runs them before it serves.")
        }
        return lines
    }

    /// Nil unless the store at `path` is `store` at some other time, without a restore in between. One that was restored itself may
    /// have changed lately, and still lack revocations that `store` has.
    init?(at path: String, continuing store: StandbyStore, reader: OfflineReader?) throws {
        func row(_ key: String) throws -> [UInt8]? { try ReadOnlyRows.configuration(key, in: path)?.value }
        guard try Unpromoted(in: path) == nil, try row(StoreOrigins.key) == store.value(at: StoreOrigins.key) else {
            return nil
        }
        let origin: [UInt8]? = try row(StoreOrigins.initialKey)
        let state: [UInt8]? = try row(EncryptedStore.stateKey)
        var hasSameKey: Bool = state.flatMap { reader?.open($0, at: .configuration(EncryptedStore.stateKey)) } != nil
        // Without the root key, the ID of the store key tells.
        if reader == nil, let theirs = try row(WrappedStoreKey.row), let own = try store.value(at: WrappedStoreKey.row)
        {
            hasSameKey = try WrappedStoreKey(decoding: theirs).keyID == WrappedStoreKey(decoding: own).keyID
        }
        guard try hasSameKey || origin != nil && origin == store.value(at: StoreOrigins.initialKey) else { return nil }
        self.path = path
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
