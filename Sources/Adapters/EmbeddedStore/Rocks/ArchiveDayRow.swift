import StorePorts

/// The summary of one day of an archive. It is written together with the blocks that it counts, so it is right after a crash too.
struct ArchiveDayRow: Equatable {
    /// Names a day.
    struct Key: Hashable {
        var archive: UInt64
        var day: Int64

        var row: RowKey { RowKey(ArchiveDayRow.kind, archive, day.ordered) }
    }

    /// The kind of these rows in the family `count`.
    static let kind: UInt64 = 4

    var blocks: UInt64 = 0
    var size = ArchiveSize.zero
    var firstMinute = Int64.max
    var lastMinute = Int64.min

    init() {}

    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = RawReader(bytes)
        guard let blocks = reader.take(UInt64.self), let events = reader.take(UInt64.self),
            let bytes = reader.take(UInt64.self), let first = reader.take(Int64.self),
            let last = reader.take(Int64.self)
        else { return nil }
        self.blocks = blocks
        size = ArchiveSize(events: events, bytes: bytes)
        firstMinute = first
        lastMinute = last
    }

    var encoded: [UInt8] {
        [UInt8](unsafeUninitializedCapacity: 40) { buffer, count in
            guard let start = buffer.baseAddress else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(start))
            for number in [blocks, size.events, size.bytes] { writer.put(number) }
            writer.put(firstMinute)
            writer.put(lastMinute)
            count = 40
        }
    }

    mutating func add(_ block: PackedBlock) {
        blocks += 1
        size += ArchiveSize(events: UInt64(block.eventCount), bytes: UInt64(block.row.count + ArchiveCursor.rowBytes))
        firstMinute = min(firstMinute, block.minute)
        lastMinute = max(lastMinute, block.minute)
    }

    func summary(of day: Int64) -> ArchiveDay {
        ArchiveDay(day: day, size: size, firstMinute: firstMinute, lastMinute: lastMinute)
    }
}

extension ArchiveCursor {
    /// The bytes of the key of a block.
    static let rowBytes = 32

    /// The key of the block at this place.
    func row(of archive: UInt64) -> RowKey { RowKey(archive, day.ordered, minute.ordered, sequence) }

    /// The place of a block with this key.
    init(_ key: UnsafeRawBufferPointer) {
        self.init(
            minute: Int64(ordered: RowKey.word(2, of: key)),
            day: Int64(ordered: RowKey.word(1, of: key)),
            sequence: RowKey.word(3, of: key)
        )
    }
}

extension Int64 {
    /// A number that has the same order.
    var ordered: UInt64 { UInt64(bitPattern: self) ^ (1 << 63) }

    /// Creates the number from its ``ordered`` one.
    init(ordered: UInt64) { self.init(bitPattern: ordered ^ (1 << 63)) }
}
