import DequeModule
import SansIO
import StorePorts

/// The durable state of resident messages: one numbered row of ``ResidentRecord``s for each batch. Earlier releases ignore the rows.
///
/// Rows are removed in order, when their messages are gone and the journal has durable notes of their deliveries. Until then,
/// only the log keeps a crash from delivering a deleted message again.
final class ResidentLog {
    /// What a row has added.
    final class Row {
        let number: UInt64
        let createdAt: UInt64 = monotonicNanoseconds()
        /// How many resident messages need it: those that it has added, and those that end with one of its bodies.
        var liveCount: Int = 0
        /// The oldest segment of the journal that they need.
        var segment: UInt64 = .max
        /// Spilling through these keys removes them all.
        var lastKeys: [QueuedKey] = []
        /// The names of its bodies.
        fileprivate var bodies: [MessageKey] = []

        init(number: UInt64) { self.number = number }
    }

    /// A message that the stored rows add and do not remove.
    struct Entry {
        var sentAt: Timestamp
        var receipt: ResidentRecord.Receipt?
        var head: [UInt8]
        var tail: Tail
        var origin: Row
    }

    /// The bytes that follow the head of a message.
    enum Tail {
        case journal(EventReference)
        /// Nil if a repair has dropped the row that had them.
        case carried([UInt8]?)
    }

    /// The kind of these rows in the family `count`.
    static let kind: UInt64 = 7

    /// The row of the unwritten batch.
    private(set) var current: Row = Row(number: 1)
    private let records: RawBuffer = RawBuffer(capacity: 0)
    /// The written rows from the first one with a resident message on.
    private(set) var live: Deque<Row> = []
    /// The numbers of all stored rows.
    private var stored: Deque<UInt64> = []
    /// The written batches have removed every message of the rows before this one.
    private(set) var floor: UInt64 = 0
    /// Earlier floors, each with the note of the journal that covers its deliveries.
    private var notedFloors: Deque<(floor: UInt64, note: UInt64)> = []
    /// The latest row with each body.
    private var bodies: [MessageKey: Row] = [:]

    /// Adds a ciphertext, unless a row that stays has it already. Returns that row, and the body's name, which is its tag.
    func share(_ ciphertext: [UInt8], in batch: RocksBatch) -> (name: MessageKey, row: Row) {
        ciphertext.withUnsafeBytes { bytes in
            let tag: Int = bytes.count - CipherSize.tag
            let name = MessageKey(
                major: bytes.loadUnaligned(fromByteOffset: tag, as: UInt64.self),
                minor: bytes.loadUnaligned(fromByteOffset: tag + 8, as: UInt64.self)
            )
            if let row = bodies[name], row === current || row.liveCount > 0 { return (name, row) }
            append(.body(bytes), for: QueuedKey(queue: 0, key: name), to: batch)
            bodies[name] = current
            current.bodies.append(name)
            return (name, current)
        }
    }

    private func forgetBodies(of row: Row) {
        for name in row.bodies where bodies[name] === row { bodies[name] = nil }
    }

    func append(_ record: ResidentRecord, for message: QueuedKey, to batch: RocksBatch) {
        let before = records.count
        record.append(for: message, to: records)
        batch.reserve(records.count - before)
    }

    /// Adds the current row to a batch before it is written, and removes the rows that are obsolete.
    func write(to batch: RocksBatch, _ journal: Journal) {
        if records.count > 0 {
            let value = UnsafeRawBufferPointer(start: records.base, count: records.count)
            batch.put(.count, RowKey(Self.kind, current.number), value)
            records.removeAll()
            stored.append(current.number)
            if current.liveCount > 0 { live.append(current) } else { forgetBodies(of: current) }
            current = Row(number: current.number + 1)
        }
        guard !notedFloors.isEmpty else { return }
        let written = journal.writtenNotes
        while let first = notedFloors.first, first.note <= written {
            removeRows(before: first.floor, in: batch)
            notedFloors.removeFirst()
        }
    }

    /// Call it only while the database has every change of the resident messages.
    func advanceFloor() {
        while live.first?.liveCount == 0 { forgetBodies(of: live.removeFirst()) }
        floor = live.first?.number ?? current.number
    }

    /// Records that the journal's notes up to `note` cover the rows before `floor`.
    func noted(before floor: UInt64, by note: UInt64) {
        guard floor > notedFloors.last?.floor ?? stored.first ?? .max else { return }
        notedFloors.append((floor, note))
    }

    func removeRows(before floor: UInt64, in batch: RocksBatch) {
        while let number = stored.first, number < floor {
            batch.remove(.count, RowKey(Self.kind, number))
            stored.removeFirst()
        }
    }

    /// Discards the unwritten records and reads the stored ones. A repair may have dropped any row.
    func replay(_ database: RocksDatabase) throws(StoreError) -> (entries: [QueuedKey: Entry], removed: [DeliveryRef]) {
        records.removeAll()
        (live, stored, bodies) = ([], [], [:])
        var found: [MessageKey: (bytes: [UInt8], row: Row)] = [:]
        var entries: [QueuedKey: Entry] = [:]
        var removed: [DeliveryRef] = []
        let rows = database.rows(.count, from: RowKey(Self.kind), before: RowKey(Self.kind + 1))
        while rows.isValid {
            let row = Row(number: RowKey.word(1, of: rows.key))
            var reader = RawReader(rows.value)
            while let (message, record) = ResidentRecord.read(&reader) {
                switch record {
                case .added(let sentAt, let tail, let head):
                    entries[message] = Entry(sentAt: sentAt, head: Array(head), tail: .journal(tail), origin: row)
                case .body(let bytes):
                    found[message.key] = (Array(bytes), row)
                case .carried(let sentAt, let name, let head):
                    let body: (bytes: [UInt8], row: Row)? = name == ResidentRecord.noBody ? ([], row) : found[name]
                    entries[message] =
                        Entry(sentAt: sentAt, head: Array(head), tail: .carried(body?.bytes), origin: body?.row ?? row)
                case .received(let receipt):
                    entries[message]?.receipt = receipt
                case .removed:
                    entries[message] = nil
                    removed.append(message.key.delivery)
                }
            }
            live.append(row)
            stored.append(row.number)
            rows.next()
        }
        try rows.check()
        // Numbers never go back, because floors from before a reopening still apply.
        current = Row(number: max(current.number, (stored.last ?? 0) + 1))
        return (entries, removed)
    }
}

extension MessageKey {
    /// The delivery that produced the message.
    var delivery: DeliveryRef { DeliveryRef(event: major, target: minor) }
}
