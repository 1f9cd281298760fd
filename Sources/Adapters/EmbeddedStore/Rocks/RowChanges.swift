import StorePorts

/// The rows that one batch changes, as a ``StoreChange``.
///
/// Each entry is one byte for the operation, one for the family, the sizes of its two parts in 32 bits each, and the parts: a key
/// and a value, or the two ends of a removed range. A range has the number of its rows in front of the parts. If the log has the last
/// bytes of a value already, an ``EventReference`` behind the parts takes the place of these bytes.
struct RowChanges {
    private enum Operation: UInt8 {
        case put = 1
        case remove = 2
        case removeRange = 3
        case putReferring = 4
    }

    /// Changes that refer to others.
    struct Short {
        var bytes: [UInt8]
        /// The first entry to which they refer.
        var earliest: UInt64
    }

    private(set) var bytes = [ChangeKind.version, ChangeKind.rows.rawValue]
    private var places: Set<StorePlace> = []
    /// The place of the last row, which the next one nearly always shares.
    private var latest: StorePlace?

    /// Whether some of the rows belong to a queue, a target, an archive, or the configuration.
    func contains(_ place: StorePlace) -> Bool { places.contains(place) }

    mutating func put(_ family: RowFamily, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
        add(.put, family, key, value)
    }

    mutating func remove(_ family: RowFamily, _ key: UnsafeRawBufferPointer) {
        add(.remove, family, key, UnsafeRawBufferPointer(start: nil, count: 0))
    }

    mutating func removeRange(
        _ family: RowFamily,
        from lower: UnsafeRawBufferPointer,
        before upper: UnsafeRawBufferPointer,
        rows: UInt64
    ) {
        add(.removeRange, family, lower, upper, rows: rows)
    }

    private mutating func add(
        _ operation: Operation,
        _ family: RowFamily,
        _ first: UnsafeRawBufferPointer,
        _ second: UnsafeRawBufferPointer,
        rows: UInt64? = nil
    ) {
        Self.append(to: &bytes) { writer in
            writer.put(operation.rawValue)
            writer.put(UInt8(family.rawValue))
            writer.put(UInt32(first.count))
            writer.put(UInt32(second.count))
            if let rows { writer.put(rows) }
        }
        bytes.append(contentsOf: first)
        bytes.append(contentsOf: second)
        let place = family.place(of: first)
        guard let place, place != latest else { return }
        latest = place
        places.insert(place)
    }

    /// Appends a few numbers.
    private static func append(to bytes: inout [UInt8], _ write: (inout RawWriter) -> Void) {
        withUnsafeTemporaryAllocation(byteCount: 32, alignment: 8) { room in
            guard let start = room.baseAddress else { return }
            var writer = RawWriter(start)
            write(&writer)
            bytes.append(contentsOf: room[..<(writer.position - start)])
        }
    }

