import SansIO
import StorePorts

/// A range of keys in which every row was removed.
struct RemovedRange: Sendable {
    var family: RowFamily
    var first: RowKey
    /// Behind the last removed row, and before every existing one.
    var last: RowKey
}

/// What the janitor asks the RocksDB thread.
extension RocksEngine {
    /// The ranges of some queues, targets and archives in which every row was removed, as far as this is known without reading
    /// them.
    func removedRanges(_ places: [RemovedRows.Place]) throws(StoreError) -> [RemovedRange] {
        var ranges: [RemovedRange] = []
        for place in places {
            guard let last = try removedEnd(place) else { continue }
            ranges.append(RemovedRange(family: place.family, first: RowKey(place.owner), last: last))
        }
        return ranges
    }

    private func removedEnd(_ place: RemovedRows.Place) throws(StoreError) -> RowKey? {
        let owner = place.owner
        let end = RowKey(owner, .max, .max, .max)
        switch place.family {
        case .line:
            let state = queues[owner]
            guard state.count > 0 else { return end }
            // Keys of the line have one word more, so no row has this key.
            let first = state.line.first
            return first > MessageKey(major: 0, minor: 0) ? RowKey(owner, first.major, first.minor) : nil
        case .content:
            return queues[owner].count > 0 ? nil : end
        case .payload:
            guard owner != 0 else { return spilled.count > 0 ? nil : end }
            let backlog = backlogs[owner]
            guard backlog.count > 0 else { return end }
            return backlog.firstEvent > 0 ? RowKey(owner, backlog.firstEvent - 1, .max) : nil
        case .archive:
            return try firstArchiveDay(owner).map { RowKey(owner, $0.ordered) } ?? end
        default:
            return nil
        }
    }

    /// Hides these ranges behind new marks, so that no removed row returns when older marks are deleted.
    func hideRemoved(_ places: [RemovedRows.Place]) throws(StoreError) -> [RemovedRange] {
        try flush()
        let ranges = try removedRanges(places)
        for range in ranges { batch.removeRange(range.family, from: range.first, before: range.last, rows: 0) }
        try flush()
        return ranges
    }

    /// How many rows each queue, each target and each archive has.
    var existingRows: ExistingRows {
        get throws(StoreError) {
            var targets = backlogs.targets.map { (owner: $0, rows: backlogs[$0].count) }
            targets.insert((0, UInt64(spilled.count)), at: 0)
            let queueRows = queues.counts
            // The rows of groups and deduplications have owners of their own, which follow all queues.
            let grouped = queueRows.filter { groups.isUsed($0.owner) }
            let groupRows =
                grouped.map { (owner: GroupKeys.turns($0.owner), rows: $0.rows) }
                + grouped.map { (owner: GroupKeys.groups($0.owner), rows: $0.rows) }
            return ExistingRows(
                queues: ExistingRows.Sums(queueRows + groupRows),
                targets: ExistingRows.Sums(targets),
                archives: ExistingRows.Sums(try archiveBlocks),
                remembering: ExistingRows.Sums(groups.remembering.map { (owner: GroupKeys.turns($0), rows: 1) })
            )
        }
    }
}

/// The numbers of rows that exist, by owner. Each family has at most so many rows of an owner.
struct ExistingRows: Sendable {
    struct Sums: Sendable {
        private var owners: [UInt64] = []
        /// The sums over the owners before each index, and over all of them at the end.
        private var sums: [UInt64] = [0]

        /// Takes the numbers in the order of the owners.
        init(_ counts: [(owner: UInt64, rows: UInt64)]) {
            for (owner, rows) in counts {
                owners.append(owner)
                sums.append((sums.last ?? 0) + rows)
            }
        }

        func rows(from first: UInt64, to last: UInt64) -> UInt64 {
            let start = owners.orderedIndex { $0 < first }
            let end = owners.orderedIndex { $0 <= last }
            return end > start ? sums[end] - sums[start] : 0
        }
    }

    var queues: Sums
    var targets: Sums
    var archives: Sums
    /// One for each queue with deduplications, which nobody counts.
    var remembering = Sums([])

    /// The rows of some neighbouring owners; nil for a family without owners, and where rows are not counted.
    func rows(_ family: RowFamily, from first: UInt64, to last: UInt64) -> UInt64? {
        if family == .message || family == .age, remembering.rows(from: first, to: last) > 0 { return nil }
        return switch family {
        case .due, .parked, .payload: targets.rows(from: first, to: last)
        case .line, .visible, .age, .message, .content: queues.rows(from: first, to: last)
        case .archive: archives.rows(from: first, to: last)
        case .count, .configuration: nil
        }
    }
}

extension RemovedRows {
    /// Finds the rows that must have been removed: files contain more rows of an owner than exist.
    init(_ files: [RowFile], _ existing: ExistingRows) {
        self.init()
        struct Owners: Hashable {
            var family: RowFamily
            var first: UInt64
            var last: UInt64
        }
        let groups = Dictionary(grouping: files) { file in
            Owners(family: file.family, first: file.first.owner, last: file.last.owner)
        }
        for (owners, files) in groups {
            guard let live = existing.rows(owners.family, from: owners.first, to: owners.last) else { continue }
            var span = Span()
            for file in files { span.join(Span(rows: file.rows, first: file.first, last: file.last)) }
            span.rows -= min(span.rows, live)
            if span.rows > 0 { add(owners.family, span) }
        }
    }
}
