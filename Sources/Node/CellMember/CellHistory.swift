import Consensus
import EmbeddedStore
import EventModel
import Glibc
import Replication
import SansIO
import StorePorts

/// The log of a cell on the disk of a member that does not run, to repeat what a backup or the store lacks. The log does not change.
package final class CellHistory {
    /// How far the changes were repeated.
    package struct Reach: Equatable {
        /// When the last changes were made, to the second.
        package var time: Timestamp
        /// Whether the log has no later ones.
        package var isEnd: Bool
    }

    private let path: String
    private let log: CellLog
    /// Keeps the node from starting. A copy of the log has none.
    private let lock: Int32?

    private static let pieceBytes = 4 << 20
    private static let readingAttempts: Int = 5

    /// Opens a log.
    ///
    /// - Parameter given: the directory of the log, or a data directory that has one.
    /// - Throws: `failed` when there is no log or its node runs, `corrupt` when the log is damaged.
    package convenience init(at given: String) throws(StoreError) { try self.init(at: given, isLocking: true) }

    private init(at given: String, isLocking: Bool) throws(StoreError) {
        let places = ["", "/log", "/cell/log"].map { given + $0 }
        guard let path = places.first(where: { FilePart.size(of: $0 + "/state") != nil }) else {
            let what = "name the data directory of a node of the cell, or the directory cell/log in it"
            throw StoreError(.failed, "\(given) has no log of a cell: \(what)")
        }
        self.path = path
        let lock: Int32? = isLocking ? try CellHistory.lock(path) : nil
        self.lock = lock
        do throws(LogError) {
            log = try CellLog(files: UnchangedLogFiles(path: path))
        } catch {
            if let lock { close(lock) }
            throw CellHistory.error(error, path)
        }
    }

    deinit { if let lock { close(lock) } }

    /// Locks the log of a member as ``CellDirectory`` does, but beside other readers.
    private static func lock(_ path: String) throws(StoreError) -> Int32? {
        guard FilePart.size(of: path + "/../member") != nil else { return nil }
        let file = open(path + "/../lock", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else {
            guard errno != ENOENT else { return nil }
            throw StoreError(.failed, "\(path)/../lock cannot be opened: \(String(cString: strerror(errno)))")
        }
        guard flock(file, LOCK_SH | LOCK_NB) == 0 else {
            close(file)
            throw StoreError(.failed, "\(path) belongs to a node that runs: stop the node first")
        }
        return file
    }

    private static func error(_ error: LogError, _ path: String) -> StoreError {
        StoreError(error.code == .corrupt ? .corrupt : .failed, "the log in \(path) cannot be read: \(error.message)")
    }

    private func entries(from index: UInt64) throws(StoreError) -> [LogEntry] {
        do throws(LogError) { return try log.entries(from: index, bytes: Self.pieceBytes) } catch {
            throw Self.error(error, path)
        }
    }

    /// Finds the place at which the log continues a backup.
    ///
    /// - Parameters:
    ///   - backup: what the backup says of itself.
    ///   - time: changes after this time are not wanted.
    /// - Returns: the place, for ``repeatChanges(from:until:in:)``.
    /// - Throws: `failed` when the log does not continue the backup, or when the time is before it.
    package func place(of backup: BackupManifest, until time: Timestamp?) throws(StoreError) -> BackupManifest.LogPlace
    {
        guard let place = backup.log else {
            let text =
                "the backup was made of a single node, so no log of a cell continues it: restore it without --log"
            throw StoreError(.failed, text)
        }
        guard place.mark.index >= log.firstIndex else { throw try tooShort(backup) }
        guard place.end <= log.lastIndex else {
            let text = "the log in \(path) ends before the backup of \(backup.time), or belongs to another cell"
            throw StoreError(.failed, text + ": use the log of the node that led last")
        }
        guard let first = try entries(from: place.mark.index).first, first.kind == .change,
            StoreMark(first.data)?.time == place.mark.time
        else { throw StoreError(.failed, "the log in \(path) belongs to another cell than the backup") }
        guard let time, try hasMark(after: time, in: place) else { return place }
        let text = "\(CivilTime(time).iso8601) is before the backup, which is of \(backup.time): use an earlier backup"
        throw StoreError(.failed, text)
    }

    private func tooShort(_ backup: BackupManifest) throws(StoreError) -> StoreError {
        var search = MarkSearch(from: log.firstIndex)
        do throws(LogError) { while try search.goOn(in: log) {} } catch { throw Self.error(error, path) }
        guard let mark = search.mark else { return StoreError(.failed, "the log in \(path) has no changes") }
        let text = "the log in \(path) reaches back to \(CivilTime(mark.time).iso8601) only, and the backup is of "
        return StoreError(.failed, text + "\(backup.time): use a later backup, or the log of another node")
    }

    /// Whether the backup may contain changes after a time. They could not be taken back.
    private func hasMark(after time: Timestamp, in place: BackupManifest.LogPlace) throws(StoreError) -> Bool {
        try !readChanges(from: place.mark.index, upTo: place.end) { change in
            StoreMark(change).map { $0.time <= time } ?? true
        }
    }

    /// Passes the changes in some entries to `take`, until it returns false. Returns whether it took all of them.
    private func readChanges(
        from first: UInt64,
        upTo last: UInt64,
        _ take: ([UInt8]) throws(StoreError) -> Bool
    ) throws(StoreError) -> Bool {
        var next = first
        while next <= last {
            let entries = try entries(from: next).prefix(Int(clamping: last - next + 1))
            guard !entries.isEmpty else { throw StoreError(.corrupt, "the log in \(path) lacks entry \(next)") }
            for entry in entries where entry.kind == .change {
                guard try take(entry.data) else { return false }
            }
            next += UInt64(entries.count)
        }
        return true
    }

    /// The point up to which the store of the member has everything.
    package var base: LogBase { log.base }
    /// The last entry.
    package var lastIndex: UInt64 { log.lastIndex }
    /// The term of the last entry.
    package var lastTerm: UInt64 { log.term(at: log.lastIndex) ?? 0 }

    /// When the last changes were made, to the second; nil if the log has none.
    package func endTime() throws(StoreError) -> Timestamp? {
        var time: Timestamp?
        var last: UInt64 = log.lastIndex
        while time == nil, last >= max(log.firstIndex, 1) {
            let first: UInt64 = max(log.firstIndex, last - min(last - 1, 1_024))
            _ = try readChanges(from: first, upTo: last) { change in
                time = StoreMark(change)?.time ?? time
                return true
            }
            last = first - 1
        }
        return time
    }

    /// The configuration entries with a prefix in the data directory of any node, which may run.
    ///
    /// The tables of a member lack its latest changes, so these come from its log.
    package static func configuration(prefix: String, in data: String) throws(StoreError) -> [ConfigurationEntry] {
        guard CellDirectory.exists(in: data) else {
            return try ReadOnlyRows.configuration(prefixes: [prefix], in: data)
        }
        // A log that grows or is cut while it is read looks corrupt.
        for _ in 1..<readingAttempts {
            do { return try CellHistory(at: data, isLocking: false).configuration(prefix: prefix, in: data) } catch {
                continue
            }
        }
        do { return try CellHistory(at: data, isLocking: false).configuration(prefix: prefix, in: data) } catch {
            throw StoreError(.failed, "\(error.message), which a busy member that runs can also cause")
        }
    }

    private func configuration(prefix: String, in data: String) throws(StoreError) -> [ConfigurationEntry] {
        let stored: [ConfigurationEntry] = try ReadOnlyRows.configuration(prefixes: [prefix], in: data)
        var rows: [TextKey: ConfigurationEntry] = Dictionary(uniqueKeysWithValues: stored.map { (TextKey($0.key), $0) })
        _ = try readChanges(from: log.base.index + 1, upTo: log.lastIndex) { change throws(StoreError) in
            for (key, entry) in try ReadOnlyRows.configuration(changedBy: change) where key.hasBytePrefix(prefix) {
                rows[TextKey(key)] = entry
            }
            return true
        }
        return rows.sorted { $0.key < $1.key }.map(\.value)
    }

    /// Repeats all changes after the base in the store of the member.
    package func repeatAfterBase(in store: StandbyStore) throws(StoreError) {
        _ = try readChanges(from: log.base.index + 1, upTo: log.lastIndex) { change throws(StoreError) in
            try store.apply(change)
            return true
        }
    }

    /// Repeats the changes that follow a backup in its store, up to the first mark that is later than `time`.
    package func repeatChanges(
        from place: BackupManifest.LogPlace,
        until time: Timestamp?,
        in store: StandbyStore,
        reaching: (Timestamp) -> Void = { _ in }
    ) throws(StoreError) -> Reach {
        var reached = place.mark.time
        let isEnd = try readChanges(from: place.mark.index, upTo: log.lastIndex) { change throws(StoreError) in
            if let mark = StoreMark(change) {
                if let time, mark.time > time { return false }
                reached = mark.time
                reaching(reached)
            }
            try store.apply(change)
            return true
        }
        return Reach(time: reached, isEnd: isEnd)
    }
}
