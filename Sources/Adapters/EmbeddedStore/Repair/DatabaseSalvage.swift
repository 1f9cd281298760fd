import Glibc
import StorePorts

/// Builds a database that RocksDB accepts, with every row that can be read in a corrupt one. The original is not changed.
///
/// It works on two clones. The *source* keeps the corrupt tables, and tells which version of a row is current. The *result* has them
/// removed, and gets their readable rows as new writes.
struct DatabaseSalvage {
    let rocks: String
    /// The path of the file `changes`.
    let changes: String
    /// The directory in which `rocksdb` is built.
    let staging: String
    /// The families that may have lost rows, or deletions of rows.
    private(set) var incomplete: Set<RowFamily> = []
    /// The families in which blocks of a table are known to be lost.
    private(set) var withGaps: Set<RowFamily> = []

    private var sourcePath: String { staging + "/source" }
    private var resultPath: String { staging + "/rocksdb" }

    init(rocks: String, changes: String, staging: String) {
        (self.rocks, self.changes, self.staging) = (rocks, changes, staging)
    }

    mutating func run(_ report: inout RepairReport) throws(StoreError) -> RocksDatabase {
        defer { DirectoryEntry.removeTree(sourcePath) }
        let unlisted = try recoverSource(&report)
        try Self.clone(sourcePath, to: resultPath)
        let source = try Self.open(sourcePath, isSalvage: true)
        var corrupt: [RowFile] = []
        for file in source.space.files() {
            guard let finding = try problem(ofTable: file.number, byteCount: file.byteCount) else { continue }
            report.findings.append(finding)
            corrupt.append(file)
        }
        try ManifestRepair(rocks: resultPath).remove(corrupt, of: source)
        let result = try Self.open(resultPath, isSalvage: false)
        let writer = RowWriter(result)
        for file in corrupt { try TableSalvage.removeDeleted(in: file, source: source, writer) }
        // RocksDB lists newer tables first, and their rows must win.
        for file in corrupt.reversed() { try salvage(file.number, file, source, writer, &report) }
        for number in unlisted { try salvage(number, nil, nil, writer, &report) }
        if withGaps.contains(.count), withGaps.contains(where: \.holdsBodies) {
            report.uncountedLosses.append(
                "the messages and events in the unreadable blocks. Their counts are unreadable too"
            )
        }
        return result
    }

    private mutating func salvage(
        _ number: UInt64,
        _ file: RowFile?,
        _ source: RocksDatabase?,
        _ writer: RowWriter,
        _ report: inout RepairReport
    ) throws(StoreError) {
        let path = "\(rocks)/\(TableFile.name(number))"
        let table = TableSalvage(path)
        guard let family = file?.family ?? table?.family else {
            incomplete = Set(RowFamily.allCases)
            return report.uncountedLosses.append("all rows of \(TableFile.name(number)), whose contents are unknown")
        }
        var gaps = try table?.copy(source: source, to: writer) ?? []
        if table == nil, let file, let source {
            gaps = try TableSalvage.copyBlocks(of: file, at: path, source: source, to: writer)
        }
        // Range deletions are lost with the footer, and all deletions with the MANIFEST.
        if !gaps.isEmpty || table == nil || source == nil { incomplete.insert(family) }
        if !gaps.isEmpty { withGaps.insert(family) }
        guard family == .configuration else { return }
        for gap in gaps {
            let keys = [gap.after ?? file?.first.bytes, gap.before ?? file?.lastKey]
            let range = keys.map { "'\(String(decoding: $0 ?? [], as: UTF8.self))'" }.joined(separator: " and ")
            report.uncountedLosses.append(
                "configuration changes with keys between \(range). Resources and policies there may be missing or outdated"
            )
        }
    }

