import SansIO

/// One of the files in which RocksDB keeps the rows of a family.
struct RowFile: Equatable {
    var family: RowFamily
    /// Files of level 0 overlap each other. Those of a higher level do not, and contain older rows.
    var level: Int
    var first: RowKey
    var last: RowKey
    var byteCount: UInt64
    /// All rows, also those that were removed later.
    var rows: UInt64
    /// The marks of removed rows, which take space too.
    var marks: UInt64
    /// The number in the name of the file.
    var number: UInt64 = 0
    /// All bytes of ``last``, which has only the start of a configuration key.
    var lastKey: [UInt8] = []
}

extension RowFile {
    /// Fills in the rows of files for which RocksDB does not know them. After it was opened, it reads the numbers of few files
    /// at a time. The others have rows of about the same size.
    static func estimateRows(_ files: inout [RowFile]) {
        var known: [RowFamily: (byteCount: UInt64, rows: UInt64)] = [:]
        for file in files where file.rows > file.marks {
            let sum = known[file.family] ?? (0, 0)
            known[file.family] = (sum.byteCount + file.byteCount, sum.rows + file.rows)
        }
        for index in files.indices where files[index].rows == 0 && files[index].marks == 0 {
            guard let sum = known[files[index].family] else { continue }
            let rowsOfByte = Double(sum.rows) / Double(max(1, sum.byteCount))
            files[index].rows = UInt64(Double(files[index].byteCount) * rowsOfByte)
        }
    }
}

/// Finds the parts of RocksDB's files that contain mostly removed rows.
struct SpacePlan {
    /// A range of keys that is worth rewriting without its removed rows.
    struct Part: Equatable {
        var family: RowFamily
        var first: RowKey
        var last: RowKey
        /// The size of the files with these keys.
        var byteCount: UInt64 = 0
        /// How much of it belongs to removed rows and their marks.
        var deadBytes: UInt64 = 0

        var liveBytes: UInt64 { byteCount - min(byteCount, deadBytes) }

        /// Whether there is so little to keep that the files of the last level are rewritten in any case. Otherwise, RocksDB
        /// rewrites them only where there are marks above them.
        var isMostlyDead: Bool { liveBytes * 8 < byteCount }

        /// Whether most of the dead bytes are still there after the part was rewritten.
        func isKept(in files: [RowFile]) -> Bool {
            let left = files.filter { $0.family == family && $0.first <= last && first <= $0.last }
            return left.reduce(0) { $0 + $1.byteCount } > liveBytes + deadBytes / 2
        }

        func contains(_ span: RemovedRows.Span, of family: RowFamily) -> Bool {
            self.family == family && first <= span.first && span.last <= last
        }
    }

    /// What is worth the work.
    struct Limits {
        /// One of so many bytes of a part must be dead.
        var share: UInt64
        /// All parts together must have so many dead bytes.
        var minimumBytes: UInt64
        /// The size of one file. A part may extend over so many bytes of existing rows to the next span.
        var fileBytes: UInt64
    }

    private(set) var parts: [Part] = []
    /// Removed rows that are in files, but not worth the work yet.
    private(set) var rest = RemovedRows()
    /// An estimate of the bytes of removed rows and their marks in all files.
    private(set) var deadBytes: UInt64 = 0

    init(files: [RowFile], removed: RemovedRows, limits: Limits) {
        let files = Dictionary(grouping: files, by: \.family)
        let removed = removed.spans
        var maps: [(map: FamilyMap, spans: [RemovedRows.Span])] = []
        for family in RowFamily.allCases {
            guard let files = files[family] else { continue }
            let spans = Self.addingMarks(of: files, to: removed[family] ?? [])
            let map = FamilyMap(family, files, spans)
            maps.append((map, spans))
            deadBytes += map.deadBytes
            parts += Self.parts(of: map, spans, limits)
        }
        if parts.reduce(0, { $0 + $1.deadBytes }) < limits.minimumBytes { parts = [] }
        for (map, spans) in maps {
            for var span in spans where !parts.contains(where: { $0.contains(span, of: map.family) }) {
                span.rows = min(span.rows, map.rows(in: span))
                if span.rows > 0 { rest.add(map.family, span) }
            }
        }
    }

