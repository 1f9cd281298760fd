/// Finds the frame headers in received bytes, for two reasons: nghttp2 does not report frames that it ignores (RFC 9113 §4.1),
/// and it counts a CONTINUATION frame again for each piece of its header, so a header must reach it whole.
struct FrameScanner {
    /// Why the scanner stopped.
    enum Stop {
        /// All bytes are scanned. The last ones may belong to an incomplete frame header; see ``headerBytes``.
        case end
        /// A frame header is complete whose first bytes came with earlier input. The values are its first eight bytes as a
        /// big-endian number, and its last byte.
        case header(UInt64, UInt8)
        /// The header of a HEADERS frame ends here, and its stream id skips others. nghttp2 must take it before what follows is
        /// checked.
        case gap
        /// A RST_STREAM frame ends here. nghttp2 must take it before what follows is checked.
        case afterReset
        /// The header of a DATA frame ends here.
        case data(stream: Int32)
        /// The header of a frame ends here whose type RFC 9113 does not define.
        case unknown
    }

    /// Bytes to skip up to the next frame header: the connection preface at first, then payloads.
    private var toSkip: Int
    /// The bytes of an incomplete frame header as a big-endian number, and how many they are.
    private var header: (high: UInt64, count: Int) = (0, 0)
    private var isInReset = false
    /// The highest stream of a HEADERS frame.
    private var lastStream: Int32 = 0
    /// The reason to stop that belongs to the header that ``Stop/header(_:_:)`` has just reported.
    private var nextStop: Stop?

    /// How many bytes of an incomplete frame header have come.
    var headerBytes: Int { header.count }

    /// Creates a scanner for input with `prefaceBytes` bytes before its first frame.
    init(prefaceBytes: Int) {
        toSkip = prefaceBytes
    }

    /// Scans bytes up to the next reason to stop.
    ///
    /// - Parameters:
    ///   - bytes: received bytes.
    ///   - offset: where to begin; afterwards where the scanner stopped.
    /// - Returns: why it stopped.
    mutating func scan(_ bytes: UnsafeRawBufferPointer, _ offset: inout Int) -> Stop {
        if let stop = nextStop {
            nextStop = nil
            return stop
        }
        while offset < bytes.count {
            if toSkip > 0 {
                let skipped = min(toSkip, bytes.count - offset)
                toSkip -= skipped
                offset += skipped
                if toSkip == 0, isInReset {
                    isInReset = false
                    return .afterReset
                }
                continue
            }
            if header.count == 0, bytes.count - offset >= 9 {
                let high = UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
                let last = bytes[offset + 8]
                offset += 9
                if let stop = take(high, last) { return stop }
                continue
            }
            let byte = bytes[offset]
            offset += 1
            guard header.count == 8 else {
                header = (header.high << 8 | UInt64(byte), header.count + 1)
                continue
            }
            let high = header.high
            header = (0, 0)
            nextStop = take(high, byte)
            return .header(high, byte)
        }
        return .end
    }

    /// Takes a whole frame header: its first eight bytes as a big-endian number, and its last byte.
    private mutating func take(_ high: UInt64, _ last: UInt8) -> Stop? {
        toSkip = Int(high >> 40)
        let stream = Int32(truncatingIfNeeded: (high & 0x7F_FFFF) << 8) | Int32(last)
        switch UInt8(truncatingIfNeeded: high >> 32) {
        case 0:
            return .data(stream: stream)
        case 1:
            guard stream > lastStream else { return nil }
            let isNext = stream - lastStream <= 2
            lastStream = stream
            return isNext ? nil : .gap
        case 3:
            isInReset = toSkip > 0
            return nil
        case let type where type > 9:
            return .unknown
        default:
            return nil
        }
    }
}
