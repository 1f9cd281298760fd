/// Reads the messages of one direction of an uplink, in the ``CompactFormat`` or in their usual form.
public struct CompactDecoder {
    private let compressor: any PrefixCompressionPort
    private var contexts: [[UInt8]] = Array(repeating: [], count: CompactFormat.slots)
    /// Nil after an error, because the contexts may then differ from the sender's.
    private var sequence: UInt8? = 0

    /// Creates a decoder without contexts.
    public init(_ compressor: any PrefixCompressionPort) {
        self.compressor = compressor
    }

    /// The size of the contexts.
    public var contextBytes: Int { contexts.reduce(0) { $0 + $1.count } }

    /// Decodes a message; nil for one that needs no further handling.
    ///
    /// - Throws: ``FrameError`` if the message is invalid or out of order. The channel must then be closed.
    public mutating func decode(
        _ bytes: [UInt8],
        limits: FrameLimits = FrameLimits()
    ) throws(FrameError) -> ChannelMessage? {
        var reader = FrameReader(bytes)
        let kind = try reader.byte()
        if kind == CompactFormat.answer {
            let number = try reader.varint()
            return ChannelMessage(.answer, number: number, body: try CompactVerdicts.restore(&reader, of: bytes))
        }
        guard kind == CompactFormat.question || kind == CompactFormat.release else {
            return try ChannelMessage.decode(bytes, limits: limits)
        }
        let expected = sequence.map { $0 &+ 1 }
        sequence = nil
        guard try reader.byte() == expected else { throw FrameError(.malformed, "a message is out of order") }
        var message: ChannelMessage?
        if kind == CompactFormat.release {
            contexts[try reader.varint(upTo: CompactFormat.slots - 1)] = []
        } else {
            let number = try reader.varint()
            message = ChannelMessage(.question, number: number, body: try frame(&reader, of: bytes))
        }
        sequence = expected
        return message
    }

    private mutating func frame(_ reader: inout FrameReader, of bytes: [UInt8]) throws(FrameError) -> [UInt8] {
        let allowed = bytes.count * ForwardFrame.maximumRatio
        // The text of a frame can be a little larger than the frame.
        var textRoom = min(allowed, 2 * CompactFormat.maximumFrameBytes)
        var (frame, segments): ([UInt8], Int) = ([], 0)
        while reader.remaining > 0 {
            let head = try reader.byte()
            if head == 0 { break }
            let slot = Int(head & CompactFormat.Head.slot)
            guard head & CompactFormat.Head.segment != 0, slot < contexts.count,
                segments <= CompactFormat.maximumEntries
            else { throw FrameError(.malformed, "segment \(segments) has the head \(head)") }
            let ids = try reader.skip(try reader.varint(upTo: CompactFormat.maximumEntries) * FrameSegment.idBytes)
            let count = try reader.varint(upTo: textRoom)
            let prefix = head & CompactFormat.Head.isFresh == 0 ? contexts[slot] : []
            let text: [UInt8]?
            if head & CompactFormat.Head.isStored != 0 {
                text = Array(bytes[try reader.skip(count)])
            } else {
                text = compressor.expand(bytes[try reader.counted()], count: count, after: prefix)
            }
            guard let text else { throw FrameError(.malformed, "a segment does not expand to \(count) bytes") }
            let segment = FrameSegment(text: text, ids: Array(bytes[ids]))
            try segment.restore(into: &frame, limit: min(allowed, CompactFormat.maximumFrameBytes))
            contexts[slot] = CompactFormat.extend(prefix, by: text)
            textRoom -= count
            segments += 1
        }
        return frame
    }
}