    /// Adds files that contain little more than marks, whose rows are gone. RocksDB moves such files to the last level as they
    /// are, and never rewrites them there.
    private static func addingMarks(of files: [RowFile], to spans: [RemovedRows.Span]) -> [RemovedRows.Span] {
        let useless = files.filter { $0.level > 0 && $0.marks > $0.rows }
        guard !useless.isEmpty else { return spans }
        let marks = useless.map { RemovedRows.Span(rows: 0, first: $0.first, last: $0.last) }
        return (spans + marks).sorted { ($0.first, $0.last) < ($1.first, $1.last) }
    }

    /// Joins neighbouring spans as long as few existing rows are between them.
    private static func parts(of map: FamilyMap, _ spans: [RemovedRows.Span], _ limits: Limits) -> [Part] {
        var parts: [Part] = []
        var open: Part?
        for span in spans {
            let next = map.part(from: span.first, to: span.last)
            if let current = open {
                let joined = map.part(from: current.first, to: max(current.last, next.last))
                let allowed = current.liveBytes + next.liveBytes + limits.fileBytes
                if joined.liveBytes <= allowed, joined.deadBytes * limits.share >= joined.byteCount {
                    open = joined
                    continue
                }
                parts.append(current)
            }
            open = next.deadBytes > 0 && next.deadBytes * limits.share >= next.byteCount ? next : nil
        }
        if let open { parts.append(open) }
        return parts
    }
}

/// The files of one family, with an estimate of what is dead in each.
private struct FamilyMap {
    /// Files that do not overlap, in the order of their keys.
    private struct Run {
        var files: [RowFile]
        /// Sums over the files before each index, and over all of them at the end.
        var bytes: [UInt64] = [0]
        var deadBytes: [UInt64] = [0]

        func indices(from first: RowKey, to last: RowKey) -> Range<Int> {
            let start = files.orderedIndex { $0.last < first }
            return start..<max(start, files.orderedIndex { $0.first <= last })
        }
    }

    let family: RowFamily
    private var runs: [Run]

    init(_ family: RowFamily, _ files: [RowFile], _ spans: [RemovedRows.Span]) {
        self.family = family
        let levels = Dictionary(grouping: files.filter { $0.level > 0 }, by: \.level)
        runs = levels.keys.sorted().map { level in Run(files: (levels[level] ?? []).sorted { $0.first < $1.first }) }
        runs += files.filter { $0.level == 0 }.map { Run(files: [$0]) }
        var dead = runs.map { [UInt64](repeating: 0, count: $0.files.count) }
        for span in spans {
            // It is not known in which of the files the removed rows are.
            let all = rows(in: span)
            guard all > 0 else { continue }
            let share = min(1, Double(span.rows) / Double(all))
            for index in runs.indices {
                for place in runs[index].indices(from: span.first, to: span.last) {
                    dead[index][place] += UInt64(Double(runs[index].files[place].rows) * share)
                }
            }
        }
        for index in runs.indices { addSums(to: &runs[index], dead[index]) }
    }

    private func addSums(to run: inout Run, _ dead: [UInt64]) {
        for (file, rows) in zip(run.files, dead) {
            let share = Double(min(rows, file.rows) + file.marks) / Double(max(1, file.rows + file.marks))
            run.bytes.append((run.bytes.last ?? 0) + file.byteCount)
            run.deadBytes.append((run.deadBytes.last ?? 0) + UInt64(Double(file.byteCount) * share))
        }
    }

    var deadBytes: UInt64 { runs.reduce(0) { $0 + ($1.deadBytes.last ?? 0) } }

    /// The number of rows in the files that contain a part of a span.
    func rows(in span: RemovedRows.Span) -> UInt64 {
        runs.reduce(0) { sum, run in
            run.indices(from: span.first, to: span.last).reduce(sum) { $0 + run.files[$1].rows }
        }
    }

    func part(from first: RowKey, to last: RowKey) -> SpacePlan.Part {
        var part = SpacePlan.Part(family: family, first: first, last: last)
        for run in runs {
            let range = run.indices(from: first, to: last)
            part.byteCount += run.bytes[range.upperBound] - run.bytes[range.lowerBound]
            part.deadBytes += run.deadBytes[range.upperBound] - run.deadBytes[range.lowerBound]
        }
        return part
    }
}
