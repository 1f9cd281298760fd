import Glibc
import SansIO
import StorePorts

/// Checks and repairs the store of a stopped node.
///
/// The repaired store is built beside the former one, mostly from hard links, and is installed like a checkpoint. So an interrupted
/// repair changes nothing, and a check is a repair that is not installed.
public final class StoreRepair {
    /// What is corrupt, and what the repaired store lacks.
    public private(set) var report: RepairReport = RepairReport()

    private let directory: DataDirectory
    private let installation: CheckpointInstallation
    private var staging: String { installation.partial }
    private let files: FileOperations = .system

    /// Locks a data directory, reads all of its store, and prepares the repair.
    ///
    /// - Parameters:
    ///   - path: the data directory.
    ///   - catalog: names what has lost items.
    ///   - now: the time of arrival for items that have lost theirs.
    /// - Throws: `failed` when there is no store, a node uses it, a later version wrote it or the disk fails; `full` without room.
    public init(of path: String, catalog: any RepairCatalog, now: Timestamp) throws(StoreError) {
        guard ["sequence", "changes", "rocksdb"].contains(where: { access("\(path)/\($0)", F_OK) == 0 }) else {
            throw errno == ENOENT
                ? StoreError(.failed, "\(path) has no store") : fileError(errno, "cannot read \(path)")
        }
        guard access("\(path)/\(BackupManifest.name)", F_OK) != 0 else {
            throw StoreError(.failed, "\(path) is a backup. Check it with 'busbar backup verify'")
        }
        if let description = try? StoreDescription(of: path), description.isFromLaterVersion {
            throw StoreError(.failed, "according to \(path)/format or its tables, a later version wrote this store")
        }
        directory = try DataDirectory(path, files: files, checksFormat: false)
        installation = CheckpointInstallation(of: directory.path, files: files)
        try RocksFloor.requireRoom(for: path, rocks: directory.rocks, files: files)
        DirectoryEntry.removeTree(staging)
        try FileCopier.makeDirectory(staging)
        try prepare(catalog, now)
    }

    deinit {
        DirectoryEntry.removeTree(staging)
    }

    private func prepare(_ catalog: any RepairCatalog, _ now: Timestamp) throws(StoreError) {
        let scan = try JournalScan(directory: directory.journal)
        let journal = try scan.compare(withRecordIn: directory.path)
        let earlier = StoreIntegrity(directory: directory.path).status.findings.filter(\.isLoss).map(\.detail)
        report.findings = journal.findings
        report.uncountedLosses = earlier + scan.losses(journal.findings)
        if !earlier.isEmpty {
            report.findings.append(Corruption(file: "journal", detail: "the node found corruption at an earlier start"))
        }
        let format = SmallFile.text(at: directory.path + "/format").flatMap { StoreFormat.isReadable($0) ? $0 : nil }
        if format == nil { noteUnreadable("format") }
        if SequenceFile.read(directory.floor) == nil { noteUnreadable("changes") }
        let sequence = SequenceFile.read(directory.sequences)?.value
        if sequence == nil { noteUnreadable("sequence") }

        var salvage = DatabaseSalvage(rocks: directory.rocks, changes: directory.floor, staging: staging)
        let database = try salvage.run(&report)
        guard !report.findings.isEmpty else { return }
        if !salvage.incomplete.isEmpty {
            report.losses = try RowRebuild(database, incomplete: salvage.incomplete, catalog: catalog, now: now).run()
            report.mayRedeliver = true
            if !salvage.withGaps.contains(.configuration),
                report.losses.contains(where: { $0.name == nil && $0.place != .target(0) })
            {
                report.uncountedLosses.append(
                    "configuration changes. Resources and policies may be missing or outdated"
                )
            }
        }
        try database.space.flush(isUrgent: true)
        let limit = if let sequence { sequence } else { try Self.unusedSequence(database, scan) }
        try StoreMoment.writeNumbers(
            sequence: limit,
            changes: database.latestSequence,
            journal.extent,
            to: staging,
            files
        )
        try SmallFile.write(Array((format ?? StoreFormat.text).utf8), to: staging + "/format")
    }

    private func noteUnreadable(_ name: String) {
        report.findings.append(Corruption(unreadable: name))
    }

    /// A sequence far above those that the store still has. Each start skips up to 2^40, and may have left no trace of its own.
    private static func unusedSequence(_ database: RocksDatabase, _ scan: JournalScan) throws(StoreError) -> UInt64 {
        var highest = scan.highestSequence
        for family in [RowFamily.line, .content, .payload] {
            for owner in try database.owners(in: family) {
                let last = try database.lastKey(family, from: RowKey(owner), before: RowKey(owner, .max, .max, .max))
                highest = max(highest, owner, last?.withUnsafeBytes { RowKey.word(1, of: $0) } ?? 0)
            }
        }
        return min(highest, 1 << 61) + UInt64.random(in: 1 << 50..<1 << 51)
    }

    /// Replaces the store by the repaired one.
    ///
    /// - Returns: the new directory that has the former files of RocksDB and the report; nil if the store was intact.
    public func install() throws(StoreError) -> String? {
        guard !report.findings.isEmpty else {
            unlink(DataDirectory.corruptionRecord(in: directory.path))
            return nil
        }
        var status = stat()
        guard stat(directory.journal, &status) == 0, status.st_uid == geteuid() else {
            throw StoreError(
                .failed,
                "run the repair as the user who owns \(directory.journal), or the node cannot open the new files"
            )
        }
        var number = 1
        while access("\(directory.path)/repair-\(number)", F_OK) == 0 { number += 1 }
        let kept = "\(directory.path)/repair-\(number)"
        try FileCopier.makeDirectory(kept)
        try DatabaseSalvage.clone(directory.rocks, to: kept + "/rocksdb")
        try SmallFile.write(Array(report.lines.map { $0 + "\n" }.joined().utf8), to: kept + "/report.txt")
        try installation.commit()
        try installation.finish()
        return kept
    }
}
