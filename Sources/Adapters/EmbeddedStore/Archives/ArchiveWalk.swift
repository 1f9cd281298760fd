import EventModel
import SansIO
import StorePorts

/// The blocks of a page, as they are in their rows.
struct PackedPage: Sendable {
    var blocks: [(place: ArchiveCursor, row: [UInt8])] = []
    /// Where the next page begins; nil at the end of the period.
    var cursor: ArchiveCursor?
    /// Places whose blocks cannot be read.
    var damage: [String] = []
}

/// Walks the blocks of an archive in the order of their minutes, over several days.
///
/// Each day has its blocks in this order, and events of one minute may come in on many days. So the walk knows for each day which
/// place comes next there, and goes on with the lowest one.
struct ArchiveWalk {
    /// A day that is not at its end.
    private struct Head {
        /// No block that is left has a lower place.
        var place: ArchiveCursor
        /// The last minute of the day that is in the period.
        var lastMinute: Int64
    }

    private let archive: UInt64
    private let database: RocksDatabase
    private var heads: [Head]
    /// Whether the walk reports corrupt blocks as lost and goes on, instead of failing.
    var skipsCorruption: Bool = true
    /// The rows of the day that was read last.
    private var open: (day: Int64, rows: RocksRows)?
    /// A line for each damaged place.
    private(set) var reports: [String] = []

    init(_ reading: ArchiveReading, _ days: [(day: Int64, row: ArchiveDayRow)], _ database: RocksDatabase) {
        archive = reading.archive
        self.database = database
        let first = reading.from.minute
        let last = Timestamp(milliseconds: reading.before.milliseconds - 1).minute
        heads = days.filter { (reading.day ?? $0.day) == $0.day }.compactMap { day, row in
            var place = ArchiveCursor(minute: max(first, row.firstMinute), day: day, sequence: 0)
            if let after = reading.after { place = max(place, after.next(of: day)) }
            let end = min(last, row.lastMinute)
            return place.minute <= end ? Head(place: place, lastMinute: end) : nil
        }
    }

    /// The next block; nil at the end.
    mutating func next() throws(StoreError) -> (place: ArchiveCursor, row: [UInt8])? {
        while let index = heads.indices.min(by: { heads[$0].place < heads[$1].place }) {
            let head = heads[index]
            let rows = rows(of: head)
            guard rows.isValid else {
                try pass(rows, at: index)
                continue
            }
            let place = ArchiveCursor(rows.key)
            // Blocks of another day may come first.
            if place.minute > head.place.minute {
                heads[index].place = place
                continue
            }
            let row = Array(rows.value)
            rows.next()
            heads[index].place = place.successor
            return (place, row)
        }
        return nil
    }

    /// The rows of a day that are left.
    private mutating func rows(of head: Head) -> RocksRows {
        if let open, open.day == head.place.day { return open.rows }
        let rows = makeRows(of: head, from: head.place)
        open = (head.place.day, rows)
        return rows
    }

    private func makeRows(of head: Head, from place: ArchiveCursor) -> RocksRows {
        let end = ArchiveCursor(minute: head.lastMinute, day: place.day, sequence: .max)
        return database.rows(.archive, from: place.row(of: archive), before: end.row(of: archive))
    }

    /// Ends a day, or goes on behind blocks that are damaged.
    private mutating func pass(_ rows: RocksRows, at index: Int) throws(StoreError) {
        open = nil
        do throws(StoreError) {
            try rows.check()
            heads.remove(at: index)
        } catch {
            guard error.code == .corrupt, skipsCorruption else { throw error }
            // The table may be of another archive. The operation runs again once the table is quarantined.
            if let table = TableFile.corruptTable(in: error), !database.isQuarantined(table: table) { throw error }
            let head = heads[index]
            let damage = damage(from: head)
            reports.append(Self.report(archive, from: head.place.minute, to: damage.lastMinute, error))
            if let end = damage.end { heads[index].place = end } else { heads.remove(at: index) }
        }
    }

    /// Finds where blocks of a day can be read again, by halving: first the minutes, then the sequences of the last damaged one.
    ///
    /// - Returns: the place, or nil if there is none in the period, and the last minute that may have lost events.
    private func damage(from head: Head) -> (end: ArchiveCursor?, lastMinute: Int64) {
        var bad = head.place
        var step: Int64 = 1
        while bad.minute + step <= head.lastMinute, isDamaged(bad.later(by: step), of: head) {
            bad = bad.later(by: step)
            step *= 2
        }
        var good = min(bad.minute + step, head.lastMinute + 1)
        while good - bad.minute > 1 {
            let middle = bad.later(by: (good - bad.minute) / 2)
            if isDamaged(middle, of: head) { bad = middle } else { good = middle.minute }
        }
        var high = UInt64.max
        while high - bad.sequence > 1 {
            var middle = bad
            middle.sequence += (high - bad.sequence) / 2
            if isDamaged(middle, of: head) { bad = middle } else { high = middle.sequence }
        }
        if high < .max { return (ArchiveCursor(minute: bad.minute, day: bad.day, sequence: high), bad.minute) }
        let next = ArchiveCursor(minute: good, day: bad.day, sequence: 0)
        return (good <= head.lastMinute ? next : nil, bad.minute)
    }

    private func isDamaged(_ place: ArchiveCursor, of head: Head) -> Bool {
        let rows = makeRows(of: head, from: place)
        guard !rows.isValid else { return false }
        do throws(StoreError) { try rows.check() } catch { return true }
        return false
    }

    /// A line about events that cannot be read. They are of one or more of the minutes.
    static func report(_ archive: UInt64, from first: Int64, to last: Int64, _ error: StoreError? = nil) -> String {
        let minutes = first == last ? "the minute \(time(first))" : "the minutes \(time(first)) to \(time(last))"
        let cause = error.map { ": \($0.message)" } ?? ""
        return "archive \(archive) lost events of \(minutes), because the store's files are corrupt\(cause)"
    }

    private static func time(_ minute: Int64) -> String {
        CivilTime(Timestamp(milliseconds: minute &* 60_000)).iso8601
    }
}

extension ArchiveCursor {
    /// The beginning of a later minute of the day.
    fileprivate func later(by minutes: Int64) -> ArchiveCursor {
        ArchiveCursor(minute: minute + minutes, day: day, sequence: 0)
    }

    /// The lowest place behind this one.
    fileprivate var successor: ArchiveCursor {
        sequence < .max
            ? ArchiveCursor(minute: minute, day: day, sequence: sequence + 1)
            : ArchiveCursor(minute: minute + 1, day: day, sequence: 0)
    }

    /// The lowest place of a day behind this one.
    fileprivate func next(of day: Int64) -> ArchiveCursor {
        if day == self.day { return successor }
        return ArchiveCursor(minute: day < self.day ? minute + 1 : minute, day: day, sequence: 0)
    }
}

extension RocksEngine {
    /// Reads the blocks of a page.
    func archived(_ reading: ArchiveReading) throws(StoreError) -> PackedPage {
        var page = PackedPage()
        guard reading.from < reading.before else { return page }
        var walk = ArchiveWalk(reading, try archiveDays(reading.archive), try database)
        walk.skipsCorruption = acceptsLoss
        var bytes = 0
        while let block = try walk.next() {
            guard bytes < max(reading.bytes, 1) else {
                // The next page finds any damage in front of this block again.
                page.cursor = page.blocks.last?.place
                return page
            }
            page.damage = walk.reports
            bytes += block.row.withUnsafeBytes { PackedBlock.envelopeBytes(of: $0) } ?? 0
            page.blocks.append(block)
        }
        page.damage = walk.reports
        return page
    }
}
