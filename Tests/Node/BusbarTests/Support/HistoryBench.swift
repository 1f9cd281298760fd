import Consensus
import EventModel
import Foundation
import SansIO
import StorePorts
import TestSupport

@testable import CellMember
@testable import EmbeddedStore
@testable import busbar

/// A backup of a cell, and the log of a member that does not run. The store is a few configuration entries.
final class HistoryBench {
    let folder: URL
    var backup: String { folder.path + "/backup" }
    var member: String { folder.path + "/member" }
    var data: String { folder.path + "/data" }
    private let log: CellLog

    /// The log has a mark every ten seconds, each with one change behind it. The backup contains the first two, `a` and `b`.
    init(format: UInt8 = 1) throws {
        folder = try TemporaryFolders.make("busbar-history")
        let cell = folder.path + "/member/cell"
        try FileManager.default.createDirectory(atPath: cell, withIntermediateDirectories: true)
        for name in ["member", "lock"] { try Data("7\n".utf8).write(to: URL(fileURLWithPath: "\(cell)/\(name)")) }
        var settings = CellLog.Settings()
        // Each call has a file of its own.
        (settings.fileBytes, settings.aheadBytes) = (1, 0)
        log = try CellLog(files: LogDirectory(path: cell + "/log"), settings: settings)
        let members = [CellMember(id: 7, name: "west-1", endpoint: NodeEndpoint(host: "10.0.0.1", port: 7_401))]
        try log.reset(to: LogBase(index: 1, term: 1, members: members, membersIndex: 1))
        let changes = [
            Self.row("queue/a", 1), Self.row("queue/b", 2), Self.row("queue/c", 3), Self.row("queue/a", nil),
        ]
        for (number, change) in changes.enumerated() {
            let mark = StoreMark(time: Self.time(number), format: format)
            let entries = [mark.entry, change].map { LogEntry(term: 1, kind: .change, data: $0) }
            try log.append(entries, at: log.lastIndex + 1)
            try log.synchronise()
        }
        try makeBackup(changes[..<2])
        try write(place: BackupManifest.LogPlace(mark: PlacedMark(index: 4, time: Self.time(1)), end: 5))
    }

    /// The time of a mark, from 0 on.
    static func time(_ number: Int) -> Timestamp { Timestamp(milliseconds: 1_000_000 + Int64(number) * 10_000) }

    private static func row(_ key: String, _ revision: UInt64?) -> [UInt8] {
        var rows = RowChanges()
        Array(key.utf8).withUnsafeBytes { key in
            guard let revision else { return rows.remove(.configuration, key) }
            withUnsafeBytes(of: revision.littleEndian) { rows.put(.configuration, key, $0) }
        }
        return rows.bytes
    }

    /// Adds a mark with a number, and behind it rows that are written or deleted.
    func add(at number: Int, _ rows: KeyValuePairs<String, UInt64?>) throws {
        let changes = [StoreMark(time: Self.time(number), format: 1).entry] + rows.map { Self.row($0.key, $0.value) }
        try log.append(changes.map { LogEntry(term: 1, kind: .change, data: $0) }, at: log.lastIndex + 1)
        try log.synchronise()
    }

    /// Adds changes of a megabyte each to the log, whose keys end with their number. Returns the index of the last one.
    func addLargeChanges(count: Int, key: String) throws -> UInt64 {
        let value = [UInt8](repeating: 1, count: 1 << 20)
        let entries = (0..<count).map { number in
            var rows = RowChanges()
            Array("\(key)\(number)".utf8).withUnsafeBytes { key in
                value.withUnsafeBytes { rows.put(.configuration, key, $0) }
            }
            return LogEntry(term: 1, kind: .change, data: rows.bytes)
        }
        try log.append(entries, at: log.lastIndex + 1)
        try log.synchronise()
        return log.lastIndex
    }

    private func makeBackup(_ changes: ArraySlice<[UInt8]>) throws {
        let store = try StandbyStore.open(configuration: EmbeddedStoreConfiguration(directory: backup))
        for change in changes { try store.apply(change) }
        try store.persist()
        store.close()
        try FileManager.default.removeItem(atPath: backup + "/lock")
    }

    /// Writes the manifest of the backup.
    func write(place: BackupManifest.LogPlace?) throws {
        let manifest = URL(fileURLWithPath: "\(backup)/\(BackupManifest.name)")
        try? FileManager.default.removeItem(at: manifest)
        let copier = FileCopier(files: .system)
        let paths = FileManager.default.enumerator(atPath: backup)?.compactMap { $0 as? String } ?? []
        let files = try paths.filter { FilePart.size(of: "\(backup)/\($0)") != nil }.map {
            try copier.examine($0, in: backup)
        }
        let origin = BackupManifest.Origin(cell: "west", node: "west-1", version: "0")
        let found = BackupManifest(origin: origin, time: Self.time(1), log: place, files: files)
        try Data(found.json.bytes).write(to: manifest)
    }

    /// Removes entries before one from the log.
    func shorten(to index: UInt64) throws {
        let base = LogBase(index: index, term: 1, members: log.base.members, membersIndex: 1)
        try log.save(base, keepingFrom: index)
    }

    /// Restores the backup with the log. Returns what the command says, and the queues in the restored store.
    func restore(until time: Timestamp? = nil, log: String? = nil) throws -> (lines: [String], keys: [String]) {
        var pipeline = RestorePipeline(
            .directory(backup, log: log ?? member),
            into: data,
            node: nil,
            consent: .reporting
        )
        pipeline.until = time
        let lines = try pipeline.run().lines
        let store = try StandbyStore.open(configuration: EmbeddedStoreConfiguration(directory: data))
        defer { store.close() }
        return (lines, try store.configuration(prefix: "queue/").map { String($0.key.dropFirst(6)) })
    }

    /// All files of the member with their content.
    var memberFiles: [String: Data] {
        var found: [String: Data] = [:]
        for path in FileManager.default.enumerator(atPath: member)?.compactMap({ $0 as? String }) ?? [] {
            found[path] = FileManager.default.contents(atPath: "\(member)/\(path)")
        }
        return found
    }
}
