import CZstd
import SansIO
import StorePorts

/// An ``ArchiveBlock`` as a row: its events, compressed together.
///
/// In front of them are, little-endian, the version of the format in one byte, and in 32 bits each the number of events, the bytes
/// of their envelopes and the bytes of what is compressed. That is the times of all events, then the sizes of their envelopes,
/// then the envelopes.
struct PackedBlock: Sendable {
    var minute: Int64
    var sequence: UInt64
    var eventCount: Int
    var row: [UInt8]

    static let version: UInt8 = 1
    /// The compressed part is encrypted with a ``BlockCipher``.
    static let encryptedVersion: UInt8 = 2
    static let headBytes = 13
    /// What each event has besides its envelope: its time, and the size of its envelope.
    private static let eventBytes = 12
    /// The quickest of zstd's ordinary levels.
    private static let level: Int32 = 1

    /// Compresses a block.
    ///
    /// - Throws: `tooLarge` when the events have more bytes than a row can have, `failed` when there is no memory.
    init(_ block: ArchiveBlock) throws(StoreError) {
        minute = block.minute
        sequence = block.sequence
        eventCount = block.events.count
        let bytes = block.events.reduce(0) { $0 + $1.envelopeBytes }
        let plain = Self.plain(block.events, bytes: bytes)
        guard plain.count < 1 << 30 else { throw StoreError(.tooLarge, "an event is too large for an archive") }
        let bound = ZSTD_compressBound(plain.count)
        row = [UInt8](unsafeUninitializedCapacity: Self.headBytes + bound) { buffer, count in
            guard let start = buffer.baseAddress else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(start))
            writer.put(Self.version)
            for number in [block.events.count, bytes, plain.count] { writer.put(UInt32(number)) }
            let size = plain.withUnsafeBytes { source in
                ZSTD_compress(writer.position, bound, source.baseAddress, source.count, Self.level)
            }
            count = ZSTD_isError(size) == 0 ? Self.headBytes + size : 0
        }
        if row.isEmpty { throw StoreError(.failed, "there is no memory to compress events") }
    }

    /// A block as it is in its row.
    init(stored: UnsafeRawBufferPointer, at place: ArchiveCursor) {
        var reader = RawReader(stored)
        _ = reader.take(UInt8.self)
        eventCount = Int(reader.take(UInt32.self) ?? 0)
        (minute, sequence, row) = (place.minute, place.sequence, Array(stored))
    }

    /// Compresses and encrypts the events of a write.
    static func blocks(of write: ArchiveWrite, firstSequence: UInt64) throws(StoreError) -> [PackedBlock] {
        var blocks: [PackedBlock] = []
        for block in ArchiveBlock.blocks(of: write.events, firstSequence: firstSequence) {
            var packed = try PackedBlock(block)
            try packed.encrypt(for: write)
            blocks.append(packed)
        }
        return blocks
    }

    private mutating func encrypt(for write: ArchiveWrite) throws(StoreError) {
        guard let cipher = write.cipher else { return }
        let context = ArchiveCursor(minute: minute, day: write.day, sequence: sequence).context(in: write.archive)
        let body = try cipher.encrypt(Array(row[Self.headBytes...]), context: context)
        row.replaceSubrange(Self.headBytes..., with: body)
        row[0] = Self.encryptedVersion
    }

    /// The events of a row that may be encrypted: none if its key was deleted, and nil if it is damaged.
    static func events(of row: [UInt8], at place: ArchiveCursor, for reading: ArchiveReading) -> [ArchivedEvent]? {
        guard let cipher = reading.cipher else { return events(of: row) }
        guard row.first == encryptedVersion, row.count > headBytes else {
            return cipher.acceptsPlaintext ? events(of: row) : nil
        }
        do {
            let body = try cipher.decrypt(Array(row[headBytes...]), context: place.context(in: reading.archive))
            return events(head: row[1..<headBytes], packed: body[...])
        } catch {
            return error == .erased ? [] : nil
        }
    }

    private static func plain(_ events: [ArchivedEvent], bytes: Int) -> [UInt8] {
        let size = events.count * eventBytes + bytes
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            guard let start = buffer.baseAddress else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(start))
            for event in events { writer.put(event.time.milliseconds) }
            for event in events { writer.put(UInt32(event.envelopeBytes)) }
            for event in events {
                event.bytes.withUnsafeBytes { writer.put(UnsafeRawBufferPointer(rebasing: $0[event.range])) }
            }
            count = size
        }
    }

    /// The bytes of the envelopes in a row, without expanding it; nil for a damaged one.
    static func envelopeBytes(of row: UnsafeRawBufferPointer) -> Int? {
        var reader = RawReader(row)
        guard reader.take(UInt8.self) != nil, reader.take(UInt32.self) != nil else { return nil }
        return reader.take(UInt32.self).map { Int($0) }
    }

    /// The events of a row; nil for a damaged one.
    static func events(of row: [UInt8]) -> [ArchivedEvent]? {
        guard row.count >= headBytes, row[0] == version else { return nil }
        return events(head: row[1..<headBytes], packed: row[headBytes...])
    }

    /// `head` has the three numbers behind the version.
    private static func events(head: ArraySlice<UInt8>, packed: ArraySlice<UInt8>) -> [ArchivedEvent]? {
        let numbers: (count: Int, size: Int)? = head.withUnsafeBytes { bytes in
            var reader = RawReader(bytes)
            guard let count = reader.take(UInt32.self), reader.take(UInt32.self) != nil,
                let size = reader.take(UInt32.self), size < 1 << 30
            else { return nil }
            return (Int(count), Int(size))
        }
        guard let (count, size) = numbers else { return nil }
        let plain = [UInt8](unsafeUninitializedCapacity: size) { buffer, filled in
            let (output, capacity): (UnsafeMutablePointer<UInt8>?, Int) = (buffer.baseAddress, buffer.count)
            let found: Int = packed.withUnsafeBytes { ZSTD_decompress(output, capacity, $0.baseAddress, $0.count) }
            filled = ZSTD_isError(found) == 0 ? min(found, capacity) : 0
        }
        return plain.count == size ? events(count: count, in: plain) : nil
    }

    /// The events share the expanded block, so that one which a reader leaves out is never copied.
    private static func events(count: Int, in plain: [UInt8]) -> [ArchivedEvent]? {
        guard count * eventBytes <= plain.count else { return nil }
        return plain.withUnsafeBytes { bytes in
            var times = RawReader(bytes)
            var sizes = RawReader(UnsafeRawBufferPointer(rebasing: bytes[(count * 8)...]))
            var start: Int = count * eventBytes
            var events: [ArchivedEvent] = []
            events.reserveCapacity(count)
            for _ in 0..<count {
                guard let time = times.take(Int64.self), let size = sizes.take(UInt32.self),
                    Int(size) <= bytes.count - start
                else { return nil }
                let range: Range<Int> = start..<start + Int(size)
                events.append(ArchivedEvent(time: Timestamp(milliseconds: time), bytes: plain, in: range))
                start = range.upperBound
            }
            return start == bytes.count ? events : nil
        }
    }
}