    /// Creates the source with all its rows in tables, and with a new MANIFEST if necessary.
    ///
    /// - Returns: the corrupt tables that a new MANIFEST does not list.
    private mutating func recoverSource(_ report: inout RepairReport) throws(StoreError) -> [UInt64] {
        let check = RocksLogCheck(rocks: rocks, changes: changes)
        let logs = try check.logProblems()
        let durable = SequenceFile.read(changes)?.value ?? 0
        var problem = try check.manifestProblem()
        report.findings += logs
        report.uncountedLosses += logs.map { log in
            "the writes in the unreadable part of \(log.file). They may include messages and configuration changes beyond those counted"
        }
        if !logs.isEmpty { incomplete = Set(RowFamily.allCases) }
        try cloneSource()
        if try RocksLogCheck(rocks: sourcePath, changes: changes).manifestProblem() == nil {
            do throws(StoreError) {
                let source = try Self.open(sourcePath, isSalvage: true)
                guard source.latestSequence >= durable || !logs.isEmpty else {
                    throw StoreError(
                        .corrupt,
                        "it ends at change \(source.latestSequence), but \(durable) were on disk"
                    )
                }
                if let problem { report.findings.append(problem) }
                return []
            } catch {
                guard error.code == .corrupt || RocksFloor.speaksOfLoss(error.message) else { throw error }
                problem = Corruption(file: "rocksdb/MANIFEST", detail: error.message)
            }
            try cloneSource()
        }
        if let problem { report.findings.append(problem) }
        return try rebuildSource(durable: durable, &report)
    }

    private mutating func rebuildSource(
        durable: UInt64,
        _ report: inout RepairReport
    ) throws(StoreError) -> [UInt64] {
        var unlisted: [UInt64] = []
        for number in try DirectoryEntry.names(in: sourcePath).compactMap({ TableFile.number(of: $0) }).sorted() {
            guard let finding = try problem(ofTable: number, byteCount: nil) else { continue }
            report.findings.append(finding)
            unlisted.append(number)
            unlink("\(sourcePath)/\(TableFile.name(number))")
        }
        let source = try ManifestRepair(rocks: sourcePath).rebuild(scratch: staging + "/seed")
        // Obsolete tables may have come back, and nothing tells whether one is missing.
        incomplete = Set(RowFamily.allCases)
        if source.latestSequence < durable {
            report.uncountedLosses.append(
                "up to \(durable - source.latestSequence) of the latest row changes, which no file shows"
            )
        }
        return unlisted
    }

    private mutating func cloneSource() throws(StoreError) {
        DirectoryEntry.removeTree(sourcePath)
        try Self.clone(rocks, to: sourcePath)
        try ManifestRepair(rocks: sourcePath).restoreCurrent()
        for log in RocksLog.all(in: sourcePath) {
            let path = log.path(in: sourcePath)
            guard try log.firstDamage(at: path) != nil else { continue }
            try SmallFile.write(RocksLog.intactRecords(of: try SmallFile.bytes(at: path)), to: path)
            incomplete = Set(RowFamily.allCases)
        }
    }

    private func problem(ofTable number: UInt64, byteCount: UInt64?) throws(StoreError) -> Corruption? {
        var status = stat()
        guard stat("\(sourcePath)/\(TableFile.name(number))", &status) == 0 else {
            return Corruption(table: number, "the file is missing")
        }
        if let byteCount, byteCount != status.st_size {
            return Corruption(table: number, "the file has \(status.st_size) bytes instead of \(byteCount)")
        }
        do throws(StoreError) { try TableFile.verify("\(sourcePath)/\(TableFile.name(number))") } catch {
            guard error.code == .corrupt else { throw error }
            return Corruption(table: number, error.message.replacing(sourcePath, with: rocks))
        }
        return nil
    }

    static func open(_ path: String, isSalvage: Bool) throws(StoreError) -> RocksDatabase {
        let sizes = EmbeddedStoreConfiguration(directory: path)
        return try RocksDatabase.open(
            path: path,
            memtableBytes: sizes.rocksMemtableBytes,
            cacheBytes: sizes.rocksCacheBytes,
            mayCreate: false,
            isSalvage: isSalvage
        )
    }

    /// Creates a directory with hard links to the tables of a database, which never change, and with copies of its other files.
    static func clone(_ source: String, to target: String) throws(StoreError) {
        try FileCopier.makeDirectory(target)
        guard access(source, F_OK) == 0 else { return }
        for name in try DirectoryEntry.names(in: source) {
            if TableFile.number(of: name) != nil {
                guard link("\(source)/\(name)", "\(target)/\(name)") == 0 else {
                    throw fileError(errno, "cannot link \(source)/\(name)")
                }
            } else if name.hasSuffix(".log") || ["CURRENT", "MANIFEST-", "OPTIONS-"].contains(where: name.hasPrefix) {
                _ = try FileCopier(files: .system).copy(name, from: source, to: target)
            }
        }
    }
}
