import RetainedModel
import SansIO
import StorePorts

/// What makes an entry a duplicate of an earlier one.
struct DuplicateKey: Hashable {
    enum Kind: UInt8, CaseIterable {
        /// The publisher has asked for deduplication.
        case stated = 1
        /// A delivery or a call may be repeated.
        case repetition
    }

    let kind: Kind
    /// The first 16 bytes of a SHA-256.
    let high: UInt64
    let low: UInt64
}

/// The two halves of an event's ID.
struct EventBits: Equatable {
    let high: UInt64
    let low: UInt64
}

/// What the log stores behind the bytes of each event, so that its state follows from its newest events (store-formats.md).
struct LogTrailer: Equatable {
    /// The wall time at which the bus took the event. It never decreases.
    var time: Timestamp
    /// The same by the steady clock. The event expires with the day of this time.
    var steadyTime: Timestamp
    /// The sequences of the latest earlier events with a key of each kind; 0 for none.
    var lastStated: UInt64 = 0
    var lastRepetition: UInt64 = 0
    var key: DuplicateKey?
    /// Stored only with a key.
    var id: EventBits = EventBits(high: 0, low: 0)

    static let maximumBytes: Int = 65
    private static let plainBytes: Int = 33

    subscript(last kind: DuplicateKey.Kind) -> UInt64 { kind == .stated ? lastStated : lastRepetition }

    /// The trailer that the next event begins with, if this is that of `sequence`.
    func following(_ sequence: UInt64) -> LogTrailer {
        var next = LogTrailer(time: time, steadyTime: steadyTime)
        next.lastStated = key?.kind == .stated ? sequence : lastStated
        next.lastRepetition = key?.kind == .repetition ? sequence : lastRepetition
        return next
    }

    func write(to bytes: inout [UInt8]) {
        if let key { Self.append((key.high, key.low, id.high, id.low), to: &bytes) }
        let (wall, steady) = (UInt64(bitPattern: time.milliseconds), UInt64(bitPattern: steadyTime.milliseconds))
        Self.append((wall, steady, lastStated, lastRepetition), to: &bytes)
        bytes.append(key?.kind.rawValue ?? 0)
    }

    private static func append(_ words: (UInt64, UInt64, UInt64, UInt64), to bytes: inout [UInt8]) {
        let little = (words.0.littleEndian, words.1.littleEndian, words.2.littleEndian, words.3.littleEndian)
        withUnsafeBytes(of: little) { bytes.append(contentsOf: $0) }
    }

    /// Reads the trailer at the end of a record, and tells how many bytes come before it.
    static func read(_ bytes: UnsafeRawBufferPointer) -> (trailer: LogTrailer, offset: Int)? {
        guard let tag = bytes.last, bytes.count >= (tag == 0 ? plainBytes : maximumBytes) else { return nil }
        let start: Int = bytes.count - plainBytes
        func word(_ index: Int) -> UInt64 {
            UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: start + 8 * index, as: UInt64.self))
        }
        guard word(0) < 1 << 48, word(1) < 1 << 48 else { return nil }
        var trailer = LogTrailer(
            time: Timestamp(milliseconds: Int64(word(0))),
            steadyTime: Timestamp(milliseconds: Int64(word(1)))
        )
        (trailer.lastStated, trailer.lastRepetition) = (word(2), word(3))
        guard tag != 0 else { return (trailer, start) }
        guard let kind = DuplicateKey.Kind(rawValue: tag) else { return nil }
        trailer.key = DuplicateKey(kind: kind, high: word(-4), low: word(-3))
        trailer.id = EventBits(high: word(-2), low: word(-1))
        return (trailer, bytes.count - maximumBytes)
    }
}

/// An event as the log stores it: in an archive whose clock is the sequence.
struct LogRecord {
    /// The store finds the blocks of one of its minutes directly, and reads them in order.
    static let sequencesPerMinute: UInt64 = 256

    let sequence: UInt64
    var trailer: LogTrailer
    /// See ``RetainedEvent/stored``.
    let stored: ArraySlice<UInt8>

    init(sequence: UInt64, trailer: LogTrailer, stored: ArraySlice<UInt8>) {
        (self.sequence, self.trailer, self.stored) = (sequence, trailer, stored)
    }

    init?(sequence: UInt64, _ bytes: ArraySlice<UInt8>) {
        guard let (trailer, offset) = bytes.withUnsafeBytes(LogTrailer.read) else { return nil }
        self.init(sequence: sequence, trailer: trailer, stored: bytes.prefix(offset))
    }

    init?(_ event: ArchivedEvent) {
        let (minute, rest) = event.time.milliseconds.quotientAndRemainder(dividingBy: 60_000)
        guard minute >= 0, rest >= 0, rest < Self.sequencesPerMinute else { return nil }
        self.init(sequence: Self.firstSequence(ofMinute: minute) + UInt64(rest), event.bytes[event.range])
    }

    var event: RetainedEvent { RetainedEvent(sequence: sequence, time: trailer.time, stored: Array(stored)) }

    /// The time in the archive that stands for a sequence.
    static func place(of sequence: UInt64) -> Timestamp {
        Timestamp(milliseconds: Int64(sequence / sequencesPerMinute * 60_000 + sequence % sequencesPerMinute))
    }

    static func firstSequence(ofMinute minute: Int64) -> UInt64 { UInt64(minute) * sequencesPerMinute }

    /// The records as events of an archive, which share one buffer.
    static func archived(_ records: some Collection<LogRecord>) -> [ArchivedEvent] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(records.reduce(0) { $0 + $1.stored.count + LogTrailer.maximumBytes })
        let ranges: [Range<Int>] = records.map { record in
            let start: Int = bytes.count
            bytes += record.stored
            record.trailer.write(to: &bytes)
            return start..<bytes.count
        }
        return zip(records, ranges).map { ArchivedEvent(time: place(of: $0.sequence), bytes: bytes, in: $1) }
    }
}
