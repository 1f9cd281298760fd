/// Identifies one delivery among all deliveries that one store ever made, in 128 bits.
///
/// A delivery keeps its id through retries, crashes and restarts. Ids of different stores may be equal, so they are
/// compared together with the sender and ``ForwardFrame/origin``.
public struct DeliveryID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The sequence number of the event in the sender's store.
    public var event: UInt64
    /// The key of the target in that store; 0 for an event that a caller puts directly to the receiving bus.
    public var target: UInt64

    /// The size of an id in a frame.
    public static let bytes = 16

    /// Creates an id.
    public init(event: UInt64, target: UInt64) {
        self.event = event
        self.target = target
    }

    /// Orders by event, then by target.
    public static func < (left: DeliveryID, right: DeliveryID) -> Bool {
        (left.event, left.target) < (right.event, right.target)
    }

    /// `event/target`, in decimal.
    public var description: String { "\(event)/\(target)" }
}
