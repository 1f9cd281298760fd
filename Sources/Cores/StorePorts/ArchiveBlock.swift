/// Events of one minute that a store keeps and reads together.
public struct ArchiveBlock: Sendable, Equatable {
    /// The minute of the events, in minutes since the Unix epoch.
    public var minute: Int64
    /// The place of the block among those of its minute and day.
    public var sequence: UInt64
    /// The events, in the order of the write.
    public var events: [ArchivedEvent]

    /// The bytes of events after which a block ends. More would hardly be compressed better.
    public static let bytes = 256 << 10

    /// Creates a block.
    public init(minute: Int64, sequence: UInt64, events: [ArchivedEvent]) {
        self.minute = minute
        self.sequence = sequence
        self.events = events
    }

    /// The events of a write in blocks, in the order of the minutes.
    ///
    /// - Parameters:
    ///   - events: the events of one write.
    ///   - firstSequence: the first of as many consecutive sequences as there are events.
    /// - Returns: the blocks. Their sequences are unique.
    public static func blocks(of events: [ArchivedEvent], firstSequence: UInt64) -> [ArchiveBlock] {
        var blocks: [ArchiveBlock] = []
        /// The last block of each minute, with the bytes of its events.
        var open: [Int64: (index: Int, bytes: Int)] = [:]
        for (offset, event) in events.enumerated() {
            let minute = event.time.minute
            if let last = open[minute], last.bytes < Self.bytes {
                blocks[last.index].events.append(event)
                open[minute] = (last.index, last.bytes + event.envelopeBytes)
            } else {
                open[minute] = (blocks.count, event.envelopeBytes)
                blocks.append(ArchiveBlock(minute: minute, sequence: firstSequence + UInt64(offset), events: [event]))
            }
        }
        return blocks.sorted { ($0.minute, $0.sequence) < ($1.minute, $1.sequence) }
    }
}
