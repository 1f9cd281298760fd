/// The kinds of the latest stored events, so that the subscribers of a bus do not each scan an event for its source and type.
package struct RecentKinds {
    private struct Slot {
        let sequence: UInt64
        let kind: EventKind
    }

    /// As many as a target gets in one batch, so that the next target finds them all.
    private static let capacity: Int = 256
    /// The events of other cells can have texts of any size.
    private static let maximumBytes: Int = 1_024

    private var slots: [Slot?] = Array(repeating: nil, count: capacity)

    package init() {}

    /// The kind of the event that the store has under a sequence. Its envelope begins at `start`.
    package mutating func kind(ofEvent sequence: UInt64, _ bytes: [UInt8], from start: Int) -> EventKind {
        let index: Int = Int(sequence % UInt64(Self.capacity))
        if let slot = slots[index], slot.sequence == sequence {
            assert(slot.kind.isSame(as: EnvelopeRewriting.kind(bytes, from: start)), "a sequence names one event")
            return slot.kind
        }
        let kind: EventKind = EnvelopeRewriting.kind(bytes, from: start)
        if kind.source.utf8.count + kind.detailType.utf8.count <= Self.maximumBytes {
            slots[index] = Slot(sequence: sequence, kind: kind)
        }
        return kind
    }
}
