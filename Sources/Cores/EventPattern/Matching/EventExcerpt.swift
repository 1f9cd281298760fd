/// The members of an event that the rules of a bus read, and its `source` and `detail-type`: enough to explain later why a rule did
/// not match.
///
/// What is left out may leave commas behind, and a long excerpt ends early. ``mended(_:)`` makes JSON text of it.
public struct EventExcerpt: Sendable {
    /// The most bytes.
    public static let limit = 1_024
    private static let account = Array(#","account":"#.utf8)

    /// The text.
    public private(set) var text: [UInt8] = []

    /// Creates an empty excerpt.
    public init() { text.reserveCapacity(Self.limit) }

    /// Writes the beginning of an event that nothing has scanned: `source` and `detail-type`, which come before the account.
    public mutating func write(beginningOf event: ArraySlice<UInt8>) {
        text.removeAll(keepingCapacity: true)
        let head = event.prefix(Self.limit)
        let end = head.indices.first { head[$0] == UInt8(ascii: ",") && head[$0...].starts(with: Self.account) }
        // With the comma, the member before it is complete.
        if let end { text.append(contentsOf: head[...end]) }
    }

    mutating func write(_ event: UnsafeBufferPointer<UInt8>, without cuts: UnsafeBufferPointer<EventCut>) {
        text.removeAll(keepingCapacity: true)
        guard var next = event.baseAddress else { return }
        let end = next + event.count
        for cut in cuts {
            append(next, cut.start)
            next = cut.end
        }
        append(next, end)
    }

    private mutating func append(_ start: BytePointer, _ end: BytePointer) {
        let count = min(end - start, Self.limit - text.count)
        if count > 0 { text.append(contentsOf: UnsafeBufferPointer(start: start, count: count)) }
    }

    /// The excerpt as JSON text: without space between the tokens and commas that nothing follows, and with an end.
    ///
    /// - Returns: the text, and whether the excerpt ended early.
    public static func mended(_ excerpt: some Collection<UInt8>) -> (text: [UInt8], isCut: Bool) {
        var output: [UInt8] = []
        var closers: [UInt8] = []
        // The output up to the last complete member or element, and how many containers are open there.
        var complete = (count: 0, depth: 0)
        var isInString = false
        var isEscaped = false
        for byte in excerpt {
            if isInString {
                output.append(byte)
                if byte == UInt8(ascii: "\""), !isEscaped { isInString = false }
                isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
                continue
            }
            switch byte {
            case 0x09, 0x0A, 0x0D, 0x20: continue
            case UInt8(ascii: "\""): isInString = true
            case UInt8(ascii: "{"): closers.append(UInt8(ascii: "}"))
            case UInt8(ascii: "["): closers.append(UInt8(ascii: "]"))
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                if output.last == UInt8(ascii: ",") { output.removeLast() }
                _ = closers.popLast()
            case UInt8(ascii: ","):
                if let last = output.last, ",{[".utf8.contains(last) { continue }
                complete = (output.count, closers.count)
            default: break
            }
            output.append(byte)
            if "{[}]".utf8.contains(byte) { complete = (output.count, closers.count) }
        }
        guard !closers.isEmpty else { return (output, false) }
        output.removeLast(output.count - complete.count)
        output += closers.prefix(complete.depth).reversed()
        return (output, true)
    }
}

/// A part of an event that is left out of its excerpt.
struct EventCut {
    var start: BytePointer
    var end: BytePointer
}

extension MatchScratch {
    /// Notes a member that no rule reads. Of the event's own members, `source` and `detail-type` stay.
    @inline(__always) mutating func cut(member: BytePointer, until end: BytePointer, isOfEvent: Bool) {
        if isOfEvent {
            let quote = UInt8(ascii: "\"")
            if end - member > 8, member[1] == UInt8(ascii: "s"), member[7] == quote { return }
            if end - member > 13, member[8] == UInt8(ascii: "t"), member[12] == quote { return }
        }
        // Neighbours become one cut, with the comma between them.
        if cuts.count > 0, member - cuts.base[cuts.count - 1].end <= 1 {
            cuts.base[cuts.count - 1].end = end
        } else {
            cuts.append(EventCut(start: member, end: end))
        }
    }
}
