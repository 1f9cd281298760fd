/// Writes the messages of one direction of an uplink in the ``CompactFormat``. They must be sent in the order of the calls.
public struct CompactEncoder {
    private struct Context {
        let account: UInt64?
        var text: [UInt8] = []
        /// The value of ``CompactEncoder/uses`` at its last use.
        var lastUse: UInt64 = 0
    }

    private let compressor: any PrefixCompressionPort
    private var contexts: [Context?] = Array(repeating: nil, count: CompactFormat.slots)
    private var sequence: UInt8 = 0
    private var uses: UInt64 = 0
    private var usesAtLastRelease: UInt64 = 0

    /// Creates an encoder without contexts.
    public init(_ compressor: any PrefixCompressionPort) {
        self.compressor = compressor
    }

    /// The size of the contexts.
    public var contextBytes: Int { contexts.reduce(0) { $0 + ($1?.text.count ?? 0) } }

    /// The short form of a message if it has one, and otherwise its usual bytes.
    public mutating func encode(_ message: ChannelMessage) -> [UInt8] {
        if message.kind == .answer, let verdicts = try? CompactVerdicts.shorten(message.body) {
            var bytes = [CompactFormat.answer]
            bytes.appendVarint(message.number)
            return bytes + verdicts
        }
        guard message.kind == .question, message.body.count <= CompactFormat.maximumFrameBytes,
            let segments = FrameSegment.split(message.body)
        else { return message.encoded }
        var bytes = begin(CompactFormat.question)
        bytes.appendVarint(message.number)
        for segment in segments { append(segment, to: &bytes) }
        let expanded = max(message.body.count, segments.reduce(0) { $0 + $1.text.count })
        let padding = expanded / ForwardFrame.maximumRatio + 1 - bytes.count
        return bytes + repeatElement(0, count: max(0, padding))
    }

    /// Forgets the contexts that were not used since the last call, and returns the messages that let the other side do the same.
    public mutating func releaseIdle() -> [[UInt8]] {
        var messages: [[UInt8]] = []
        for slot in contexts.indices where contexts[slot]?.lastUse ?? .max <= usesAtLastRelease {
            contexts[slot] = nil
            messages.append(begin(CompactFormat.release) + [UInt8(slot)])
        }
        usesAtLastRelease = uses
        return messages
    }

    private mutating func begin(_ kind: UInt8) -> [UInt8] {
        sequence &+= 1
        return [kind, sequence]
    }

    private mutating func append(_ segment: FrameSegment, to bytes: inout [UInt8]) {
        let own = contexts.firstIndex { $0 != nil && $0?.account == segment.account }
        let slot = own ?? contexts.indices.min { contexts[$0]?.lastUse ?? 0 < contexts[$1]?.lastUse ?? 0 } ?? 0
        let prefix = own.flatMap { contexts[$0]?.text } ?? []
        let compressed = compressor.compress(segment.text, after: prefix).flatMap {
            $0.count < segment.text.count ? $0 : nil
        }
        var head = CompactFormat.Head.segment | UInt8(slot)
        if own == nil { head |= CompactFormat.Head.isFresh }
        if compressed == nil { head |= CompactFormat.Head.isStored }
        bytes.append(head)
        bytes.appendVarint(segment.ids.count / FrameSegment.idBytes)
        bytes.append(contentsOf: segment.ids)
        bytes.appendVarint(segment.text.count)
        if let compressed { bytes.appendVarint(compressed.count) }
        bytes.append(contentsOf: compressed ?? segment.text)
        uses += 1
        let text = CompactFormat.extend(prefix, by: segment.text)
        contexts[slot] = Context(account: segment.account, text: text, lastUse: uses)
    }
}
