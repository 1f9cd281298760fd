/// Estimates how large the payload or request becomes that a target makes of an event.
///
/// A template can turn an event of 1 KB into 1 MB. The driver sizes turns, batches and memory by this estimate, so it need not
/// render a payload to know that there is no room for it.
public struct PayloadGrowth: Sendable, Equatable {
    /// How often a byte of the event can occur in the result.
    public var copies: Int
    /// Bytes that do not depend on the event.
    public var constant: Int

    /// The event is sent as it is.
    public static let unchanged: PayloadGrowth = PayloadGrowth(copies: 1, constant: 0)
    /// The limits of rendering keep all copies of one event below this size.
    private static let maximumCopiedBytes: Int = 2 << 20

    /// Creates an estimate.
    public init(copies: Int, constant: Int) {
        self.copies = max(1, copies)
        self.constant = constant
    }

    /// The bytes that the delivery of an event of this size counts for.
    func cost(ofEvent bytes: Int) -> Int { max(bytes, min(copies * bytes, Self.maximumCopiedBytes)) + constant }

    func cost(of attempts: some Sequence<DeliveryAttempt>) -> Int {
        attempts.reduce(0) { $0 + cost(ofEvent: $1.event.count) }
    }

    /// Reduces a number of deliveries so that their constant parts fit into `bytes`; one always fits.
    func count(upTo count: Int, within bytes: UInt64) -> Int {
        min(count, max(1, Int(clamping: bytes) / max(1, constant)))
    }

    /// How many bytes of events become `bytes` of payloads.
    func eventBytes(within bytes: UInt64) -> UInt64 { bytes / UInt64(copies) }
}
