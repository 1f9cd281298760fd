import SansIO
import StorePorts

/// One read of a log on its way through the pages of the store.
///
/// The store finds only the beginning of a minute, and counts the records before the wanted one towards the size of a page. So a
/// page has room for those too.
struct LogWalk {
    /// The most that one page passes over.
    private static let maximumPassedBytes: Int = 4 << 20

    let range: Range<UInt64>
    private let bytes: Int
    /// The records before this sequence are passed. It is not beyond the beginning of the range.
    private(set) var reached: UInt64
    /// Where the next page begins; nil at the beginning of the minute.
    private(set) var cursor: ArchiveCursor?
    private(set) var isDamaged: Bool = false
    /// The size of the last page, which has not reached the range.
    private var missedBytes: Int = 0

    init(range: Range<UInt64>, bytes: Int, reached: UInt64, cursor: ArchiveCursor?) {
        self.range = range
        self.bytes = bytes
        self.reached = reached
        self.cursor = cursor
    }

    /// What to ask the store for, if the records on the way have about a size.
    func pageBytes(withRecordsOf size: Int) -> Int {
        let expected: Int = Int(range.lowerBound - reached) * size
        guard expected > 0 else { return bytes }
        let passed: Int = min(Self.maximumPassedBytes, max(expected, 4 * missedBytes))
        // Sizes vary, so a small read gets a margin.
        return passed + max(bytes, passed / 8)
    }

    /// The records of a page that are in the range, and whether they go up to its end. Without any, it moves behind the page.
    mutating func take(_ page: ArchivePage, askedFor asked: Int) -> (records: [LogRecord], isWhole: Bool) {
        isDamaged = isDamaged || !page.damage.isEmpty
        var records: [LogRecord] = []
        records.reserveCapacity(page.events.count)
        var passed: UInt64 = reached
        // The room for passed records may not have been needed.
        var room: Int = asked > bytes ? bytes + ReadReservation.itemBytes : .max
        for event in page.events {
            // A move may have stored a piece twice.
            guard let record = LogRecord(event), record.sequence > records.last?.sequence ?? 0 else { continue }
            guard record.sequence >= range.lowerBound else {
                passed = max(passed, record.sequence + 1)
                continue
            }
            room -= event.envelopeBytes
            if let last = records.last, room < 0 || isDamaged && record.sequence > last.sequence + 1 {
                return (records, false)
            }
            records.append(record)
        }
        if records.isEmpty {
            reached = passed
            cursor = page.cursor
            missedBytes = asked
        }
        return (records, true)
    }
}
