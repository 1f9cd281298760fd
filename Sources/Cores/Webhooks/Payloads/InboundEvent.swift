import SansIO

/// An event as a request describes it.
package struct InboundEvent: Equatable {
    package var source: String
    package var detailType: String
    /// JSON text, which is validated when the envelope is written.
    package var detail: [UInt8]
    /// What is the same when the sender repeats the event; nil if repetitions cannot be recognized.
    package var deliveryID: [UInt8]?
    package var resources: [String] = []
    /// These three are nil unless the sender chooses them.
    package var time: Timestamp?
    package var region: String?
    package var id: String?

    /// The limit for a source and for a detail type.
    static let maximumNameBytes: Int = 256
}
