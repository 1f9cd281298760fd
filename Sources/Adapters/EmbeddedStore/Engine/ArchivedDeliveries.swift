import StorePorts

/// Deliveries whose events are in archives, and of which the journal may have no note yet. Confined to the RocksDB thread.
///
/// One batch writes the events and a row with their deliveries. After a crash, the row tells that these deliveries are done.
/// Without it, the archive would get their events again. Earlier versions of the program ignore the rows.
struct ArchivedDeliveries {
    /// Deliveries of one target whose events have consecutive sequences.
    private struct Run {
        var target: UInt64
        var first: UInt64
        var count: UInt64

        func contains(_ ref: DeliveryRef) -> Bool {
            ref.target == target && ref.event >= first && ref.event - first < count
        }
    }

    private struct Entry {
        var key: RowKey
        var runs: [Run]
        /// The number of the journal's note; nil until there is one.
        var note: UInt64?
        /// Whether the journal's next note is about these deliveries.
        var isInNextNote = false
    }

    /// The kind of these rows in the family `count`.
    static let kind: UInt64 = 6
    /// More deliveries than one write has. A damaged row must not fill the memory.
    private static let longestRun: UInt64 = 1 << 24

    private var entries: [Entry] = []

    init(_ database: RocksDatabase) throws(StoreError) {
        let rows = database.rows(.count, from: RowKey(Self.kind), before: RowKey(Self.kind + 1))
        while rows.isValid {
            entries.append(Entry(key: RowKey(rows.key), runs: Self.decode(rows.value)))
            rows.next()
        }
        try rows.check()
    }

    var deliveries: [DeliveryRef] {
        entries.flatMap(\.runs).flatMap { run in
            (0..<run.count).map { DeliveryRef(event: run.first + $0, target: run.target) }
        }
    }

    func contains(_ ref: DeliveryRef) -> Bool {
        entries.contains { $0.runs.contains { $0.contains(ref) } }
    }

    /// Adds the deliveries of one write.
    mutating func add(_ refs: [DeliveryRef], to batch: RocksBatch) {
        guard let first = refs.first else { return }
        var runs: [Run] = []
        for ref in refs {
            if let last = runs.last, last.target == ref.target, last.first + last.count == ref.event {
                runs[runs.count - 1].count += 1
            } else {
                runs.append(Run(target: ref.target, first: ref.event, count: 1))
            }
        }
        let key = RowKey(Self.kind, first.event, first.target)
        batch.put(.count, key, Self.encode(runs))
        entries.append(Entry(key: key, runs: runs))
    }

    /// Hears that the journal's next note is about everything that was added until now.
    mutating func prepareNote() {
        for index in entries.indices { entries[index].isInNextNote = true }
    }

    /// Hears the number of that note.
    mutating func noted(_ note: UInt64) {
        for index in entries.indices where entries[index].isInNextNote && entries[index].note == nil {
            entries[index].note = note
        }
    }

    /// Removes the rows whose deliveries have a note on disk.
    mutating func removeNoted(until written: UInt64, from batch: RocksBatch) {
        entries.removeAll { entry in
            guard let note = entry.note, note <= written else { return false }
            batch.remove(.count, entry.key)
            return true
        }
    }

    private static func encode(_ runs: [Run]) -> [UInt8] {
        let size = runs.count * 24
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            guard let start = buffer.baseAddress else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(start))
            for run in runs { for number in [run.target, run.first, run.count] { writer.put(number) } }
            count = size
        }
    }

    private static func decode(_ row: UnsafeRawBufferPointer) -> [Run] {
        var reader = RawReader(row)
        var runs: [Run] = []
        while let target = reader.take(UInt64.self), let first = reader.take(UInt64.self),
            let count = reader.take(UInt64.self), count <= longestRun, first <= .max - count
        {
            runs.append(Run(target: target, first: first, count: count))
        }
        return runs
    }
}
