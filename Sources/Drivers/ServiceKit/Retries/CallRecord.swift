import EventModel
import SansIO

/// Identifies a call among those that an account remembers. Another cell chooses the digest, but must prove the caller.
struct CallKey: Hashable {
    let caller: UInt64
    let high: UInt64
    let low: UInt64
}

extension CallKey {
    init(_ token: CallToken, by caller: AccountID) {
        self.init(caller: caller.number, high: UInt64(token.key >> 64), low: UInt64(truncatingIfNeeded: token.key))
    }
}

/// Which entries of a call have succeeded. Their ids follow from the key and the seed, so no result is stored.
///
/// Journal notes, rows and moves share one layout, big-endian: ``mark``, the account that remembers (8 bytes), and records. A record
/// has its properties in order, with the length of `open` (2 bytes) before its elements.
struct CallRecord {
    let key: CallKey
    /// See ``CallToken/request``.
    let request: UInt64
    let seed: UInt64
    /// The store sequence of the first entry, if entries go to another cell; otherwise 0.
    var sequence: UInt64 = 0
    /// When the record last changed, on the steady clock.
    var time: Timestamp
    /// A bit for each attempt number that has arrived.
    var attempts: UInt32 = 0
    var entries: UInt16 = 0
    /// The entries that have not succeeded, in order.
    var open: [UInt16] = []

    /// Differs from the first byte of every other note.
    static let mark: UInt8 = 0xC1
    /// Replaces the sequence of another store. Here it would be that of another event, which the receiver would drop.
    static let foreignSequence: UInt64 = .max

    /// The memory of the record and of its place in the index.
    var weight: Int { open.isEmpty ? 176 : 224 + 2 * open.count }

    static func encode(_ records: some Collection<CallRecord>, of account: AccountID) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(9 + 64 * records.count)
        bytes.append(mark)
        bytes.appendInteger(account.number)
        for record in records {
            let key = record.key
            let counts = UInt64(record.attempts) << 32 | UInt64(record.entries) << 16 | UInt64(record.open.count)
            let words = (
                key.caller.bigEndian, key.high.bigEndian, key.low.bigEndian, record.request.bigEndian,
                record.seed.bigEndian, record.sequence.bigEndian, record.time.milliseconds.bigEndian, counts.bigEndian
            )
            withUnsafeBytes(of: words) { bytes.append(contentsOf: $0) }
            for index in record.open { bytes.appendInteger(index) }
        }
        return bytes
    }

    static func decode(_ bytes: [UInt8]) -> (account: AccountID, records: [CallRecord])? {
        var reader = ByteReader(bytes)
        guard reader.byte() == mark, let account = reader.integer(UInt64.self).flatMap(AccountID.init(number:))
        else { return nil }
        var records: [CallRecord] = []
        while reader.remaining > 0 {
            guard let record = read(&reader) else { return nil }
            records.append(record)
        }
        return (account, records)
    }

    private static func read(_ reader: inout ByteReader) -> CallRecord? {
        guard let caller = reader.integer(UInt64.self), let high = reader.integer(UInt64.self),
            let low = reader.integer(UInt64.self), let request = reader.integer(UInt64.self),
            let seed = reader.integer(UInt64.self), let sequence = reader.integer(UInt64.self),
            let time = reader.integer(Int64.self), time.magnitude < 1 << 60, let attempts = reader.integer(UInt32.self),
            let entries = reader.integer(UInt16.self), let count = reader.integer(UInt16.self),
            reader.remaining >= 2 * Int(count)
        else { return nil }
        return CallRecord(
            key: CallKey(caller: caller, high: high, low: low),
            request: request,
            seed: seed,
            sequence: sequence,
            time: Timestamp(milliseconds: time),
            attempts: attempts,
            entries: entries,
            open: (0..<count).compactMap { _ in reader.integer(UInt16.self) }
        )
    }
}