    /// Replaces the ends of values by references.
    ///
    /// - Parameters:
    ///   - events: what the log has. A row belongs to the event whose sequence is the second number in its key.
    ///   - oldest: the entry behind which references must lead: the latest mark, or a later one.
    /// - Returns: the shorter changes; nil if the log has nothing of them.
    func shortened(by events: RecentEvents, after oldest: UInt64) -> Short? {
        bytes.withUnsafeBytes { all -> Short? in
            var short = Short(bytes: [], earliest: .max)
            /// What is in the shorter changes already.
            var done = 0
            var reader = RawReader(all)
            guard reader.take(count: StoreChange.prefixBytes) != nil else { return nil }
            while reader.remaining > 0 {
                let start = reader.offset
                guard let code = reader.take(UInt8.self), let family = reader.take(UInt8.self),
                    let keyCount = reader.take(UInt32.self), let valueCount = reader.take(UInt32.self),
                    (code == Operation.removeRange.rawValue ? reader.take(UInt64.self) : 0) != nil,
                    let key = reader.take(count: Int(keyCount)), let value = reader.take(count: Int(valueCount))
                else { return nil }
                guard code == Operation.put.rawValue,
                    let found = events.reference(to: value, ofEvent: RowKey.word(1, of: key), after: oldest)
                else { continue }
                let head = UnsafeRawBufferPointer(rebasing: value[..<(value.count - Int(found.reference.count))])
                short.bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: all[done..<start]))
                Self.append(to: &short.bytes) { writer in
                    writer.put(Operation.putReferring.rawValue)
                    writer.put(family)
                    writer.put(keyCount)
                    writer.put(UInt32(head.count))
                }
                short.bytes.append(contentsOf: key)
                short.bytes.append(contentsOf: head)
                Self.append(to: &short.bytes) { found.reference.write(to: &$0) }
                short.earliest = min(short.earliest, found.index)
                done = reader.offset
            }
            guard done > 0 else { return nil }
            short.bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: all[done...]))
            return short
        }
    }

    /// Adds the changes of an entry in the log to a batch.
    ///
    /// - Parameters:
    ///   - bytes: the changes.
    ///   - batch: gets them.
    ///   - frames: the latest frames, to which the changes may refer.
    /// - Throws: `corrupt` when this version of the program does not know one of them.
    static func read(
        _ bytes: UnsafeRawBufferPointer,
        into batch: RocksBatch,
        _ frames: RecentFrames
    ) throws(StoreError) {
        var reader = RawReader(bytes)
        var value: [UInt8] = []
        while reader.remaining > 0 {
            let row = try Row(&reader)
            switch row.operation {
            case .put: batch.put(row.family, row.first, row.second)
            case .remove where row.family == .configuration: batch.removeConfiguration(row.first)
            case .remove: batch.remove(row.family, RowKey(row.first))
            case .removeRange:
                batch.removeRange(row.family, from: RowKey(row.first), before: RowKey(row.second), rows: row.count)
            case .putReferring:
                value.removeAll(keepingCapacity: true)
                value.append(contentsOf: row.second)
                guard let reference = EventReference(&reader), frames.append(reference, to: &value) else {
                    throw StoreError(.corrupt, "a row in the cell's log refers to an event that no recent entry has")
                }
                value.withUnsafeBytes { batch.put(row.family, row.first, $0) }
            }
        }
    }

    /// The changes of the configuration in an entry of the log, in order. A removal has no entry.
    static func configuration(in bytes: UnsafeRawBufferPointer) throws(StoreError) -> [(
        key: String, entry: ConfigurationEntry?
    )] {
        var reader = RawReader(bytes)
        var changes: [(key: String, entry: ConfigurationEntry?)] = []
        while reader.remaining > 0 {
            let row = try Row(&reader)
            if row.operation == .putReferring { _ = EventReference(&reader) }
            guard row.family == .configuration else { continue }
            let key = String(decoding: row.first, as: UTF8.self)
            switch row.operation {
            case .put: changes.append((key, try RocksDatabase.entry(key, row.second)))
            case .remove: changes.append((key, nil))
            case .removeRange, .putReferring: throw StoreError(.failed, "the change of the row \(key) cannot be read")
            }
        }
        return changes
    }

    /// One entry, without its reference.
    private struct Row {
        let operation: Operation
        let family: RowFamily
        let first: UnsafeRawBufferPointer
        let second: UnsafeRawBufferPointer
        /// The rows of a range.
        let count: UInt64

        @inline(__always)
        init(_ reader: inout RawReader) throws(StoreError) {
            guard let code = reader.take(UInt8.self), let number = reader.take(UInt8.self),
                let operation = Operation(rawValue: code), let family = RowFamily(rawValue: Int(number))
            else {
                throw StoreError(
                    .corrupt,
                    "the cell's log has rows that this version of the program does not know. A later version wrote them: "
                        + "upgrade this node"
                )
            }
            guard let firstCount = reader.take(UInt32.self), let secondCount = reader.take(UInt32.self),
                let rows = operation == .removeRange ? reader.take(UInt64.self) : 0,
                let first = reader.take(count: Int(firstCount)), let second = reader.take(count: Int(secondCount))
            else { throw StoreError(.corrupt, "a change of rows in the cell's log is incomplete") }
            self.operation = operation
            self.family = family
            self.first = first
            self.second = second
            count = rows
        }
    }
}

extension RowFamily {
    /// What a row belongs to; nil for the numbers of rows, which nobody walks.
    fileprivate func place(of key: UnsafeRawBufferPointer) -> StorePlace? {
        switch self {
        case .count: nil
        case .due, .parked, .payload: .target(RowKey.word(0, of: key))
        case .line, .visible, .age, .message, .content: .queue(GroupKeys.queue(of: RowKey.word(0, of: key)))
        case .configuration: .configuration
        case .archive: .archive(RowKey.word(0, of: key))
        }
    }
}
