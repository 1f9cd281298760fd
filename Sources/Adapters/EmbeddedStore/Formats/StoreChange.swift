import StorePorts

/// One change of a store's files, as the log of a cell contains it.
///
/// Two bytes come first: the version of the format, and the kind. All numbers are little-endian. Every member repeats the changes
/// in order, and repeating some of them again gives the same files.
enum StoreChange {
    /// A segment of the journal begins.
    case segment(SegmentHeader)
    /// Bytes of a segment: frames, of which the last may be incomplete, as after a crash.
    case frames(segment: UInt64, offset: Int, bytes: UnsafeRawBufferPointer)
    /// Sequences below this one may be in use.
    case sequences(limit: UInt64)
    /// Rows that RocksDB writes together, in the format of ``RowChanges``.
    case rows(UnsafeRawBufferPointer)
    /// What holds for the changes that follow. It changes no file.
    case mark(StoreMark)

    typealias Kind = ChangeKind

    static let prefixBytes = 2
    /// What a change with frames has in front of them.
    static let frameHeadBytes = prefixBytes + 12
    /// The bytes of frames in one change. Larger changes would hold up the messages of the cell.
    static let frameBytes = 1 << 20
    /// The bytes of rows in one change. Members refuse messages that are much larger, so the change would never be committed, and
    /// nothing behind it.
    static let largestBytes = 48 << 20

    /// Reads a change, whose bytes must stay valid as long as it is used.
    ///
    /// - Throws: `corrupt` when this version of the program does not know the change.
    init(_ bytes: UnsafeRawBufferPointer) throws(StoreError) {
        var reader = RawReader(bytes)
        guard let version = reader.take(UInt8.self), let number = reader.take(UInt8.self),
            version == Kind.version, let kind = Kind(rawValue: number)
        else {
            throw StoreError(
                .corrupt,
                "the cell's log has a change that this version of the program does not know. A later version wrote it: "
                    + "upgrade this node"
            )
        }
        guard let change = Self.read(kind, &reader) else {
            throw StoreError(.corrupt, "a change in the cell's log is incomplete")
        }
        self = change
    }

    private static func read(_ kind: Kind, _ reader: inout RawReader) -> StoreChange? {
        switch kind {
        case .segment:
            return reader.take(count: reader.remaining).flatMap(SegmentHeader.decode).map { .segment($0) }
        case .frames:
            guard let segment = reader.take(UInt64.self), let offset = reader.take(UInt32.self),
                let bytes = reader.take(count: reader.remaining)
            else { return nil }
            return .frames(segment: segment, offset: Int(offset), bytes: bytes)
        case .sequences: return reader.take(UInt64.self).map { .sequences(limit: $0) }
        case .rows: return reader.take(count: reader.remaining).map { .rows($0) }
        case .mark: return reader.take(count: reader.remaining).flatMap { StoreMark(body: $0) }.map(StoreChange.mark)
        }
    }

    /// Where the frames of a change belong; nil if it has none.
    static func framePlace(_ change: [UInt8]) -> (segment: UInt64, offset: Int)? {
        change.withUnsafeBytes { bytes -> (segment: UInt64, offset: Int)? in
            guard case .frames(let segment, let offset, _)? = try? StoreChange(bytes) else { return nil }
            return (segment, offset)
        }
    }

    /// The beginning of a segment.
    static func encode(_ header: SegmentHeader) -> [UInt8] {
        encode(.segment, byteCount: SegmentHeader.byteCount) { header.encode(to: $0.position) }
    }

    /// A reservation of sequences.
    static func encode(sequencesBelow limit: UInt64) -> [UInt8] {
        encode(.sequences, byteCount: 8) { $0.put(limit) }
    }

    /// A mark.
    /// Frames that are written at an offset of a segment, in changes of limited size.
    static func encode(frames: UnsafeRawBufferPointer, segment: UInt64, offset: Int) -> [[UInt8]] {
        var start = 0
        return ends(of: frames).map { end -> [UInt8] in
            let place = offset + start
            let piece = UnsafeRawBufferPointer(rebasing: frames[start..<end])
            start = end
            return encode(.frames, byteCount: 12 + piece.count) { writer in
                writer.put(segment)
                writer.put(UInt32(place))
                writer.put(piece)
            }
        }
    }

    /// Where to divide frames into changes. Only a frame that is too large for one change is cut, because rows refer to whole frames only.
    private static func ends(of frames: UnsafeRawBufferPointer) -> [Int] {
        guard let base = frames.baseAddress else { return [] }
        var ends: [Int] = []
        var (start, end) = (0, 0)
        while end < frames.count {
            let next = min(end + FrameHeader.frameBytes(at: base + end), frames.count)
            if next - start > frameBytes, end > start {
                ends.append(end)
                start = end
            }
            if next - start > frameBytes {
                ends += stride(from: start + frameBytes, to: next, by: frameBytes)
                ends.append(next)
                start = next
            }
            end = next
        }
        if end > start { ends.append(end) }
        return ends
    }

    private static func encode(_ kind: Kind, byteCount: Int, _ body: (inout RawWriter) -> Void) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: prefixBytes + byteCount) { buffer, count in
            guard let start = buffer.baseAddress else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(start))
            writer.put(Kind.version)
            writer.put(kind.rawValue)
            body(&writer)
            count = prefixBytes + byteCount
        }
    }
}

extension [UInt8] {
    /// Reads the bytes in place.
    func read<Value>(_ body: (UnsafeRawBufferPointer) throws(StoreError) -> Value) throws(StoreError) -> Value {
        let outcome: Result<Value, StoreError> = withUnsafeBytes { bytes in
            Result { () throws(StoreError) in try body(bytes) }
        }
        return try outcome.get()
    }
}
