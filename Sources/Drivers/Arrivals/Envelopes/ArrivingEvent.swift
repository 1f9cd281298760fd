import PeerProtocol
import SansIO

package struct ArrivingEvent {
    /// The event as the store holds it: a head, then the envelope.
    package var bytes: [UInt8]
    /// The offset of the envelope in the bytes.
    package var start: Int
    /// The buses that passed the event on before the origin, oldest first.
    package var hops: [String] = []
    /// The delivery that brings the event; nil for an event that a caller puts.
    package var delivery: DeliveryID?
    /// Whether the delivery may have brought the event before.
    package var mayRepeat = false
    /// Whether the duplicate window must remember the delivery.
    package var isRemembered = false
    /// Source and detail type, if they were read before.
    package var kind: EventKind?
    /// The id in the envelope of an event that was made here; nil for all others. Notices then show the delivery's id.
    package var id: String?

    package init(
        bytes: [UInt8],
        start: Int,
        hops: [String] = [],
        delivery: DeliveryID? = nil,
        mayRepeat: Bool = false,
        isRemembered: Bool = false,
        kind: EventKind? = nil,
        id: String? = nil
    ) {
        self.bytes = bytes
        self.start = start
        self.hops = hops
        self.delivery = delivery
        self.mayRepeat = mayRepeat
        self.isRemembered = isRemembered
        self.kind = kind
        self.id = id
    }
}

/// The members of an event that policies can ask about.
package struct EventKind {
    package var source: String
    package var detailType: String

    /// Compares bytes, because Swift treats some strings with different bytes as equal.
    package func isSame(as other: EventKind) -> Bool {
        TextKey(source) == TextKey(other.source) && TextKey(detailType) == TextKey(other.detailType)
    }
}
