/// The short form of the questions and answers of an uplink, which a side sends only after it has the other's ``UplinkTerms``.
///
/// | message | layout |
/// |---|---|
/// | question | ``question``, sequence, number, segments, and zeros as padding |
/// | answer | ``answer``, number, ``CompactVerdicts`` |
/// | release | ``release``, sequence, slot |
///
/// A segment is a ``FrameSegment``: its head byte, the number of event ids and their 16 bytes each, the size of its text, and the text,
/// either stored or compressed after its compressed size. Numbers and sizes are LEB128.
///
/// Each direction has ``slots`` contexts. A context is the end of the text that one account has sent, and is the prefix with which its
/// next text is compressed. The sequence byte counts the messages that change contexts, so a missing or misplaced one is refused.
public enum CompactFormat {
    /// The number of contexts in each direction.
    public static let slots: Int = 8
    /// The size of a context.
    public static let contextBytes: Int = 8 << 10
    /// The largest frame that has a short form.
    public static let maximumFrameBytes: Int = 128 << 10
    static let maximumEntries: Int = 256

    static let question: UInt8 = 0x80
    static let answer: UInt8 = 0x81
    static let release: UInt8 = 0x82

    /// The bits of a segment's head, besides its slot.
    enum Head {
        static let segment: UInt8 = 0x80
        /// The context is emptied first.
        static let isFresh: UInt8 = 0x40
        static let isStored: UInt8 = 0x20
        static let slot: UInt8 = 0x1F
    }

    /// Whether a message is a question in short form.
    public static func isQuestion(_ bytes: [UInt8]) -> Bool { bytes.first == question }

    /// A context after a text was sent with it.
    static func extend(_ context: [UInt8], by text: [UInt8]) -> [UInt8] {
        let added = text.suffix(contextBytes)
        let kept = context.suffix(contextBytes - added.count)
        var next: [UInt8] = []
        next.reserveCapacity(kept.count + added.count)
        next.append(contentsOf: kept)
        next.append(contentsOf: added)
        return next
    }
}

extension [UInt8] {
    mutating func appendVarint(_ value: some BinaryInteger) {
        var rest = UInt64(value)
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(rest))
    }
}

extension FrameReader {
    mutating func varint() throws(FrameError) -> UInt64 {
        var value: UInt64 = 0
        for shift in stride(from: 0, to: 64, by: 7) {
            let next = try byte()
            value |= UInt64(next & 0x7F) << UInt64(shift)
            if next < 0x80 { return value }
        }
        throw FrameError(.malformed, "a number has more than ten bytes")
    }

    mutating func varint(upTo limit: Int) throws(FrameError) -> Int {
        let value = try varint()
        guard limit >= 0, value <= limit else {
            throw FrameError(.tooLarge, "a size of \(value), at most \(limit) is accepted")
        }
        return Int(value)
    }

    /// Skips bytes that follow their number, and returns their range.
    mutating func counted() throws(FrameError) -> Range<Int> {
        try skip(try varint(upTo: remaining))
    }
}
